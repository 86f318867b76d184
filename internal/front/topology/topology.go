// Package topology describes the cluster to cluster-aware clients, in the terms of Redis Cluster: which node serves
// which slots, and the replies to CLUSTER SLOTS and its relatives.
//
// It does not decide who owns a slot: the core does. A Topology is immutable once it is built.
package topology

import (
	"slices"

	"github.com/quorddb/quord/internal/base/slot"
)

// Topology tells cluster-aware clients which node serves which slots.
type Topology struct {
	// Nodes are the nodes of the cluster, beginning with the one that answers.
	Nodes []Node
	// Slots covers all slots, in ascending order.
	Slots []OwnedSlots
}

// Node is a node as cluster-aware clients see it. ID has 40 hexadecimal digits.
type Node struct {
	ID       string
	Host     string // "" if the node has no address for such clients
	Port     int
	PeerPort int
	Up       bool
}

// OwnedSlots is a range of slots and the node to which clients send the commands on them, by its position in Topology.Nodes.
type OwnedSlots struct {
	slot.Range
	Node int
}

// Owner returns the position of the node that owns a slot.
func (t *Topology) Owner(s uint16) int {
	i, _ := slices.BinarySearchFunc(t.Slots, s, func(o OwnedSlots, s uint16) int {
		switch {
		case o.End <= s:
			return -1
		case o.First > s:
			return 1
		}
		return 0
	})
	if i == len(t.Slots) {
		return 0
	}
	return t.Slots[i].Node
}
