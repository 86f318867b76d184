package tablet

import (
	"testing"
	"time"

	"github.com/quorddb/quord/internal/base/short"
	"github.com/quorddb/quord/internal/storage/kv"
)

// The end of a joint configuration is committed, but the leader is the only remaining voter that knows of it, and
// dies for good. The removed voter must still exist, because the others need its vote to find out. Once it was
// destroyed too early, and they waited for it for ever.
func TestWhoWasRemovedVotesUntilItsSuccessorsKnow(t *testing.T) {
	for seed := uint64(1); seed <= 20; seed++ {
		w := grown(t, seed, 4, 3)
		c := w.newClient(0)
		c.expect("+OK\r\n", "SET", key("a"), "b")
		leader, goes := w.nodes[0], w.nodes[2]
		before, end := leader.group.plan.transitionEnd.Index, uint64(0)
		w.hold = func(from, to int, m *message) time.Duration {
			if at := leader.group.plan.transitionEnd.Index; end == 0 && at > before {
				end = at
			}
			if from == 0 && to != 2 && end > 0 && m.commit >= end {
				return time.Hour
			}
			return 0
		}
		w.targets = []int{0, 1, 3}
		w.until("the end of a transition is committed", func() bool {
			return end > 0 && !leader.group.Descriptor().Joint
		})
		w.pass(time.Duration(w.rng.Int64N(int64(900 * time.Millisecond))))
		for _, i := range []int{1, 3} {
			if w.nodes[i].group.Applied() >= end { // it may not even have applied the beginning
				w.fatalf("node %d already knows of the end of the transition: the test checks nothing", i)
			}
		}
		w.hold = nil
		leader.crash()
		w.targets = []int{1, 3}
		w.until("the remaining voters have a leader", w.settled)
		c.guess = 1
		c.expect("$1\r\nb\r\n", "GET", key("a"))
		w.until("the removed replica is destroyed", func() bool { return goes.group == nil })
		w.mustAgree()
	}
}

// One node dies for good during a membership change, after messages were lost and other nodes lost power. As long as
// a majority of the old voters and a majority of the new ones are alive, the tablet elects a leader. Removed voters
// count as alive, because they exist until a majority of the remaining voters has their removal on disk.
func TestOneDiesForGoodInTheMidstOfAChange(t *testing.T) {
	removed := 0
	for seed := uint64(1); seed <= uint64(short.Choose(*growths, 4))*25; seed++ {
		w := grown(t, seed, 5, 3)
		c := w.newClient(0)
		c.expect("+OK\r\n", "SET", key("a"), "b")
		w.targets = []int{0, 1, 3}
		if seed%2 == 0 {
			w.targets = []int{0, 3, 4}
		}
		w.loss = float64(seed%3) * 0.1
		w.until("a change begins", func() bool { return w.leader() != nil && w.leader().group.Descriptor().Joint })
		for range w.rng.IntN(3) {
			w.mute = true // the lost messages do not end any connection
			w.cut[[2]int{w.rng.IntN(5), w.rng.IntN(5)}] = true
		}
		for range w.rng.IntN(3) {
			n := w.nodes[w.rng.IntN(5)]
			w.after(time.Duration(w.rng.Int64N(int64(20*time.Millisecond))), n.crash)
			w.after(time.Duration(30+w.rng.IntN(800))*time.Millisecond, n.restart)
		}
		w.pass(time.Duration(w.rng.Int64N(int64(20 * time.Millisecond))))
		victim := w.nodes[w.rng.IntN(2)*w.rng.IntN(5)] // the leader in half of the runs
		victim.crash()
		victim.dead = true
		w.pass(time.Duration(w.rng.Int64N(int64(time.Second))))
		w.pass(time.Second) // all other nodes are up again
		w.mute = false
		w.heal()
		live := w.targets[:0:0]
		for _, i := range w.targets {
			if i != victim.at {
				live = append(live, i)
			}
		}
		w.targets = live
		w.until("the living have a leader", func() bool { return w.leader() != nil })
		w.until("the replicas are the targets", w.settled)
		c.guess = live[0]
		c.expect("$1\r\nb\r\n", "GET", key("a"))
		w.until("all other replicas are destroyed", func() bool {
			for _, n := range w.nodes {
				wanted := false
				for _, i := range w.targets {
					wanted = wanted || i == n.at
				}
				if n.up && n.group != nil && !wanted {
					return false
				}
			}
			return true
		})
		removed += w.destroyed
		w.mustAgree()
	}
	if removed < 20*short.Choose(*growths, 4) {
		t.Errorf("only %d replicas were removed in all runs: the test checks too little", removed)
	}
}

// A remaining voter has applied the end of the joint configuration and has the dismissal in its log. Then its head is
// damaged, and a snapshot arrives from a replica that does not know of the end. The hard state on disk must show that
// the end is committed. Otherwise the repaired replica campaigns in the joint configuration and asks removed replicas
// for votes.
func TestADamagedHeadDoesNotHideTheEndOfATransition(t *testing.T) {
	shown := 0
	for seed := uint64(1); seed <= 10; seed++ {
		w := grown(t, seed, 4, 3)
		c := w.newClient(0)
		c.expect("+OK\r\n", "SET", key("a"), "b")
		leader := w.nodes[0]
		w.targets = []int{0, 1, 3}
		w.until("a transition", func() bool { return leader.group.Descriptor().Joint })
		end := leader.group.plan.transitionEnd.Index
		w.until("its end is committed", func() bool { return !leader.group.Descriptor().Joint })
		for _, i := range []int{1, 3} {
			n := w.nodes[i]
			w.until("it has an entry from after the end", func() bool { return n.group.log.last > end })
			var stored kv.Group
			n.must(n.store.Groups(func(g kv.Group) error { stored = g; return nil }))
			if h := n.group.head.applied.Index; h >= end && h < stored.Last {
				shown++
			}
			if log := NewCorruptReplica(errHead, n.store, stored).Log(); log.Hard.Commit < end {
				w.fatalf("without its head, node %d knows commit index %d of a log that ends at %d; the transition ends at %d",
					i, log.Hard.Commit, log.Last, end)
			}
		}
	}
	if shown == 0 {
		t.Error("no replica had applied the end before: the test checks nothing")
	}
}
