package core_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/quorddb/quord/internal/base/ident"
	"github.com/quorddb/quord/internal/base/short"
	"github.com/quorddb/quord/internal/sim"
)

// descriptors returns each tablet's descriptor from its leader, or "" if the tablet has no leader.
func (w *world) descriptors() (all []string) {
	for tab := range slots.Tablets() {
		d := ""
		if l := w.Leader(tab); l != nil {
			d = l.Core().Replica(tab).Descriptor().String()
		}
		all = append(all, d)
	}
	return all
}

// Successor lists reach at least as many other nodes as a tablet has replicas. So a list shows all targets of a tablet,
// and a token does not lose all successors while the tablets keep a majority. A few lists reach their maximum length
// before that.
func TestListsReachAsManyNodesAsThereAreReplicas(t *testing.T) {
	const replicas, longest = 7, 32
	w := newCluster(t, sim.Config{Seed: 430, Replicas: replicas}, 9)
	w.run(10 * time.Second)
	for _, n := range w.nodes {
		s, _ := n.Core().Membership().RingState()
		for _, token := range s.Tokens {
			others := map[ident.NodeID]bool{}
			for _, s := range token.Successors {
				others[s.Node] = true
			}
			delete(others, n.Node())
			if len(others) < replicas && len(token.Successors) < longest {
				t.Errorf("%s: the %d successors of token %s are of %d other nodes", n.Name(), len(token.Successors), token.ID.Short(), len(others))
			}
		}
	}
}

// A partition lasts until each side has a ring of its own that is larger than a successor list. After it heals, the
// rings merge within seconds. No replicas move because of the temporary rings, and no write is lost.
func TestLargeRingsMerge(t *testing.T) {
	short.Skip(t, short.Size)
	for _, c := range []struct{ all, apart int }{{9, 4}, {10, 5}} {
		for seed := range uint64(*worlds) {
			w := newRing(t, 400+seed, c.all)
			before := w.descriptors()
			load := w.Load(w.nodes[0], w.nodes[1], w.nodes[c.all-1])
			w.run(time.Second)
			w.Split(w.nodes[c.all-c.apart:]...)
			w.eventually(replaceAfter-3*time.Second, func() string {
				if n := w.Rings(); n != 2 {
					return fmt.Sprintf("%d rings, want 2", n)
				}
				return ""
			})
			w.run(3 * time.Second)
			if during := w.descriptors(); !alike(before, during) {
				t.Errorf("replicas moved within the grace period:\n%v\n%v", before, during)
			}
			w.Heal()
			healed := w.Now()
			w.eventually(30*time.Second, w.Apart)
			t.Logf("%d of %d nodes: one ring %v after the partition", c.apart, c.all, w.Now()-healed)
			w.settled(30 * time.Second)
			load.Stop()
			load.Check()
			if after := w.descriptors(); !alike(before, after) {
				t.Errorf("replicas moved after the merge:\n%v\n%v", before, after)
			}
		}
	}
}

// alike reports whether two lists of descriptors agree on every tablet that has a leader in both.
func alike(a, b []string) bool {
	for i := range a {
		if a[i] != "" && b[i] != "" && a[i] != b[i] {
			return false
		}
	}
	return true
}

// A node that kept running behind a partition rejoins the ring soon after the partition heals. This holds for several
// nodes as well, marked down or not.
func TestCutOffNodeComesBack(t *testing.T) {
	for _, size := range []int{2, 3, 5} {
		w := newRing(t, 290, size)
		for i, cut := range []time.Duration{1500 * time.Millisecond, 10 * time.Second} {
			w.Split(w.nodes[i])
			w.run(cut)
			w.Heal()
			w.run(10 * time.Second)
			w.settled(20 * time.Second)
		}
	}
}
