package ring

import (
	"time"

	"github.com/quorddb/quord/internal/base/ident"
)

// Leave removes all tokens of this node from the ring. Each token announces this to its neighbours on other nodes. The
// predecessor receives its successor list, and the successor receives its arc. From then on lookups at this node fail
// with ErrOutside, and its tokens answer queries with Gone as long as the shell delivers them. The node may call Create
// or Join again.
func (r *Ring) Leave(now time.Duration) {
	r.now = now
	for _, m := range r.members {
		if m.phase != Member {
			continue
		}
		list := r.remoteSuccessors(m)
		msg := Message{Kind: Leave, From: m.id, Epoch: m.epoch, List: list}
		msg.Ceded, msg.Floor = r.arcToLeave(m)
		if m.op == fromSuccessor || m.op == fromPredecessor {
			msg.List = nil // during a step the list may be stale and must not be passed on
		}
		if len(list) > 0 {
			msg.To = list[0].ID
			r.send(list[0].Node, msg)
		}
		if m.pred.Node != r.self && !m.pred.IsZero() {
			msg.To = m.pred.ID
			r.send(m.pred.Node, msg)
		}
	}
	for _, m := range r.members {
		if m.phase == Member {
			r.emit(Event{Kind: Left, Token: r.token(m)})
		}
		r.outside(m, Outsider)
	}
	r.revive = revival{}
	r.abandonLookups(ErrOutside)
	r.deliverLocal()
}

// remoteSuccessors returns m's successors on other nodes; this node's own tokens leave together with m.
func (r *Ring) remoteSuccessors(m *member) []Token {
	list := make([]Token, 0, len(m.list))
	for _, t := range m.list {
		if t.Node != r.self {
			list = append(list, t)
		}
	}
	return list
}

// onLeave handles the announcement that a neighbour leaves. It only anticipates later steps of the protocol. A
// predecessor adopts the leaving token's list, as if it had stabilized just before and then found the token dead. A
// successor inherits the arc, and replaces its predecessor at the next Notify without a ping. The epoch shows that the
// message comes from the known incarnation of the neighbour; otherwise the token only stabilizes sooner.
func (r *Ring) onLeave(from ident.NodeID, msg *Message) {
	m := r.member(msg.To)
	if m == nil || m.phase != Member {
		return
	}
	leaver := Token{ID: msg.From, Node: from}
	if m.pred == leaver && m.predEpoch == msg.Epoch {
		m.predGone = true
		r.inherit(m, msg)
	}
	if len(m.list) == 0 || m.list[0] != leaver {
		return
	}
	m.due = r.now
	if m.op != idle || m.succEpoch != msg.Epoch || len(msg.List) == 0 ||
		!inOrder(leaver.ID, msg.List) || !Between(leaver.ID, msg.List[0].ID, m.id) {
		return
	}
	r.setList(m, msg.List[0], msg.List[1:])
	m.succEpoch = 0
}
