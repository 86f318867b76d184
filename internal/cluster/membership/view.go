package membership

import (
	"slices"
	"time"

	"github.com/quorddb/quord/internal/base/ident"
	"github.com/quorddb/quord/internal/cluster/registry"
	"github.com/quorddb/quord/internal/cluster/wire"
)

// View shows the members and the connected nodes at one moment. It is immutable, so any goroutine may use it.
type View struct {
	self     ident.NodeID
	registry *registry.Registry
	members  []ident.NodeID // of the registry, ascending
	nodes    nodeSet        // this node and the connected ones
	diskFull int            // number of these whose disk is full
	stored   DataSize
}

// DataSize tells how much data other nodes have in the tablets that they lead, by their latest status.
type DataSize struct {
	Bytes    int64
	Expiring int64 // number of keys with an expiry
	Tablets  int64
}

// Plus returns the sum of s and o times factor.
func (s DataSize) Plus(o DataSize, factor int64) DataSize {
	return DataSize{s.Bytes + factor*o.Bytes, s.Expiring + factor*o.Expiring, s.Tablets + factor*o.Tablets}
}

// Node is this node or a connected one.
type Node struct {
	Boot     uint64           // see Process
	Status   *wire.NodeStatus // the latest one
	StatusAt time.Duration    // when Status arrived; 0 if none came since the connection began
}

func newView(self ident.NodeID, boot uint64) *View {
	return (&View{self: self}).withNode(self, &Node{Boot: boot, Status: &wire.NodeStatus{}})
}

// Self returns this node's identifier.
func (v *View) Self() ident.NodeID { return v.self }

// Registry returns the newest registry known to the node, or nil while it is in no cluster.
func (v *View) Registry() *registry.Registry { return v.registry }

// Cluster returns the cluster's identifier. It is zero while the node is in no cluster.
func (v *View) Cluster() ident.ClusterID {
	if v.registry == nil {
		return ident.ClusterID{}
	}
	return v.registry.Cluster()
}

// IsMember reports whether the registry lists a node.
func (v *View) IsMember(id ident.NodeID) bool { return contains(v.members, id) }

// markedDown reports whether the registry marks a member down.
func (v *View) markedDown(id ident.NodeID) bool {
	member, _ := v.registry.Member(id)
	return member.State == registry.Down
}

// Members returns the identifiers of all members, including this node.
func (v *View) Members() []ident.NodeID { return slices.Clone(v.members) }

// Others returns the other members that are connected.
func (v *View) Others() []ident.NodeID {
	return slices.DeleteFunc(v.Members(), func(id ident.NodeID) bool { return id == v.self || !v.Live(id) })
}

// Live reports whether a node is connected. It is always true for this node.
func (v *View) Live(id ident.NodeID) bool { return v.nodes.find(id) != nil }

// Node returns the state of a connected node, or of this one.
func (v *View) Node(id ident.NodeID) (Node, bool) {
	if n := v.nodes.find(id); n != nil {
		return *n, true
	}
	return Node{}, false
}

// Boot returns the boot of the connected process of a node, or 0.
func (v *View) Boot(id ident.NodeID) uint64 {
	n, _ := v.Node(id)
	return n.Boot
}

// CanLead reports whether a node may be asked to lead: it is connected, not shutting down, and has free disk space.
func (v *View) CanLead(id ident.NodeID) bool {
	n, ok := v.Node(id)
	return ok && !n.Status.Closing && !n.Status.DiskLow
}

// DiskFull reports whether the disk of any node is full.
func (v *View) DiskFull() bool { return v.diskFull > 0 }

// Stored returns how much data the other nodes have.
func (v *View) Stored() DataSize { return v.stored }

// with returns the view with another registry.
func (v *View) with(reg *registry.Registry) *View {
	next := *v
	next.registry, next.members = reg, nil
	for _, member := range reg.Members() {
		next.members = append(next.members, member.ID)
	}
	return &next
}

// withNode returns the view with another state of a node, or without the node if n is nil.
func (v *View) withNode(id ident.NodeID, n *Node) *View {
	next := *v
	next.nodes.set(id, n)
	next.count(id, v.nodes.find(id), -1)
	next.count(id, n, 1)
	return &next
}

// count adds the status of a node to the sums, times factor. n may be nil.
func (v *View) count(id ident.NodeID, n *Node, factor int) {
	if n != nil && n.Status.DiskFull {
		v.diskFull += factor
	}
	if n != nil && id != v.self {
		v.stored = v.stored.Plus(DataSize{int64(n.Status.Bytes), int64(n.Status.Expiring), int64(n.Status.Leads)}, int64(factor))
	}
}
