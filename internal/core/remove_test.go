package core_test

import (
	"strings"
	"testing"
	"time"

	"github.com/quorddb/quord/internal/base/short"
	"github.com/quorddb/quord/internal/cluster/registry"
	"github.com/quorddb/quord/internal/core"
	"github.com/quorddb/quord/internal/sim"
)

// remove asks a node to remove another one, and returns the outcome.
func (w *world) remove(via *sim.Machine, wish core.Removal) (said string, err error) {
	w.t.Helper()
	ended := false
	via.Do(func(c *core.Core) {
		c.Remedies().Remove(wish, func(s string, e error) { said, err, ended = s, e, true })
	})
	w.until(15*time.Second, "the end of the removal", func() bool { return ended })
	return said, err
}

// address returns a node's address for clients, as another node knows it.
func address(via, of *sim.Machine) string {
	m, _ := via.Core().Membership().Registry().Member(of.Node())
	return m.Addresses.RESP
}

// expendable asks a node whether the cluster can tolerate its loss.
func (w *world) expendable(n *sim.Machine) error {
	w.t.Helper()
	_, err := w.expendableBut(n)
	return err
}

// expendableBut is like expendable, and also returns the caveat.
func (w *world) expendableBut(n *sim.Machine) (caveat string, err error) {
	w.t.Helper()
	ended := false
	n.Do(func(c *core.Core) { c.Expendable(func(text string, e error) { caveat, err, ended = text, e, true }) })
	w.until(5*time.Second, "an answer", func() bool { return ended })
	return caveat, err
}

// Two of five nodes are dead with intact disks. The removal of either one would leave tablets without a majority for
// good. It is refused until one of them returns, and the error names the nodes that would help.
func TestRemovalsLeaveAMajority(t *testing.T) {
	for seed := range uint64(*worlds) {
		w := newRing(t, 4100+seed, 5)
		// Two nodes that hold the same tablet.
		d := w.Leader(0).Core().Replica(0).Descriptor().Nodes()
		var dead []*sim.Machine
		for _, n := range w.nodes {
			if n.Node() == d[0] || n.Node() == d[1] {
				dead = append(dead, n)
			}
		}
		for _, n := range dead {
			n.Kill()
		}
		w.until(10*time.Second, "both nodes marked down", func() bool {
			return w.state(dead[0]) == registry.Down && w.state(dead[1]) == registry.Down
		})
		via := w.Running()[0]
		for _, n := range dead {
			for _, dryRun := range []bool{true, false} {
				_, err := w.remove(via, core.Removal{Node: n.Node().Short(), DryRun: dryRun})
				if err == nil {
					t.Fatalf("seed %d: %s is removed although a tablet has no leader", seed, n.Name())
				}
				for _, want := range []string{"have no leader", dead[0].Node().Short(), dead[1].Node().Short(), address(via, dead[0]), "nothing is lost for good"} {
					if !strings.Contains(err.Error(), want) {
						t.Errorf("the refusal lacks %q: %v", want, err)
					}
				}
			}
		}
		// Once one of them is back, the other can be removed.
		dead[0].Start()
		w.until(30*time.Second, "the node ready", func() bool { return dead[0].Core().Ready() == nil })
		if _, err := w.remove(via, core.Removal{Node: dead[1].Node().Short()}); err != nil {
			t.Fatal(err)
		}
		w.settled(time.Minute)
	}
}

// A forced removal first names the tablets that lose their majority.
func TestForcedRemovalSaysWhatIsLost(t *testing.T) {
	w := newRing(t, 4200, 5)
	d := w.Leader(0).Core().Replica(0).Descriptor().Nodes()
	var dead []*sim.Machine
	for _, n := range w.nodes {
		if n.Node() == d[0] || n.Node() == d[1] {
			dead = append(dead, n)
			n.Kill()
		}
	}
	w.until(10*time.Second, "both nodes marked down", func() bool {
		return w.state(dead[0]) == registry.Down && w.state(dead[1]) == registry.Down
	})
	via := w.Running()[0]
	said, err := w.remove(via, core.Removal{Node: dead[0].Node().Short(), Force: true})
	if err != nil || !strings.Contains(said, "nothing is lost for good") || !strings.Contains(said, dead[1].Node().Short()) {
		t.Errorf("the first one: %q, %v", said, err)
	}
	for _, dryRun := range []bool{true, false} {
		said, err = w.remove(via, core.Removal{Node: dead[1].Node().Short(), Force: true, DryRun: dryRun})
		if err != nil || !strings.Contains(said, "last majority for good") {
			t.Errorf("the second one, dry run %t: %q, %v", dryRun, said, err)
		}
	}
	if w.state(dead[1]) != registry.Removed {
		t.Error("a forced removal has no effect")
	}
}

// Without a majority of the system group, no node can be marked down and no removal be recorded. The error names the
// nodes that have to return, and does not suggest another try.
func TestRemovalWithoutTheSystemGroup(t *testing.T) {
	w := newRing(t, 4300, 3)
	w.nodes[1].Kill()
	w.nodes[2].Kill()
	w.run(5 * time.Second)
	for _, force := range []bool{false, true} {
		_, err := w.remove(w.nodes[0], core.Removal{Node: w.nodes[1].Node().Short(), Force: force})
		if err == nil || !strings.Contains(err.Error(), "lost the majority") || !strings.Contains(err.Error(), w.nodes[2].Node().Short()) {
			t.Errorf("force %t: %v", force, err)
		}
	}
}

// Another node dies between the survey and the removal. The registry must refuse the command, because the survey no
// longer holds.
func TestRemovalIsOfOneRevision(t *testing.T) {
	w := newRing(t, 4400, 5)
	dead := w.nodes[3]
	dead.Kill()
	w.until(10*time.Second, "the node marked down", func() bool { return w.state(dead) == registry.Down })
	via := w.nodes[0]
	_, cmd, err := via.Core().Remedies().RemovalOf(dead.Node().Short(), false)
	if err != nil {
		t.Fatal(err)
	}
	cmd.RequireRevision(via.Core().Membership().Registry().Revision())
	w.nodes[2].Kill()
	w.until(10*time.Second, "the node marked down", func() bool { return w.state(w.nodes[2]) == registry.Down })
	ended := false
	via.Do(func(c *core.Core) { c.Change(cmd, func(e error) { err, ended = e, true }) })
	w.until(10*time.Second, "an answer", func() bool { return ended })
	if err == nil || w.state(dead) != registry.Down {
		t.Errorf("a removal took effect on an outdated survey: %v", err)
	}
}

// An operator replaces the nodes of a cluster one by one. It is enough to wait until the new node is ready and the next
// one is expendable: no tablet ever loses its majority.
func TestReplacingOneByOne(t *testing.T) {
	for seed := range uint64(*worlds) {
		w := newRing(t, 4500+seed, 3)
		load := w.Load(w.nodes[0], w.nodes[1], w.nodes[2])
		for _, old := range w.nodes[:short.Choose(3, 2)] {
			w.until(time.Minute, "the next node expendable", func() bool { return w.expendable(old) == nil })
			old.Kill()
			w.until(15*time.Second, "a leader for every tablet", func() bool {
				for tab := range slots.Tablets() {
					if w.Leader(tab) == nil {
						return false
					}
				}
				return w.Leader(core.System) != nil
			})
			fresh := w.join()
			w.until(2*time.Minute, "the new node ready", func() bool { return fresh.Core().Ready() == nil })

		}
		load.Stop()
		load.Check()
	}
}

// Once a node is ready, the death of other nodes does not change that. After a power cut that one machine does not
// survive, all other nodes become ready long before its replicas have been copied.
func TestReadyIsAboutThisNode(t *testing.T) {
	w := newRing(t, 4600, 5)
	w.nodes[4].Kill()
	w.nodes[3].Kill()
	for range 40 {
		w.run(250 * time.Millisecond)
		for _, n := range w.Running() {
			if err := n.Core().Ready(); err != nil {
				t.Fatalf("%s is no longer ready: %v", n.Name(), err)
			}
		}
	}
	w.nodes[3].Start()
	w.settled(time.Minute)
	for _, n := range w.Running() {
		n.Kill()
	}
	for _, n := range w.nodes[:4] {
		n.Start()
	}
	w.until(replaceAfter*3/4, "all nodes ready", func() bool {
		for _, n := range w.Running() {
			if n.Core().Ready() != nil {
				return false
			}
		}
		return true
	})
	w.nodes[0].Do(func(c *core.Core) { c.HandOver() })
	if w.nodes[0].Core().Ready() == nil {
		t.Error("a node reports that it is ready during its shutdown")
	}
}
