package pubsub

import (
	"slices"
	"time"

	"github.com/quorddb/quord/internal/base/ident"
)

// A node that was away gets delayed messages from several others at once. A client may have published through several of them, and the
// messages about one key come from its leader and from the coordinator. So the node merges the delayed messages by the wall clocks of their
// senders, and holds newer ones back meanwhile. Wrong clocks never change the order of one sender's messages.

// merge holds the messages that wait for earlier ones of other nodes.
type merge struct {
	senders []*sender // empty unless a merge is under way
	// since is when the merge began, and movedAt when it last released a message.
	since, movedAt time.Duration
	// undelivered counts the arrivals that the caller has not passed to Delivered, also outside of a merge. If they are all from one
	// node, from is that node.
	undelivered int
	from        ident.NodeID
}

// sender holds the messages of one node.
type sender struct {
	id   ident.NodeID
	held fifo[Arrival]
}

// backlog tells whether further delayed messages will come on a connection.
type backlog uint8

const (
	backlogUnknown backlog = iota // they would come before the first confirmation of the subscriptions
	backlogComing
	backlogOver
)

// arrive gives a message to the caller, now or in its turn.
func (h *Hub) arrive(m *Arrival) {
	g := &h.merge
	if len(g.senders) == 0 {
		if !m.delayed {
			h.release(m)
			return
		}
		g.since, g.movedAt, g.from = h.now, h.now, ident.NodeID{}
	}
	s := g.sender(m.From)
	if s == nil {
		s = &sender{id: m.From}
		g.senders = append(g.senders, s)
	}
	s.held.push(*m)
	h.advance()
}

// sender returns the messages of a node, or nil.
func (g *merge) sender(id ident.NodeID) *sender {
	if i := slices.IndexFunc(g.senders, func(s *sender) bool { return s.id == id }); i >= 0 {
		return g.senders[i]
	}
	return nil
}

func (h *Hub) release(m *Arrival) {
	if m.Age > 0 {
		m.Age += h.now - m.at
	}
	h.merge.undelivered++
	h.news.Messages = append(h.news.Messages, *m)
}

// advance releases the held messages that no earlier one can precede any more. The caller delivers those of different nodes concurrently, so the messages of the
// next node wait until the earlier ones are delivered.
func (h *Hub) advance() {
	g := &h.merge
	for len(g.senders) > 0 && !h.expectsDelayed() {
		next := g.earliest()
		if g.undelivered > 0 && (next == nil || next.id != g.from) {
			return
		}
		if next == nil {
			h.endMerge()
			return
		}
		m := next.held.pop()
		g.from, g.movedAt = next.id, h.now
		h.release(&m)
	}
}

// earliest returns the sender whose next message is the earliest delayed one, or nil.
func (g *merge) earliest() (first *sender) {
	for _, s := range g.senders {
		if s.held.len() > 0 && s.held.front().delayed && (first == nil || s.held.front().wall < first.held.front().wall) {
			first = s
		}
	}
	return first
}

func (h *Hub) endMerge() {
	for _, s := range h.merge.senders {
		for i := range s.held.all() {
			h.release(&s.held.all()[i])
		}
	}
	h.merge.senders = nil
}

// expectsDelayed reports whether a node without held messages may soon send a delayed one. A merge waits twice the patience for the nodes
// to connect, and as long for the next message of each.
func (h *Hub) expectsDelayed() bool {
	g, limit := &h.merge, 2*h.patience()
	lacks := func(id ident.NodeID) bool { s := g.sender(id); return s == nil || s.held.len() == 0 }
	young := h.now-g.since < limit
	for _, p := range h.peers {
		switch {
		case !p.connected || p.backlog == backlogOver || !lacks(p.id):
		case p.backlog == backlogUnknown:
			if young {
				return true
			}
		case h.now-g.movedAt < limit:
			return true
		default:
			p.backlog = backlogOver
		}
	}
	return young && slices.ContainsFunc(h.absent, func(a *absence) bool { return h.now-a.since < keepFor && lacks(a.id) })
}
