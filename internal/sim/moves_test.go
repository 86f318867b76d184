package sim

import (
	"slices"
	"testing"
	"time"

	"github.com/quorddb/quord/internal/base/ident"
	"github.com/quorddb/quord/internal/base/short"
)

// created returns how many replicas each tablet has had so far, and the nodes that hold the present ones. Ids of replicas
// are never reused, so they count the replicas.
func (w *World) created(t *testing.T) (total uint64, nodes [][]ident.NodeID) {
	t.Helper()
	for tab := range w.slots.Tablets() {
		l := w.Leader(tab)
		if l == nil {
			t.Fatalf("tablet %d has no leader", tab)
		}
		d := l.proc.core.Replica(tab).Descriptor()
		total += d.NextID - 1
		nodes = append(nodes, d.Nodes())
	}
	return total, nodes
}

// A join copies only the replicas that belong on the new node, once each, and a partition shorter than the grace period
// copies none, even while a node joins. Otherwise replicas would move back and forth, with all their data.
func TestOnlyNeededReplicasAreCopied(t *testing.T) {
	for i := range uint64(short.Choose(3**seeds, 1)) {
		opts := Options{Config: Config{Seed: *firstSeed + i, Quiet: true, Tablets: 64}, Nodes: 3 + int(i)%4}.withDefaults()
		r := prepare(opts)
		w := r.w
		if err := r.createCluster(t.Context()); err != nil {
			t.Fatal(err)
		}
		before, held := w.created(t)
		joins, cut := i%3 != 1, i%3 != 0
		if joins {
			r.newcomer(nil).Start()
			w.Run(between(w.generator("head start of the join"), 0, 3*sec))
		}
		if cut {
			heal := w.network.split(func(m *Machine) bool { return m.index%2 == 0 })
			w.Run(8 * sec)
			heal()
		}
		w.Run(5 * sec) // so that superfluous copies would have begun
		if !r.within(time.Minute, r.unsettled) {
			t.Fatalf("seed %d: %v", opts.Seed, w.violations)
		}
		after, nodes := w.created(t)
		needed := uint64(0)
		for tab := range nodes {
			for _, n := range nodes[tab] {
				if !slices.Contains(held[tab], n) {
					needed++
				}
			}
		}
		if copies := after - before; copies != needed || joins != (needed > 0) {
			t.Errorf("seed %d, join %t, partition %t: %d replicas were copied, %d were needed", opts.Seed, joins, cut, copies, needed)
		}
	}
}
