package core

import "github.com/quorddb/quord/internal/base/ident"

// partners returns the nodes with a replica in any of this node's groups, with repetitions. Their deaths cause elections here, so
// they are close members. A small cluster has only close members, and needs no list.
func partners(c *Core) (nodes []ident.NodeID) {
	if !c.members.Large() {
		return nil
	}
	for _, p := range c.all() {
		if p.group != nil {
			for _, r := range p.group.Descriptor().Replicas {
				nodes = append(nodes, r.Node)
			}
		}
	}
	return nodes
}
