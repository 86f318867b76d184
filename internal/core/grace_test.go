package core_test

import (
	"testing"
	"time"

	"github.com/quorddb/quord/internal/cluster/registry"
	"github.com/quorddb/quord/internal/core"
	"github.com/quorddb/quord/internal/replica/tablet"
	"github.com/quorddb/quord/internal/sim"
)

// The grace period starts when a node was last seen, and not when it was marked down. Otherwise each failure would
// leave tablets short of a replica for seconds longer than configured.
func TestTheGraceCountsFromTheSilence(t *testing.T) {
	w := newRing(t, 320, 5)
	dead := w.nodes[2]
	held := 0
	for tab := range slots.Tablets() {
		if dead.Core().Replica(tab) != nil {
			held++
		}
	}
	dead.Kill()
	killed := w.Now()
	named := func() (n int) {
		for tab := range slots.Tablets() {
			if l := w.Leader(tab); l == nil {
				n++
			} else if _, ok := l.Core().Replica(tab).Descriptor().Find(dead.Node()); ok {
				n++
			}
		}
		return n
	}
	w.run(replaceAfter - time.Second)
	if n := named(); held == 0 || n != held {
		t.Errorf("%d replicas of a node in its grace period, %d of them replaced", held, held-n)
	}
	w.until(10*time.Second, "the replacement of the dead node's replicas", func() bool { return named() == 0 })
	if took := w.Now() - killed; took > replaceAfter+2*time.Second {
		t.Errorf("a node's replicas were replaced after %v; the grace period is %v", took, replaceAfter)
	}
}

// A voter of the system group that is down is replaced at once, without a grace period. Without a majority of this
// group no node can be marked down and no tablet is re-replicated, so three failures within the grace period would
// block all repair.
func TestTheSystemGroupGivesNoGrace(t *testing.T) {
	w := newRing(t, 321, 8)
	leader := w.Leader(core.System)
	voters := func() (live, all int) {
		for _, r := range leader.Core().Replica(core.System).Descriptor().Voters() {
			all++
			if w.runs(r.Node) {
				live++
			}
		}
		return live, all
	}
	kill := func() (dead *sim.Machine) {
		for _, n := range w.Running() {
			if r, ok := leader.Core().Replica(core.System).Descriptor().Find(n.Node()); ok && n != leader && r.Role == tablet.Voter {
				dead = n
			}
		}
		dead.Kill()
		return dead
	}
	for range 3 { // one after the other; if dead nodes stayed voters, the third failure would end the majority
		dead := kill()
		w.until(replaceAfter/3, "the replacement of the dead voter", func() bool {
			d := leader.Core().Replica(core.System).Descriptor()
			_, stays := d.Find(dead.Node())
			live, all := voters()
			return !stays && !d.Joint && live == 5 && all == 5
		})
	}
	// No node is left as a replacement, so the dead one stays a voter.
	kill()
	w.run(replaceAfter / 2)
	if live, all := voters(); live != 4 || all != 5 {
		t.Errorf("with four nodes and one in its grace period, %d of %d voters are up", live, all)
	}
}

// With three zones, the loss of one leaves a majority of the system group. Otherwise no node could be marked down and
// nothing be re-replicated, although every tablet has a majority.
func TestALostZoneLeavesTheSystemGroup(t *testing.T) {
	w := newCluster(t, sim.Config{Seed: 322, Zones: 3}, 8)
	d := w.Leader(core.System).Core().Replica(core.System).Descriptor()
	w.run(10 * time.Second)
	if now := w.Leader(core.System).Core().Replica(core.System).Descriptor(); now.Epoch != d.Epoch {
		t.Errorf("the settled system group changed from %s to %s", d, now)
	}
	lost := []*sim.Machine{w.nodes[0], w.nodes[3], w.nodes[6]} // all of one zone
	for _, n := range lost {
		n.Kill()
	}
	w.until(10*time.Second, "the lost nodes marked down", func() bool {
		for _, n := range lost {
			if w.state(n) != registry.Down {
				return false
			}
		}
		return true
	})
	for tab := range slots.Tablets() {
		w.must(w.nodes[5], "SET", key(tab), "value")
	}
	w.settled(2 * time.Minute)
}
