package router

import (
	"time"

	"github.com/quorddb/quord/internal/base/ident"
	"github.com/quorddb/quord/internal/replica/tablet"
)

// route is the router's state of one tablet.
type route struct {
	gathered gathered
	tablet   uint32

	// Hints, with the epochs of the descriptors from which they came.
	leader        ident.NodeID
	leaderEpoch   uint64
	replicas      []ident.NodeID
	replicasEpoch uint64
	forwarder     ident.NodeID  // a node that forwarded a request to a leader out of reach, or zero
	lookingUp     bool          // the ring has been asked for the replicas
	askAt         time.Duration // when the replicas may be asked for the leader again

	// The tablet's time in the latest response that had one, and when it came.
	time   int64
	timeAt time.Duration

	// This node's replica.
	ownLeader       ident.NodeID  // the leader that it knew at the last call of Observe
	leaderChangedAt time.Duration // when it last learned of a new one; requests that began to wait before are tried again

	// This node's writes.
	sequence writeSequence
	givenUp  uint64 // the highest number of a write that has ended, and may still be executed; otherwise 0
	backlog  backlog
}

// update updates the hints. It ignores an older epoch, a zero leader, and replicas that are nil.
func (t *route) update(leader ident.NodeID, epoch uint64, replicas []ident.NodeID) {
	if epoch < t.leaderEpoch {
		return
	}
	if epoch > t.replicasEpoch && replicas != nil {
		t.replicas, t.replicasEpoch = replicas, epoch
	}
	t.leaderEpoch = epoch
	if !leader.IsZero() {
		t.leader = leader
	}
}

// drop drops the hints that lead to a node that does not answer or does not lead.
func (t *route) drop(node ident.NodeID) {
	if t.leader == node {
		t.leader = ident.NodeID{}
	}
	if t.forwarder == node {
		t.forwarder = ident.NodeID{}
	}
}

// knownLeader returns the leader, or zero if it is unknown, and the epoch of that knowledge.
func (t *route) knownLeader(replica *Replica) (leader ident.NodeID, epoch uint64) {
	if d := replica.Descriptor; d != nil && (!replica.Leader.IsZero() || d.Epoch >= t.leaderEpoch) {
		return replica.Leader, d.Epoch
	}
	return t.leader, t.leaderEpoch
}

// Learn handles the leader and the descriptor of a tablet that another node has sent.
func (r *Router) Learn(t uint32, leader ident.NodeID, d *tablet.Descriptor) {
	r.routes[t].update(leader, d.Epoch, d.Nodes())
}

// Observe handles a possible change of this node's replica of a tablet.
func (r *Router) Observe(number uint32) {
	t, replica := r.routes[number], r.tablets.Replica(number)
	if !replica.Leader.IsZero() {
		var nodes []ident.NodeID
		if replica.Descriptor.Epoch > t.replicasEpoch {
			nodes = replica.Descriptor.Nodes()
		}
		t.update(replica.Leader, replica.Descriptor.Epoch, nodes)
	}
	if replica.Leader == t.ownLeader {
		return
	}
	t.ownLeader = replica.Leader
	if !replica.Leader.IsZero() {
		t.leaderChangedAt = r.now
	}
}

// Leader returns the leader of a tablet as far as this node knows, or zero, and the epoch of that knowledge.
func (r *Router) Leader(t uint32) (leader ident.NodeID, epoch uint64) {
	replica := r.tablets.Replica(t)
	return r.routes[t].knownLeader(&replica)
}

// Replicas returns the nodes that hold a tablet as far as this node knows, and the epoch of the descriptor that listed
// them. The epoch is 0 if the ring has named them. The caller must not modify the result.
func (r *Router) Replicas(t uint32) (nodes []ident.NodeID, epoch uint64) {
	known := r.routes[t]
	return known.replicas, known.replicasEpoch
}

// LacksMajority reports whether a majority of a tablet's replicas is disconnected, as far as this node knows them.
func (r *Router) LacksMajority(t uint32) bool {
	known := r.routes[t]
	if d := r.tablets.Replica(t).Descriptor; d != nil && d.Epoch >= known.replicasEpoch {
		return !d.Majority(func(replica tablet.Replica) bool { return r.members.Live(replica.Node) })
	}
	up := 0
	for _, n := range known.replicas {
		if r.members.Live(n) {
			up++
		}
	}
	return len(known.replicas) > 0 && up <= len(known.replicas)/2
}

// lookUp asks the ring which nodes should hold a tablet.
func (r *Router) lookUp(t *route) {
	if t.lookingUp {
		return
	}
	t.lookingUp = true
	started := r.tablets.LookUp(t.tablet)
	if !started {
		t.lookingUp = false
	}
}

// LookedUp handles the ring's answer to Tablets.LookUp: the nodes that should hold the tablet, or nil after an error.
// It is only a hint for the time until a descriptor is known.
func (r *Router) LookedUp(number uint32, nodes []ident.NodeID) {
	t := r.routes[number]
	t.lookingUp = false
	if nodes != nil && t.replicasEpoch == 0 {
		t.replicas = nodes
	}
}
