package tablet

import (
	"testing"
	"time"

	pb "go.etcd.io/raft/v3/raftpb"

	"github.com/quorddb/quord/internal/base/ident"
	"github.com/quorddb/quord/internal/base/short"
)

// A leader that is to be removed hands leadership to a live voter. It used to choose the first one that had caught
// up, even if dead, again and again, and took no writes meanwhile.
func TestWhoGoesHandsOverToOneWhoLives(t *testing.T) {
	w := grown(t, 1, 4, 3)
	c := w.newClient(0)
	c.expect("+OK\r\n", "SET", key("a"), "b")
	w.nodes[1].crash()
	w.pass(5 * time.Second)
	w.targets = []int{1, 2, 3} // the dead node is still a target
	w.until("another one leads", func() bool { return w.leader() != nil && w.leader().at != 0 })
	c.guess = w.leader().at
	c.expect("+OK\r\n", "SET", key("a"), "c")
	w.nodes[1].restart()
	w.until("the replicas are the targets", w.settled)
}

// An outgoing voter becomes leader during a joint configuration. It hands leadership over to a live voter, and to
// another one if the first dies. Otherwise the joint configuration would never end, and no dead replica could be
// replaced.
func TestWhoGoesFindsAnotherToHandOverTo(t *testing.T) {
	w := grown(t, 1, 4, 3)
	c := w.newClient(0)
	c.expect("+OK\r\n", "SET", key("a"), "b")
	w.targets = []int{0, 1, 3}
	l := w.nodes[0]
	w.until("a transition is proposed", func() bool { return l.step == ChangingVoters && l.group.log.last > l.group.Applied() })
	victim := -1
	w.hold = func(from, to int, m *message) time.Duration {
		if from == 2 && m.kind == pb.MsgTimeoutNow && victim < 0 {
			victim = to
			return time.Hour
		}
		return 0
	}
	l.do(func() { l.group.transferTo(l.mono(), 3) })
	w.until("the outgoing voter leads and hands over", func() bool { return victim >= 0 })
	w.nodes[victim].crash()
	w.until("the transition has ended", func() bool { l := w.leader(); return l != nil && !l.group.Descriptor().Joint })
	c.expect("$1\r\nb\r\n", "GET", key("a"))
}

// A quiescent replica is removed by a leader to which it has no connection, so it is not told. It asks when the
// connection is back.
func TestWhoRestsHearsThatItWasRemoved(t *testing.T) {
	w := grown(t, 1, 4, 3)
	w.until("all rest", w.quiescent)
	w.partition([]int{1}, []int{2})
	w.pass(3 * time.Second)
	w.targets = []int{1, 0, 2}
	l := w.nodes[0]
	l.do(func() { l.group.transferTo(l.mono(), w.nodes[1].group.Replica()) }) // without a heartbeat, which would wake the replica
	w.until("one leads that it does not reach", func() bool { return w.leader() != nil && w.leader().at == 1 })
	w.pass(5 * time.Second)
	w.targets = []int{1, 0, 3}
	w.until("it is removed", w.settled)
	w.pass(5 * time.Second)
	if g := w.nodes[2].group; g == nil || !g.Quiescent() {
		t.Fatal("the replica is not quiescent: the test checks nothing")
	}
	w.heal()
	w.until("it has heard", func() bool { return w.nodes[2].group == nil })
}

// The node that is to lead hangs: its connections stay open for a while, but it answers nothing. Clients of the present
// leader must not notice, however often the leader considers a transfer. If it hangs in the middle of one, they wait for
// a moment, once.
func TestWritesDoNotWaitForAHangingTarget(t *testing.T) {
	for _, at := range []string{"before the transfer", "during the transfer"} {
		for seed := uint64(1); seed <= short.Choose[uint64](10, 1); seed++ {
			w := born(t, seed, 3)
			w.ordered = true
			c := w.grow(3).newClient(0)
			l, target := w.nodes[0], w.nodes[1]
			told := false
			w.hold = func(_, _ int, m *message) time.Duration {
				if m.kind == pb.MsgTimeoutNow {
					told = true
					target.pause()
				}
				return 0
			}
			if at == "before the transfer" {
				target.pause()
			}
			w.targets = []int{1, 0, 2}
			var longest time.Duration
			for end := w.now + 20*time.Second; w.now < end; {
				began := w.now
				c.expect("+OK\r\n", "SET", key("a"), "b")
				longest = max(longest, w.now-began)
				w.pass(5 * time.Millisecond)
			}
			if !l.group.Leading() || told != (at == "during the transfer") {
				t.Fatalf("seed %d: the target hangs %s; it was told to lead: %t; the first leader leads: %t", seed, at, told, l.group.Leading())
			}
			if bound := 200 * time.Millisecond; longest > bound || !told && longest > 20*time.Millisecond {
				t.Errorf("seed %d: the target hangs %s: a write took %v", seed, at, longest)
			}
			w.hold = nil
			target.resume()
			w.until("the target leads", w.settled)
		}
	}
}

// The replica that is to lead ends the term, but gets its votes too late, as with a slow disk. Each such election interrupts the writes, so
// the pauses between the transfers must grow across terms. They begin anew once that replica has led.
func TestLostElectionsOfATargetBecomeRare(t *testing.T) {
	for seed := uint64(1); seed <= short.Choose[uint64](10, 1); seed++ {
		w := born(t, seed, 3)
		w.ordered = true
		w.grow(3)
		transfers := 0
		w.hold = func(_, to int, m *message) time.Duration {
			if m.kind == pb.MsgTimeoutNow && to == 1 {
				transfers++
			}
			if m.kind == pb.MsgVoteResp && to == 1 {
				return time.Hour
			}
			return 0
		}
		w.targets = []int{1, 0, 2}
		w.pass(40 * time.Second)
		if transfers < 2 || transfers > 10 { // each of two leaders asks at 0, 2, 6, 14 and 30 s
			t.Fatalf("seed %d: the target was told to lead %d times", seed, transfers)
		}
		w.hold = nil
		w.pass(lastPause)
		w.until("the target leads", w.settled)
		w.targets = []int{0, 1, 2}
		w.until("the first leader is back", w.settled)
		w.targets = []int{1, 0, 2}
		if w.pass(firstPause / 2); !w.nodes[1].group.Leading() {
			t.Fatalf("seed %d: a replica that has led still waits for its earlier failures", seed)
		}
	}
}

// A leader that has to go, such as a damaged one, does not wait for the pause that its only successor has earned in earlier terms.
func TestAnUrgentHandoverIgnoresEarlierTerms(t *testing.T) {
	w := born(t, 1, 3)
	w.ordered = true
	w.grow(3)
	w.hold = func(_, to int, m *message) time.Duration {
		if m.kind == pb.MsgVoteResp && to == 1 {
			return time.Hour
		}
		return 0
	}
	w.targets = []int{1, 0, 2}
	w.pass(40 * time.Second)
	w.hold = nil
	target := w.nodes[1].group
	w.until("a leader that pauses for long", func() bool {
		l := w.leader()
		return l != nil && l.group.handover.pauses(l.mono()+5*time.Second, target.Replica(), false)
	})
	l := w.leader()
	l.do(func() { l.group.HandOver(l.mono(), func(n ident.NodeID) bool { return n == target.cfg.Node }) })
	if w.pass(time.Second); !target.Leading() {
		t.Fatal("the only successor was not asked")
	}
}

// A transfer has failed because its message was lost, and the replica that was to lead is no longer the first target. Reads must not ask a
// majority for the rest of the term, which may last for weeks.
func TestALeaderWithoutALeaseIsReplaced(t *testing.T) {
	for seed := uint64(1); seed <= 10; seed++ {
		w, c := leased(t, seed)
		l := w.nodes[0]
		w.targets = []int{0, 1, 2}
		w.hold = func(_, _ int, m *message) time.Duration {
			if m.kind == pb.MsgTimeoutNow {
				return time.Hour
			}
			return 0
		}
		l.do(func() { l.group.transferTo(l.mono(), w.nodes[1].group.Replica()) })
		w.until("it has given up", func() bool { return l.group.raft.BasicStatus().LeadTransferee == 0 })
		w.hold = nil
		w.until("the first target leads again, with a lease", func() bool {
			c.expect("$3\r\nold\r\n", "GET", key("a"))
			return l.group.Leading() && l.hasLease()
		})
	}
}
