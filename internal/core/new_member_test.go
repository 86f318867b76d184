package core_test

import (
	"testing"
	"time"

	"github.com/quorddb/quord/internal/base/ident"
	"github.com/quorddb/quord/internal/cluster/wire"
	"github.com/quorddb/quord/internal/core"
)

// A follower of the system group learns of an admission with the next heartbeat, up to half a second later. A request of
// the new member makes it ask the leader at once, so that the new member's first clients do not wait that long.
func TestARequestOfAnUnknownNodeFetchesTheRegistry(t *testing.T) {
	w := newRing(t, 1, 3)
	leader, n, unknown := w.Leader(core.System), w.Follower(core.System), ident.NodeID{0xee}
	tab := uint32(0)
	for w.Leader(tab) != n {
		tab += tabletSlots
	}
	for _, way := range []struct {
		name               string
		from, forwardedFor ident.NodeID
	}{{"forwarded", leader.Node(), unknown}, {"direct", unknown, ident.NodeID{}}} {
		w.run(2 * time.Second)
		asked := false
		n.Do(func(c *core.Core) {
			w.receive(c, way.from, frameOf(&wire.Request{ID: 1, Tablet: tab, ForwardedFor: way.forwardedFor, Commands: encoded("GET", key(tab))}))
			c.BeforeSync(func(to ident.NodeID, frame []byte) {
				if err := wire.Each(frame, func(m any) error {
					_, asks := m.(wire.RegistryRequest)
					asked = asked || asks && to == leader.Node()
					return nil
				}); err != nil {
					t.Error(err)
				}
			})
		})
		if !asked {
			t.Errorf("a %s request of an unknown node does not make the follower ask for the registry", way.name)
		}
	}
}
