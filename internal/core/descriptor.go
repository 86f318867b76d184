package core

import (
	"time"

	"github.com/quorddb/quord/internal/base/ident"
	"github.com/quorddb/quord/internal/cluster/wire"
	"github.com/quorddb/quord/internal/replica/tablet"
)

// Replicas learn from descriptors of other nodes that their groups have removed them, and routers where tablets are.

// sendDescriptor sends a tablet's descriptor and leader to a node, as of the last entry applied here.
func (c *Core) sendDescriptor(to ident.NodeID, p *tabletState) {
	leader, _ := p.group.Leader()
	c.out.Add(to, false, &wire.DescriptorResponse{
		Tablet: p.id, Leader: leader, Applied: p.group.Applied(), Descriptor: p.group.Descriptor().Append(nil),
	})
}

// handleDescriptorResponse handles a descriptor from another node. Nodes send only committed descriptors. So if a newer
// one does not list this node's replica, the group has removed the replica, even if the replica still believes that it
// leads.
func (c *Core) handleDescriptorResponse(m *wire.DescriptorResponse) {
	p := c.namedTablet(m.Tablet)
	if p == nil || len(m.Descriptor) == 0 {
		return
	}
	d, _, err := tablet.DecodeDescriptor(m.Descriptor)
	if err != nil {
		c.log.Warn("a descriptor could not be read", "tablet", m.Tablet, "error", err)
		return
	}
	if g := p.group; g != nil {
		if _, named := d.Replica(g.Replica()); !named && g.Replica() < d.NextID && d.Epoch > g.Descriptor().Epoch {
			c.destroy(p)
		}
	}
	// A damaged replica may not know its own id. But the descriptor at the start of its log listed it, so a descriptor
	// from that index on shows whether it was removed. If a snapshot is being installed, the replica returns soon and
	// can ask then.
	installing := p.incoming != nil && p.incoming.installing
	if _, named := d.Find(c.self); p.corrupt != nil && !installing && !named && m.Applied >= p.corrupt.Log().Start.Index {
		c.deleteCorrupt(p, &d)
	}
	c.router.Learn(p.id, m.Leader, &d)
	c.locator.Learn(p.id, m.Leader)
}

// removalCheckAfter is how long a replica has no leader before it asks whether its group has removed it.
const removalCheckAfter = 5 * time.Second

// removalCheckAll is the number of checks after which all members are asked, in case none of the known replicas is
// left.
const removalCheckAll = 4

// checkRemoval asks other nodes for the tablet's descriptor, since the group may have removed this node's replica while
// it was away.
func (c *Core) checkRemoval(p *tabletState) {
	p.removalChecks++
	all := p.removalChecks%removalCheckAll == 0 || len(p.group.Descriptor().Nodes()) <= 1
	for _, n := range c.members.Others() {
		if _, holds := p.group.Descriptor().Find(n); holds || all {
			c.out.Add(n, false, &wire.DescriptorRequest{Tablet: p.id})
		}
	}
}
