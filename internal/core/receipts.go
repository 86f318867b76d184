package core

import (
	"slices"

	"github.com/quorddb/quord/internal/base/ident"
	"github.com/quorddb/quord/internal/cluster/wire"
)

// CollectSignatures asks the replicas of a ledger to sign its root, and calls done once. This node may know outdated replicas; with everybody
// it asks all members.
func CollectSignatures(c *Core, q wire.RootRequest, everybody bool, done func([]wire.RootSignature)) {
	nodes := c.members.Others()
	if !everybody {
		t := c.Slots().TabletOf(0, q.Key)
		replicas, _ := c.router.Replicas(t)
		if c.balance.placement != nil {
			replicas = slices.Concat(replicas, c.balance.placement.Targets(t))
		}
		nodes = slices.DeleteFunc(slices.Clone(nodes), func(n ident.NodeID) bool { return !slices.Contains(replicas, n) })
	}
	c.witness.Collect(q, nodes, done)
}
