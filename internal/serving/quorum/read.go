// Package quorum decides reads that several replicas of a tablet answer, without its leader.
//
// Each replica says how far it has applied the log, and which later entry of its log may still change the replies
// (tablet.Position). The replies come from a state that has all these entries. If a majority has answered, the read is
// linearizable:
//
//   - A write that was acknowledged before the read began is on disk on a majority, so one of the replicas that answer has
//     it in its log. Either it has applied the entry, or the entry counts as pending. The state of the replies has it in both cases.
//   - The same holds for each write that an earlier read has returned, because only committed entries are applied.
//   - A change of the members counts as pending for all keys. So the majority is one of the members in the state of the
//     replies; otherwise the read is given up, and the leader answers.
//
// Sources: Gifford, Weighted Voting for Replicated Data (1979), for reads of R replicas; Charapko et al., Linearizable Quorum Reads
// in Paxos (2019), for the entries that are not committed yet.
//
// Reads at the level request.Quorum need no leader. A node with a replica asks others for their positions, and for the replies if
// their state is newer than its own. A node without a replica passes the read to one that has one. A read that
// replicas cannot answer ends with request.NotLeader, and the router sends it to the leader.
//
// A Read is a value that decides. It has no clock and sends nothing: Reads does that, on the worker.
package quorum

import (
	"slices"

	"github.com/quorddb/quord/internal/base/ident"
	"github.com/quorddb/quord/internal/replica/tablet"
)

// Read holds the answers to one read. The zero value asks a majority.
type Read struct {
	// Replicas is how many replicas have to answer; 0 means a majority.
	Replicas int

	answers []answer
}

type answer struct {
	node ident.NodeID
	tablet.Position
	replies []byte
}

// Add adds the answer of a replica on another node, or replaces the earlier one. replies is empty if the replica has not evaluated
// the read.
func (r *Read) Add(node ident.NodeID, p tablet.Position, replies []byte) {
	for i := range r.answers {
		if r.answers[i].node == node {
			r.answers[i] = answer{node, p, replies}
			return
		}
	}
	r.answers = append(r.answers, answer{node, p, replies})
}

// Answered reports whether a replica on another node has answered.
func (r *Read) Answered(node ident.NodeID) bool {
	return slices.ContainsFunc(r.answers, func(a answer) bool { return a.node == node })
}

// Step is the next step of a read.
type Step uint8

const (
	// Ask: more replicas have to answer.
	Ask Step = iota
	// Reply: the replies of Decision.Node answer the read.
	Reply
	// Execute: the replica on Decision.Node has to execute the read once it has applied the log up to Decision.Index.
	Execute
	// GiveUp: the members are changing. The leader has to answer.
	GiveUp
)

// Decision is the next step of a read.
type Decision struct {
	Step    Step
	Node    ident.NodeID
	Index   uint64
	Replies []byte
}

// Decide returns the next step. own is the position of the replica on this node, and d its descriptor.
func (r *Read) Decide(self ident.NodeID, own tablet.Position, d *tablet.Descriptor) Decision {
	latest := answer{node: self, Position: own}
	index := max(own.Applied, own.Pending)
	count := 0
	answered := func(replica tablet.Replica) bool {
		if replica.Node == self {
			return replica.ID == own.Replica
		}
		for i := range r.answers {
			if a := &r.answers[i]; a.node == replica.Node {
				return a.Replica == replica.ID
			}
		}
		return false
	}
	for _, replica := range d.Replicas {
		if replica.Role.Votes() && answered(replica) {
			count++
		}
	}
	if count < r.Replicas || (r.Replicas == 0 || r.Replicas > d.CountVoters()/2) && !d.Majority(answered) {
		return Decision{Step: Ask}
	}
	for _, a := range r.answers {
		index = max(index, a.Applied, a.Pending)
		if a.Applied > latest.Applied || a.Applied == latest.Applied && len(latest.replies) == 0 && len(a.replies) > 0 {
			latest = a
		}
	}
	switch {
	case latest.Epoch != d.Epoch:
		return Decision{Step: GiveUp}
	case latest.Applied < index || len(latest.replies) == 0:
		return Decision{Step: Execute, Node: latest.node, Index: index}
	}
	return Decision{Step: Reply, Node: latest.node, Index: latest.Applied, Replies: latest.replies}
}
