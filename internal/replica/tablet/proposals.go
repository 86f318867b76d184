package tablet

import (
	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"
)

// proposals holds the entries that were proposed since the last turn. The next turn gives them to the library together, so
// each replica gets one message for all of them, and answers once.
//
// An entry in proposals is lost with the leadership, as an uncommitted entry of the library may be.
type proposals struct {
	entries []*pb.Entry
	bytes   int
	// refused is set while the library refuses the entries, because too many bytes are uncommitted.
	refused bool
}

// waiting reports whether there are entries that the library may take.
func (p *proposals) waiting() bool { return len(p.entries) > 0 && !p.refused }

func (p *proposals) clear() {
	clear(p.entries)
	*p = proposals{entries: p.entries[:0]}
}

// addProposal proposes an entry. It returns raft.ErrProposalDropped if too many bytes are uncommitted, or if leadership is being
// transferred.
func (g *Group) addProposal(data []byte) error {
	p, size := &g.proposals, len(data)+entryOverhead
	if p.bytes+size > maxAppend {
		g.proposeAll() // the library sends at most maxAppend bytes at once
	}
	if p.refused || g.handover.begun {
		return raft.ErrProposalDropped
	}
	p.entries = append(p.entries, &pb.Entry{Data: data})
	p.bytes += size
	return nil
}

// proposeAll gives the library all entries that were proposed since the last turn, and reports whether it has taken them. Otherwise
// they are proposed again later.
func (g *Group) proposeAll() bool {
	p := &g.proposals
	if p.waiting() {
		if err := g.raft.Step(&pb.Message{Type: pb.MsgProp.Enum(), From: &g.replica, Entries: p.entries}); err != nil {
			p.refused = true
		} else {
			p.clear()
		}
	}
	return len(p.entries) == 0
}

// proposeNow proposes an entry that must not wait: the library has taken it after all earlier ones, or it returns an error.
func (g *Group) proposeNow(data []byte) error {
	if !g.proposeAll() {
		return raft.ErrProposalDropped
	}
	return g.raft.Propose(data)
}

// proposeMembership does the same for a change of the membership.
func (g *Group) proposeMembership(change *pb.ConfChangeV2) error {
	if !g.proposeAll() {
		return raft.ErrProposalDropped
	}
	err := g.raft.ProposeConfChange(change)
	if err == nil {
		g.work.proposed++
	}
	return err
}

// dropProposals drops the entries of a leadership that has ended.
func (g *Group) dropProposals() {
	g.proposals.clear()
	g.work.proposed = 0
}
