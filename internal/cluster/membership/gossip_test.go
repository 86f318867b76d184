package membership

import (
	"slices"
	"testing"
	"time"

	"github.com/quorddb/quord/internal/base/ident"
	"github.com/quorddb/quord/internal/cluster/wire"
)

// All nodes announce a new registry revision within moments. A node must fetch it from one of them only. If it asked
// each, a large cluster in which nodes come and go would do little else.
func TestOneIsAskedForANewRegistry(t *testing.T) {
	w := newWorld(t, 5)
	n := w.nodes[4]
	w.run(time.Second)
	asked := func() (asked []ident.NodeID) {
		n.out.BeforeSync(func(to ident.NodeID, frame []byte) {
			if err := wire.Each(frame, func(m any) error {
				if _, ok := m.(wire.RegistryRequest); ok {
					asked = append(asked, to)
				}
				return nil
			}); err != nil {
				t.Fatal(err)
			}
		})
		return asked
	}
	hear := func(revision uint64, from ...*node) []ident.NodeID {
		for _, o := range from {
			n.Receive(o.id, &wire.NodeStatus{Revision: revision})
		}
		return asked()
	}
	n.FetchChanged(w.nodes[2].id, 0)
	if got := asked(); !slices.Equal(got, []ident.NodeID{w.nodes[2].id}) {
		t.Errorf("after its own change of the registry, the node asked %v and not the leader", got)
	}
	newer := n.Registry().Revision() + 1
	if got := hear(newer, w.nodes[:4]...); !slices.Equal(got, []ident.NodeID{w.nodes[0].id}) {
		t.Errorf("with a newer registry on four nodes: asked %v", got)
	}
	n.At(w.now + askAgain/2)
	if got := hear(newer, w.nodes[2]); len(got) != 0 {
		t.Errorf("while it waits for an answer: asked %v", got)
	}
	n.At(w.now + 2*askAgain)
	if got := hear(newer, w.nodes[3]); len(got) != 1 {
		t.Errorf("after no answer: asked %v", got)
	}
	n.At(w.now + time.Second)
	if got := hear(newer-1, w.nodes[:4]...); len(got) != 0 {
		t.Errorf("without a newer registry: asked %v", got)
	}
}

// sent returns the messages for a node, and drops all others.
func (n *node) sent(to *node) (messages []any) {
	n.out.BeforeSync(func(id ident.NodeID, frame []byte) {
		if err := wire.Each(slices.Clone(frame), func(m any) error {
			if id == to.id {
				messages = append(messages, m)
			}
			return nil
		}); err != nil {
			n.w.t.Fatal(err)
		}
	})
	return messages
}

// A node of format 1 names no revision, and neither does one that could not use the changes. Both get the whole registry.
func TestTheWholeRegistryIsTheFallback(t *testing.T) {
	w := newWorld(t, 2)
	a, b := w.nodes[0], w.nodes[1]
	w.run(time.Second)
	a.sent(b)
	b.sent(a)
	b.Receive(a.id, &wire.RegistryChanges{Encoded: []byte(`{"revision":99}`)})
	if got := b.sent(a); len(got) != 1 || got[0] != (wire.RegistryRequest{}) {
		t.Fatalf("after changes that do not fit, the node sends %v", got)
	}
	for have, whole := range map[uint64]bool{0: true, a.Registry().Revision() - 1: false} {
		a.Receive(b.id, wire.RegistryRequest{Have: have})
		if _, got := a.sent(b)[0].(*wire.Registry); got != whole {
			t.Errorf("a node with revision %d gets the whole registry: %v", have, got)
		}
	}
}
