package locate

import (
	"slices"

	"github.com/quorddb/quord/internal/base/ident"
	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/cluster/registry"
)

// SlotOwner is the node to which cluster-aware clients send the commands on some slots.
type SlotOwner struct {
	Slots slot.Range
	Node  ident.NodeID
	// Leads is set if Node is known to lead the tablets.
	Leads bool
}

// SlotOwners returns an owner for every slot, in the order of the slots: the leader of the tablet as far as this node knows, or
// else the node that the placement prefers. Owners are live and have an address for cluster-aware clients; if there is no such
// replica, this node is the owner. A wrong owner costs time only, because every node serves every key.
//
// follows has the other nodes of this kind that the placement gives a tablet, each with the owner of its first one.
func (c *Locator) SlotOwners() (owners []SlotOwner, follows map[ident.NodeID]ident.NodeID) {
	reg := c.node.Members.Registry()
	if reg == nil {
		return nil, nil
	}
	placed := c.node.Placement()
	follows = map[ident.NodeID]ident.NodeID{}
	for t := range c.node.Slots().Tablets() {
		leader, _ := c.node.Router.Leader(t)
		candidates := []ident.NodeID{leader}
		if placed != nil {
			candidates = placed.AppendTargets(candidates, t)
		}
		candidates = slices.DeleteFunc(candidates, func(id ident.NodeID) bool {
			m, known := reg.Member(id)
			return !known || m.Addresses.Cluster == "" || m.State != registry.Up || !c.node.Live(id)
		})
		owner := c.node.Self
		if len(candidates) > 0 {
			owner = candidates[0]
		}
		for _, id := range candidates {
			if _, found := follows[id]; !found {
				follows[id] = owner
			}
		}
		slots := c.node.Slots().Range(t)
		if n := len(owners); n > 0 && owners[n-1].Node == owner && owners[n-1].Leads == (owner == leader) {
			owners[n-1].Slots.End = slots.End
			continue
		}
		owners = append(owners, SlotOwner{slots, owner, owner == leader})
	}
	for _, o := range owners {
		delete(follows, o.Node)
	}
	return owners, follows
}
