package tablet

import (
	"errors"
	"fmt"
	"time"

	"github.com/quorddb/quord/internal/base/ident"
	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"
)

// Step processes a raft message from another node.
func (g *Group) Step(now time.Duration, from ident.NodeID, encoded []byte) error {
	m, err := decodeMessage(encoded)
	if err != nil {
		return err
	}
	if _, known := g.head.descriptor.Replica(m.GetFrom()); !known {
		g.noteUnlisted(m.GetFrom(), from)
	}
	if m.GetTo() != g.replica {
		return fmt.Errorf("tablet %d: a message for replica %d reached replica %d", g.cfg.Tablet, m.GetTo(), g.replica)
	}
	switch m.GetType() {
	case pb.MsgVote, pb.MsgPreVote:
		if !g.Initialized() {
			return nil // an uninitialised replica never votes: it may be deleted, and its vote with it
		}
		if g.elect.ignoresVote(g, now, &m.Message) {
			g.Unquiesce(now) // the candidate has lost contact with the leader
			return nil
		}
		if m.GetType() == pb.MsgPreVote {
			g.elect.yield(g, now, &m.Message)
		}
	case pb.MsgTimeoutNow:
		if refusesToLead(g) {
			return nil
		}
		g.elect.handedTerm = m.GetTerm() + 1
	case pb.MsgPreVoteResp:
		if now < g.elect.yieldUntil {
			return nil
		}
	case pb.MsgApp, pb.MsgHeartbeat:
		if m.GetTerm() >= g.term {
			g.elect.heardLeader(now)
			g.lease.heardRequest(m.GetTerm(), m.ext.sent)
		}
		if m.GetType() == pb.MsgHeartbeat && m.GetCommit() > g.log.last {
			// The library would panic: this replica has lost entries that it had acknowledged.
			return fmt.Errorf("tablet %d: replica %d is told of entry %d as its own, but its log ends at %d",
				g.cfg.Tablet, g.replica, m.GetCommit(), g.log.last)
		}
	case pb.MsgAppResp, pb.MsgHeartbeatResp:
		if g.leading && m.GetTerm() == g.term {
			if m.GetType() == pb.MsgAppResp {
				g.notices.heard(m.GetFrom(), m.ext.readers)
			}
			g.earlier.note(g, now)
			g.lease.heardResponse(m.GetFrom(), m.ext.sent, now)
		}
	}
	if m.GetType() == pb.MsgApp {
		g.inflow.add(m, len(encoded))
		return g.inflow.release(g, now)
	}
	return g.step(now, m)
}

// step passes a message of another node to the library.
func (g *Group) step(now time.Duration, m *message) error {
	if err := g.leaveFastPath(now); errors.Is(err, errMidTurn) {
		return nil // the sender repeats it, as if it had been lost
	} else if err != nil {
		return err
	}
	if err := g.raft.Step(&m.Message); err != nil && !errors.Is(err, raft.ErrStepPeerNotFound) && !errors.Is(err, raft.ErrProposalDropped) {
		return fmt.Errorf("tablet %d: %w", g.cfg.Tablet, err)
	}
	g.stepHandover(now)
	g.stepQuiesce(now, m)
	g.stepComparison(now, m)
	return nil
}

// Acknowledge tells the leader that a replica has installed a snapshot and so holds everything up to index.
func (g *Group) Acknowledge(replica, index uint64) error {
	if !g.leading || index > g.log.last {
		return nil
	}
	m := newMessage()
	m.kind, m.from, m.to, m.term, m.index = pb.MsgAppResp, replica, g.replica, g.term, index
	if err := g.raft.Step(&m.Message); err != nil && !errors.Is(err, raft.ErrStepPeerNotFound) {
		return fmt.Errorf("tablet %d: acknowledge a snapshot: %w", g.cfg.Tablet, err)
	}
	g.catchUp(replica, index)
	return nil
}

// maxUnlisted bounds the number of remembered senders that are not in the descriptor. They joined by an entry that
// this replica has not applied yet.
const maxUnlisted = 16

func (g *Group) noteUnlisted(replica uint64, node ident.NodeID) {
	if g.unlisted == nil || len(g.unlisted) >= maxUnlisted {
		g.unlisted = map[uint64]ident.NodeID{}
	}
	g.unlisted[replica] = node
}

// WasRemoved reports whether a replica was removed from the group, as of the last entry that this replica has applied.
func (g *Group) WasRemoved(replica uint64) bool {
	_, here := g.head.descriptor.Replica(replica)
	return g.Initialized() && !here && replica < g.head.descriptor.NextID
}

// node returns the node of a replica, from the descriptor or from the messages of the replica.
func (g *Group) node(replica uint64) (ident.NodeID, bool) {
	if r, ok := g.head.descriptor.Replica(replica); ok {
		return r.Node, true
	}
	n, ok := g.unlisted[replica]
	return n, ok
}
