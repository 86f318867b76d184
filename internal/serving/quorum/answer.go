package quorum

import (
	"github.com/quorddb/quord/internal/base/ident"
	"github.com/quorddb/quord/internal/cluster/wire"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/replica/statemachine"
	"github.com/quorddb/quord/internal/replica/tablet"
)

// handleRead answers another node's question about this node's replica.
func (c *Reads) handleRead(from ident.NodeID, m *wire.ReplicaRead) {
	refuse := &wire.ReplicaReply{ID: m.ID, Outcome: request.NotLeader}
	g := c.node.Replica(m.Tablet)
	if g == nil || !g.Initialized() {
		c.node.Out.Add(from, false, refuse)
		return
	}
	commands, err := statemachine.DecodeCommands(m.Commands)
	if err != nil || !c.host.Admit(m.Tablet, commands) || !executableHere(g, m.Known, commands) || c.long.VeryLong(g, commands) {
		c.node.Out.Add(from, false, refuse)
		return
	}
	keys := statemachine.NewReadSet(commands)
	at, ok := g.Position(&keys)
	if !ok {
		c.node.Out.Add(from, false, refuse)
		return
	}
	if m.Index == 0 && (at.Pending > 0 || at.Applied < m.Applied) {
		c.node.Out.Add(from, false, replicaReply(m.ID, at, nil))
		return
	}
	w := &replicaWaiter{all: c, node: from, id: m.ID, tablet: m.Tablet}
	if m.Index == 0 {
		w.position = &at
	}
	if o := c.readAt(g, m.Index, commands, w); o != request.Accepted {
		c.node.Out.Add(from, false, refuse)
	}
}

func replicaReply(id uint64, at tablet.Position, replies []byte) *wire.ReplicaReply {
	return &wire.ReplicaReply{ID: id, Outcome: request.Done, Replica: at.Replica, Epoch: at.Epoch, Applied: at.Applied, Pending: at.Pending, Replies: replies}
}

// replicaWaiter is the tablet.Waiter of a ReplicaRead. It sends the replies.
type replicaWaiter struct {
	all    *Reads
	node   ident.NodeID
	id     uint64
	tablet uint32
	// position is set for a first question. If only the leader can evaluate the read, this replica still counts for the quorum.
	position *tablet.Position
}

// Ended implements tablet.Waiter.
func (w *replicaWaiter) Ended(o request.Outcome, replies [][]byte) {
	m := &wire.ReplicaReply{ID: w.id, Outcome: o.Kind()}
	if g := w.all.node.Replica(w.tablet); o == request.Done && g != nil {
		m = replicaReply(w.id, tablet.Position{Replica: g.Replica(), Epoch: g.Descriptor().Epoch, Applied: g.Applied()}, statemachine.AppendReplies(nil, replies))
	}
	if o == request.NotLeader && w.position != nil {
		m = replicaReply(w.id, *w.position, nil)
	}
	if len(m.Replies) > wire.MaxReplies {
		m = &wire.ReplicaReply{ID: w.id, Outcome: request.NotLeader} // the leader explains the error
	}
	w.all.host.Sent(len(m.Replies))
	w.all.node.Out.Add(w.node, false, m)
}
