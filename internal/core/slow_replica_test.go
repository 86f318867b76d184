package core_test

import (
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/quorddb/quord/internal/base/admin"
	"github.com/quorddb/quord/internal/core"
	"github.com/quorddb/quord/internal/core/driver"
	"github.com/quorddb/quord/internal/sim"
)

// joinFollower adds a node outside the leader zones. Otherwise it might lead as soon as it has caught up. The world needs three zones.
func (w *world) joinFollower() *sim.Machine {
	zone := w.nodes[0].Core().Membership().Registry().Zone
	w.change(w.nodes[0], leaderZones(zone(w.nodes[0].Node())+","+zone(w.nodes[1].Node())))
	return w.join()
}

// keepBusy writes to one tablet through the first node, until the status is as wanted or the time is over. It returns the last status.
func (w *world) keepBusy(d time.Duration, wanted func(admin.Status) bool) (s admin.Status) {
	for end := w.Now() + d; w.Now() < end; {
		for range 50 {
			w.nodes[0].Ask("INCR", key(0))
			w.run(2 * time.Millisecond)
		}
		if s = w.nodes[0].Core().StatusInfo(); wanted(s) {
			break
		}
	}
	return s
}

func threeAreHealthy(s admin.Status) bool { return s.Healthy && s.Nodes.Up == 3 }

// withSlowReplica returns a busy tablet whose third replica has a slow disk, and the machine of that replica.
func withSlowReplica(t *testing.T, seed uint64) (*world, *sim.Machine) {
	t.Helper()
	w := newCluster(t, sim.Config{Seed: seed, Tablets: 1, Zones: 3, Meanwhile: []driver.Meanwhile{driver.Turns}}, 2)
	slow := w.joinFollower()
	slow.SteadyDisk(200 * time.Millisecond)
	if s := w.keepBusy(30*time.Second, threeAreHealthy); !threeAreHealthy(s) {
		t.Fatalf("seed %d: the slow node does not become a replica: %q", seed, s.Why)
	}
	return w, slow
}

// A replica on a slow disk always lacks the entries of its last syncs. It must still become a voter and count as one, but only while it
// keeps pace.
func TestASlowReplicaOfABusyTabletCounts(t *testing.T) {
	for _, seed := range []uint64{1406, 1407, 1408} {
		w, slow := withSlowReplica(t, seed)
		if s := w.keepBusy(3*time.Second, func(s admin.Status) bool { return !threeAreHealthy(s) }); !threeAreHealthy(s) {
			t.Fatalf("seed %d: the slow node does not stay a replica: %q", seed, s.Why)
		}
		w.run(3 * time.Second)
		if s := w.keepBusy(2*time.Second, func(s admin.Status) bool { return !threeAreHealthy(s) }); !threeAreHealthy(s) {
			t.Fatalf("seed %d: the slow node is no replica after a pause of the writes: %q", seed, s.Why)
		}
		slow.SteadyDisk(time.Hour)
		if s := w.keepBusy(4*time.Second, func(s admin.Status) bool { return s.Tablets.UnderReplicated > 0 }); s.Tablets.UnderReplicated == 0 {
			t.Fatalf("seed %d: a replica counts although it stores nothing", seed)
		}
	}
}

// The same holds for the probes, for a replica that is also far away, and for both halves of a split.
func TestTheProbesCountASlowReplica(t *testing.T) {
	for name, lag := range map[string]struct{ disk, trip time.Duration }{
		"slow": {disk: 200 * time.Millisecond},
		"far":  {disk: 200 * time.Millisecond, trip: 300 * time.Millisecond},
	} {
		t.Run(name, func(t *testing.T) {
			paths := func(_, b int) (p sim.Path) {
				if b == 2 {
					p.RoundTrip = lag.trip
				}
				return p
			}
			w := newCluster(t, sim.Config{Seed: 1409, Tablets: 1, Zones: 3, Paths: paths, Meanwhile: []driver.Meanwhile{driver.Turns}}, 2)
			first, written := w.nodes[0], 0
			writeUntil := func(what string, done func() bool) {
				t.Helper()
				for end := w.Now() + 30*time.Second; !done(); w.run(time.Millisecond) {
					if w.Now() > end {
						t.Fatalf("still waiting for %s: %q", what, first.Core().StatusInfo().Why)
					}
					first.Ask("INCR", "counter"+strconv.Itoa(written%64))
					written++
				}
			}
			expendable := func() bool {
				var refusal error
				ended := false
				first.Do(func(c *core.Core) { c.Expendable(func(_ string, err error) { refusal, ended = err, true }) })
				writeUntil("an answer of the probe", func() bool { return ended })
				return refusal == nil
			}
			slow := w.joinFollower()
			slow.SteadyDisk(lag.disk)
			writeUntil("the new node to be ready", func() bool { return slow.Core().Ready() == nil })
			writeUntil("the first node to be expendable", expendable)

			split := false
			first.Do(func(c *core.Core) {
				c.Split(0, false, func(_ admin.Split, err error) {
					if split = true; err != nil {
						t.Errorf("the split fails: %v", err)
					}
				})
			})
			writeUntil("the split", func() bool { return split })
			writeUntil("the first node to be expendable after the split", expendable)

			slow.SteadyDisk(time.Hour)
			stalled := w.Now()
			writeUntil("the probe to notice the stalled replica", func() bool { return !expendable() })
			if took := w.Now() - stalled; took > 4*time.Second {
				t.Errorf("the probe has counted a stalled replica for %s", took)
			}
		})
	}
}

// A slow replica may never catch up with a busy tablet. If it is the one that should lead, the tablet must not count as moving meanwhile.
// The replica takes over when the writes end.
func TestALeaderDoesNotWaitForASlowSuccessor(t *testing.T) {
	for _, seed := range []uint64{1406, 1407, 1408} {
		w, slow := withSlowReplica(t, seed)
		w.change(w.nodes[0], leaderZones(w.nodes[0].Core().Membership().Registry().Zone(slow.Node())))
		w.keepBusy(3*time.Second, func(admin.Status) bool { return false }) // until all reports are about the new order
		if s := w.keepBusy(30*time.Second, threeAreHealthy); !threeAreHealthy(s) {
			t.Fatalf("seed %d: the leader waits for its slow successor: %q", seed, s.Why)
		}
		if w.Leader(0) == slow {
			t.Fatalf("seed %d: the slow node leads although it is behind", seed)
		}
		w.until(30*time.Second, "the slow node to lead the idle tablet", func() bool { return w.Leader(0) == slow })
	}
}

// slowSync is longer than the time after which a candidate campaigns again.
const slowSync = 400 * time.Millisecond

// settlesOnALeader writes through a node for some time, in which tablet 0 may lack a leader for at most 10 s at once. It returns the longest
// such pause, and the number of new leaders. Then every write must succeed, and the leader must stay, but for one handover to the first
// target, which slow disks can put off for long. Raft promises no number of terms.
func (w *world) settlesOnALeader(n *sim.Machine, within time.Duration) (pause time.Duration, leaders int) {
	w.t.Helper()
	term, ledAt := n.Core().Replica(0).Term(), w.Now()
	write := func(d time.Duration) (calls []*sim.Call) {
		for end := w.Now() + d; w.Now() < end; {
			calls = append(calls, n.Ask("INCR", "n"))
			for range 5 {
				w.run(20 * time.Millisecond)
				if pause = max(pause, w.Now()-ledAt); pause > 10*time.Second {
					w.t.Fatalf("the tablet has had no leader for %s\n%s", pause, w.Recent(40))
				}
				if leader := w.Leader(0); leader != nil {
					if present := leader.Core().Replica(0).Term(); present != term {
						term, leaders = present, leaders+1
					}
					ledAt = w.Now()
				}
			}
		}
		return calls
	}
	write(within)
	settled := leaders
	calls := write(10 * time.Second)
	w.answered(6*time.Second, calls...)
	if leaders > settled+1 || slices.ContainsFunc(calls, func(c *sim.Call) bool { return !c.OK() }) {
		w.t.Fatalf("after %s, the leader still changes or a write has failed\n%s", within, w.Recent(40))
	}
	return pause, leaders
}

// Writes go on after the death of a leader, although the disks are slow. The pause is two syncs, for the votes and for the first entry,
// unless other work is ahead of them on a disk. That is so in half of the worlds.
func TestACandidateWaitsForItsOwnVote(t *testing.T) {
	shortest := time.Hour
	for i := uint64(0); i < 3 || shortest >= 3*slowSync; i++ {
		if i == 30 {
			t.Fatalf("each election costs a further sync: the shortest of %d took %s", i, shortest)
		}
		w := newCluster(t, sim.Config{Seed: 1410 + i, Tablets: 1, ReplaceAfter: time.Hour}, 3) // a new placement may move the leader
		w.run(5 * time.Second)
		leader, others := w.nodesOf(0)
		for _, n := range others {
			n.SteadyDisk(slowSync)
		}
		leader.Kill()
		pause, _ := w.settlesOnALeader(others[0], 15*time.Second)
		shortest = min(shortest, pause)
	}
}

// If the dead node has led the system group too, two elections share the slow disks. A vote may then wait for two syncs.
// Both groups must still find a leader.
func TestTwoElectionsOnSlowDisksEnd(t *testing.T) {
	for seed, elections := uint64(1410), 0; elections < 3; seed++ {
		if seed > 1500 {
			t.Fatalf("one node led both groups in only %d worlds", elections)
		}
		w := newCluster(t, sim.Config{Seed: seed, Tablets: 1}, 3)
		w.run(5 * time.Second)
		leader, others := w.nodesOf(0)
		if leader != w.Leader(core.System) {
			continue
		}
		elections++
		for _, n := range others {
			n.SteadyDisk(slowSync)
		}
		leader.Kill()
		w.until(10*time.Second, "the next leaders", func() bool { return w.Leader(0) != nil && w.Leader(core.System) != nil })
	}
}
