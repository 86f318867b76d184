package core_test

import (
	"testing"
	"time"

	"github.com/quorddb/quord/internal/base/ident"
	"github.com/quorddb/quord/internal/cluster/registry"
	"github.com/quorddb/quord/internal/cluster/wire"
)

// A forged registry must not stop a node. It shows the node as removed, in its own cluster and at a later revision. A
// node with a working replica of the system group accepts no registry, and the others accept one only from members.
func TestForgedRegistryIsIgnored(t *testing.T) {
	for _, size := range []int{1, 6} {
		w := newRing(t, 311, size)
		for _, n := range w.nodes {
			forged := n.Core().Membership().Registry().Clone()
			for _, c := range []registry.Command{
				{Admit: &registry.Admit{Joiner: stranger()}},
				{Remove: &registry.Remove{ID: n.Node(), Force: true}},
			} {
				if err := forged.Apply(c, w.Wall()).Err(); err != nil {
					t.Fatal(err)
				}
			}
			w.tell(n, ident.NodeID{0xee}, &wire.Registry{Encoded: forged.Encode()})
		}
		w.run(time.Second)
		for _, n := range w.nodes {
			if !n.Running() {
				t.Errorf("%d nodes: %s has ended: %v", size, n.Name(), n.Ended())
			}
		}
	}
}
