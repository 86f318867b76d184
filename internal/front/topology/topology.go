// Package topology describes the cluster to cluster-aware clients, in the terms of Redis Cluster: which node serves
// which slots, and the replies to CLUSTER SLOTS and its relatives.
//
// In Redis Cluster a node is a master or a replica, never both, and clients rely on that. So a node that owns any slots is
// a master, although it also stores tablets of others. A node that stores tablets and owns none is a replica of one master.
// Clients need the replicas: they learn the nodes from CLUSTER SLOTS, and ask another one when the master is dead.
//
// It does not decide who owns a slot: the core does. A Topology is immutable once it is built.
package topology

import (
	"cmp"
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
	// Master is the ID of the node whose replica this one is; "" for a master.
	Master string
}

// OwnedSlots is a range of slots and the node to which clients send the commands on them, by its position in Topology.Nodes.
type OwnedSlots struct {
	slot.Range
	Node int
	// Leads is set if the node is known to lead these slots. Otherwise it is a guess.
	Leads bool
}

// Owner returns the range with a slot.
func (t *Topology) Owner(s uint16) OwnedSlots {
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
		return OwnedSlots{}
	}
	return t.Slots[i]
}

// Shard returns the ID of the master of the node that answers, which may be that node itself.
func (t *Topology) Shard() string { return cmp.Or(t.Nodes[0].Master, t.Nodes[0].ID) }

// InShard reports whether slots belong to the node that answers, or to its master.
func (t *Topology) InShard(o OwnedSlots) bool { return o.Node == 0 || t.Nodes[o.Node].ID == t.Shard() }

// Counts reports whether the node that answers counts the subscribers on a node. A master counts its own and those of its replicas. The
// master of slot 0 also counts those of the nodes that are neither, and a replica counts none. So each subscriber counts once, whether a
// client adds up the masters or all nodes.
func (t *Topology) Counts(id string) bool {
	master := t.Owner(0).Node
	switch at := slices.IndexFunc(t.Nodes, func(n Node) bool { return n.ID == id }); {
	case at < 0:
	case t.Nodes[at].Master != "":
		return t.Nodes[at].Master == t.Nodes[0].ID
	case slices.ContainsFunc(t.Slots, func(o OwnedSlots) bool { return o.Node == at }):
		master = at
	}
	return master == 0
}

// Redirection returns the address to which a client should send its commands on a slot, or "" if it should stay, or if the
// leader is unknown. readOnly is set for a read after READONLY, which a replica answers for its master.
func (t *Topology) Redirection(s uint16, readOnly bool) string {
	o := t.Owner(s)
	if !o.Leads || o.Node == 0 || readOnly && t.InShard(o) || t.Nodes[o.Node].Host == "" {
		return ""
	}
	return t.Nodes[o.Node].Addr()
}

// replicasOf returns the replicas of a master, in the order of their IDs, which is the same on all nodes.
func (t *Topology) replicasOf(master string) (replicas []Node) {
	for _, n := range t.Nodes {
		if n.Master == master {
			replicas = append(replicas, n)
		}
	}
	slices.SortFunc(replicas, func(a, b Node) int { return cmp.Compare(a.ID, b.ID) })
	return replicas
}
