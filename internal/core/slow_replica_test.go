package core_test

import (
	"strconv"
	"testing"
	"time"

	"github.com/quorddb/quord/internal/base/admin"
	"github.com/quorddb/quord/internal/core"
	"github.com/quorddb/quord/internal/core/driver"
	"github.com/quorddb/quord/internal/sim"
)

// A replica on a slow disk always lacks the entries of its last syncs. It must still become a voter and count as one, but only while it
// keeps pace.
func TestASlowReplicaOfABusyTabletCounts(t *testing.T) {
	for _, seed := range []uint64{1406, 1407, 1408} {
		w := newCluster(t, sim.Config{Seed: seed, Tablets: 1, Meanwhile: []driver.Meanwhile{driver.Turns}}, 2)
		write := func(d time.Duration, done func(admin.Status) bool) (s admin.Status) {
			for end := w.Now() + d; w.Now() < end; {
				for range 50 {
					w.nodes[0].Ask("INCR", key(0))
					w.run(2 * time.Millisecond)
				}
				if s = w.nodes[0].Core().StatusInfo(); done(s) {
					break
				}
			}
			return s
		}
		healthy := func(s admin.Status) bool { return s.Healthy && s.Nodes.Up == 3 }
		slow := w.join()
		slow.SteadyDisk(200 * time.Millisecond)
		if s := write(30*time.Second, healthy); !healthy(s) {
			t.Fatalf("seed %d: the slow node does not become a replica: %q", seed, s.Why)
		}
		if s := write(3*time.Second, func(s admin.Status) bool { return !healthy(s) }); !healthy(s) {
			t.Fatalf("seed %d: the slow node does not stay a replica: %q", seed, s.Why)
		}
		w.run(3 * time.Second)
		if s := write(2*time.Second, func(s admin.Status) bool { return !healthy(s) }); !healthy(s) {
			t.Fatalf("seed %d: the slow node is no replica after a pause of the writes: %q", seed, s.Why)
		}
		slow.SteadyDisk(time.Hour)
		if s := write(4*time.Second, func(s admin.Status) bool { return s.Tablets.UnderReplicated > 0 }); s.Tablets.UnderReplicated == 0 {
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
			w := newCluster(t, sim.Config{Seed: 1409, Tablets: 1, Paths: paths, Meanwhile: []driver.Meanwhile{driver.Turns}}, 2)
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
			slow := w.join()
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

// The syncs of the votes take longer than the time after which a candidate campaigns again.
func TestACandidateWaitsForItsOwnVote(t *testing.T) {
	for _, seed := range []uint64{1410, 1411, 1412} {
		w := newCluster(t, sim.Config{Seed: seed, Tablets: 1}, 3)
		w.run(5 * time.Second)
		leader, others := w.nodesOf(0)
		term := leader.Core().Replica(0).Term()
		for _, n := range others {
			n.SteadyDisk(400 * time.Millisecond)
		}
		leader.Kill()
		w.until(30*time.Second, "the next leader", func() bool { return w.Leader(0) != nil })
		if passed := w.Leader(0).Core().Replica(0).Term() - term; passed != 1 {
			t.Errorf("seed %d: %d terms have passed in one election", seed, passed)
		}
	}
}

// If the dead node has led the system group too, two elections share the slow disks. A vote may then wait for two syncs, and the
// candidate campaigns again. Both groups must still find a leader.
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
			n.SteadyDisk(400 * time.Millisecond)
		}
		leader.Kill()
		w.until(10*time.Second, "the next leaders", func() bool { return w.Leader(0) != nil && w.Leader(core.System) != nil })
	}
}
