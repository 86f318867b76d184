package ring

import (
	"slices"

	"github.com/quorddb/quord/internal/base/ident"
)

const (
	// maxContacts is the maximum number of contacts of a joining node.
	maxContacts = 256
	// joinWidth is the maximum number of a node's tokens that look for their places at the same time.
	joinWidth = 8
)

func (r *Ring) setContacts(contacts []ident.NodeID) {
	r.contacts = r.contacts[:0]
	for _, node := range contacts {
		if len(r.contacts) == maxContacts {
			break
		}
		if node != r.self && !node.IsZero() && !slices.Contains(r.contacts, node) {
			r.contacts = append(r.contacts, node)
		}
	}
}

// join starts a join with a lookup of the member p for which Between(p, m, p's successor) holds.
func (r *Ring) join(m *member) {
	if r.lookups.joins >= r.joinWidth() {
		m.due = r.now + r.cfg.Backoff + r.random(r.cfg.Backoff)
		return
	}
	m.finding = true
	r.findPredecessor(m)
}

// joinWidth returns the number of tokens that may look for their places at the same time. The first token joins alone:
// while it finds no ring, the others would not find one either.
func (r *Ring) joinWidth() int {
	if r.inRing() {
		return joinWidth
	}
	return 1
}

// foundPlace continues a join after its lookup has found the predecessor p, or failed with err.
func (r *Ring) foundPlace(m *member, p Token, err error) {
	m.finding = false
	if m.phase != Joining || m.op != idle {
		return
	}
	if err != nil {
		r.joinFailed(m, err)
		return
	}
	r.ask(m, joining, p)
}

// joined completes the join with p's state and successors, unless m no longer belongs directly after p.
func (r *Ring) joined(m *member, state *Message) {
	p, list := m.peer, state.List
	if len(list) == 0 {
		list = []Token{p} // alone, p is its own successor
	}
	if m.id == p.ID || m.id == list[0].ID || !Between(p.ID, m.id, list[0].ID) {
		r.joinFailed(m, nil)
		return
	}
	m.phase, m.pred, m.epoch = Member, p, r.rand.Uint64()
	r.table.invalidate()
	r.setList(m, list[0], list[1:])
	m.due = r.now // so that the successor, and through it the predecessor, learns of m
	m.op, m.peer = idle, Token{}
	r.emit(Event{Kind: Joined, Token: r.token(m), Peer: p})
	r.joinNext()
}

// joinNext starts waiting joins, up to joinWidth.
func (r *Ring) joinNext() {
	free := r.joinWidth() - r.lookups.joins
	for _, m := range r.members {
		if free <= 0 {
			return
		}
		if m.phase == Joining && !m.finding && m.op == idle {
			m.due = r.now
			free--
		}
	}
}

// joinFailed schedules the next attempt.
func (r *Ring) joinFailed(m *member, err error) {
	m.op, m.peer = idle, Token{}
	m.due = r.now + r.cfg.Backoff + r.random(r.cfg.Backoff)
	if err != nil {
		r.emit(Event{Kind: JoinFailed, Token: r.token(m), Err: err})
	}
}
