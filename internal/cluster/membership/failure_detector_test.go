package membership

import (
	"fmt"
	"testing"
	"time"

	"github.com/quorddb/quord/internal/base/ident"
	"github.com/quorddb/quord/internal/cluster/registry"
	"github.com/quorddb/quord/internal/cluster/wire"
)

// The leader of the system group marks a dead node down, and up again after its return. It must not mark a node that
// other members reach: the node's replicas would be copied around and its clients be interrupted.
func TestMembersAreMarked(t *testing.T) {
	w := newWorld(t, 4)
	lead, other := w.nodes[0], w.nodes[1]
	other.cut[lead], lead.cut[other] = true, true
	lead.disconnect(other)
	before := w.registry.Revision()
	w.run(30 * time.Second)
	if n := w.registry.Revision() - before; n != 0 {
		t.Errorf("behind a broken link, the registry changed %d times", n)
	}
	other.stop()
	w.until("the dead node marked down", func() bool { return w.state(other) == registry.Down })
	other.start()
	w.until("the returned node marked up", func() bool { return w.state(other) == registry.Up })
}

// An old status of a member is no evidence that another node is up, nor is the status of a member that does not know
// all current members. Otherwise a node that hangs could keep a dead one up.
func TestWitness(t *testing.T) {
	w := newWorld(t, 4)
	n, lost := w.nodes[0], w.nodes[1]
	n.cut[lost], lost.cut[n] = true, true
	n.disconnect(lost)
	w.run(3 * time.Second)
	seen := func(status wire.NodeStatus, at time.Duration) bool {
		for _, o := range w.nodes[2:] {
			n.View = n.withNode(o.id, &Node{Status: &status, StatusAt: at})
		}
		n.peer(lost.id).seen = 0
		n.updateSeen()
		return n.peer(lost.id).seen != 0
	}
	good := wire.NodeStatus{Revision: w.registry.Revision()}
	if !seen(good, w.now) {
		t.Error("witnesses were not believed")
	}
	misses, old := good, good
	misses.Disconnected = []ident.NodeID{lost.id}
	old.Revision = w.registry.Ring() - 1
	for i, believed := range []bool{seen(good, w.now-maxStatusAge-1), seen(good, 0), seen(misses, w.now), seen(old, w.now)} {
		t.Run(fmt.Sprint(i), func(t *testing.T) {
			if believed {
				t.Error("an invalid witness was believed")
			}
		})
	}
}
