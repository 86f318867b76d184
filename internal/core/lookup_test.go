package core_test

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/quorddb/quord/internal/base/admin"
	"github.com/quorddb/quord/internal/base/short"
	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/cluster/ring"
	"github.com/quorddb/quord/internal/core"
	"github.com/quorddb/quord/internal/sim"
)

// A node that has just started knows the replicas of its own tablets only. A lookup still names all replicas of each key.
func TestLookupAfterStart(t *testing.T) {
	w := newRing(t, 6, 6)
	n := w.nodes[5]
	n.Kill()
	w.run(time.Second)
	n.Start()
	w.settled(time.Minute)
	for i := range 40 {
		var found *admin.Lookup
		n.Do(func(c *core.Core) {
			c.Locator().Lookup(0, fmt.Appendf(nil, "key:%d", i), ring.Recursive, func(l admin.Lookup, err error) {
				if err != nil {
					t.Error(err)
				}
				found = &l
			})
		})
		w.until(5*time.Second, "a lookup", func() bool { return found != nil })
		if len(found.Replicas) != 3 {
			t.Errorf("%s has the replicas %v", found.Key, found.Replicas)
		}
	}
}

// While tablets are split and their halves move to other nodes, a lookup through any node names the leader of the key and the
// slots of its tablet. They may be those of a quarter of a second ago, because other nodes hear of a new leader later.
func TestLookupDuringSplits(t *testing.T) {
	w := newCluster(t, sim.Config{Seed: 960, Tablets: 1}, 5)
	load := w.Load()
	truth := map[string]time.Duration{} // when a node last led a tablet
	observe := func() {
		for _, n := range w.nodes {
			for tab := range n.Core().Slots().Tablets() {
				if g := n.Core().Replica(tab); g != nil && g.Leading() {
					_, upper := g.Slots().Halves() // until its election, a new tablet is said to have the leader of the old one
					for _, r := range []slot.Range{g.Slots(), upper} {
						truth[fmt.Sprintf("%s leads slots %d to %d", n.Node(), r.First, r.Last())] = w.Now()
					}
				}
			}
		}
	}
	const late = 250 * time.Millisecond
	w.run(late) // the leaders before this moment were not observed
	splits := short.First(2, []uint32{0, 8192, 0, 4096, 12288})
	for _, tab := range splits {
		done := false
		w.nodes[w.rng.IntN(5)].Do(func(c *core.Core) {
			c.Split(tab, false, func(_ admin.Split, err error) {
				if err != nil {
					t.Error(err)
				}
				done = true
			})
		})
		for end := w.Now() + 3*time.Second; w.Now() < end || !done; { // until the replicas have moved
			l, s := w.lookup(fmt.Sprintf("key:%d", w.rng.IntN(1000)), observe)
			if l.Leader == nil {
				t.Errorf("at %v: %+v names no leader", w.Now(), l)
				continue
			}
			last, led := truth[fmt.Sprintf("%s leads slots %d to %d", l.Leader.ID, l.Slots[0], l.Slots[1])]
			if !led || last < w.Now()-late || int(s) < l.Slots[0] || int(s) > l.Slots[1] || l.Tablet != l.Slots[0] || len(l.Replicas) < 3 {
				t.Errorf("at %v: %+v with the leader %v\nis wrong: %v", w.Now(), l, *l.Leader, truth)
			}
		}
	}
	load.Stop()
	load.Check()
	if got := w.nodes[0].Core().Slots().Len(); got != 1+len(splits) {
		t.Errorf("%d tablets after %d splits", got, len(splits))
	}
}

// After a split, no node waits for a heartbeat: neither a replica that applies it late for its new leader, nor a node without a replica
// for the new tablet.
func TestAllNodesLearnOfASplitSoon(t *testing.T) {
	w := newCluster(t, sim.Config{Seed: 961, Tablets: 1}, 8)
	w.Load()
	for i, tab := range []uint32{0, 8192, 0, 4096, 12288, 0} {
		w.settled(time.Minute)
		leader := w.Leader(tab)
		slow := w.nodes[slices.IndexFunc(w.nodes, func(n *sim.Machine) bool { return n != leader && n.Core().Replica(tab) != nil })]
		slow.SlowDisk(time.Duration(10+5*i) * time.Millisecond)
		_, upper := leader.Core().Replica(tab).Slots().Halves()
		leader.Do(func(c *core.Core) { c.Split(tab, false, func(admin.Split, error) {}) })
		w.until(time.Minute, "the split", func() bool { return leader.Core().Slots().Begins(upper.First) })
		w.eventually(350*time.Millisecond, func() string {
			for _, n := range w.nodes {
				if !n.Core().Slots().Begins(upper.First) {
					return fmt.Sprintf("%s does not know tablet %d", n.Name(), upper.First)
				}
				if g := n.Core().Replica(upper.Tablet()); g != nil {
					if _, known := g.Leader(); !known {
						return fmt.Sprintf("%s knows no leader of tablet %d", n.Name(), upper.First)
					}
				}
			}
			return ""
		})
		slow.SlowDisk(0)
	}
}

// lookup looks up a key through any node. It calls observe all the time until the answer.
func (w *world) lookup(key string, observe func()) (l *admin.Lookup, s uint16) {
	w.t.Helper()
	w.nodes[w.rng.IntN(len(w.nodes))].Do(func(c *core.Core) {
		c.Locator().Lookup(0, []byte(key), ring.Iterative, func(found admin.Lookup, err error) {
			if err != nil {
				w.t.Error(err)
			}
			l = &found
		})
	})
	w.until(5*time.Second, "a lookup", func() bool { observe(); return l != nil })
	w.run(time.Millisecond)
	return l, slot.Of([]byte(key))
}
