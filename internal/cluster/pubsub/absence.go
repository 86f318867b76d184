package pubsub

import (
	"cmp"
	"slices"
	"time"

	"github.com/quorddb/quord/internal/base/codec"
	"github.com/quorddb/quord/internal/base/ident"
)

// keepFor is how long a message waits for another node.
const keepFor = 30 * time.Second

// absence is a member from the end of its connection until it has announced its subscriptions on a new one.
type absence struct {
	id    ident.NodeID
	since time.Duration
	interests
	exchange
	unsent fifo[sent]
	bytes  int // of unsent
	// abandoned is set if messages for the member are lost, and no further ones are kept.
	abandoned bool
	// reachedAt is not 0 if the absence has begun with an outage of this node, and is then the end of that. reported is set once the caller
	// knows that the member's messages for this node are lost.
	reachedAt time.Duration
	reported  bool
	search    search
}

// exchange is the state of the messages between two nodes that outlasts their connection.
type exchange struct {
	met      bool   // an earlier connection has come as far as the subscriptions
	last     uint64 // number of the latest message to the other node
	accepted uint64 // number of the latest message from the other node
	// lost is set if the other node has yet to be told of lost messages. The latest of them was published at lostAt.
	lost   bool
	lostAt time.Duration
}

// absence returns the absence of a member, or nil.
func (h *Hub) absence(id ident.NodeID) *absence {
	if i := slices.IndexFunc(h.absent, func(a *absence) bool { return a.id == id }); i >= 0 {
		return h.absent[i]
	}
	return nil
}

// beginAbsence takes over the subscriptions and the unanswered messages of a connection that has ended.
func (h *Hub) beginAbsence(p *peer) {
	if a := h.absence(p.id); a != nil { // so the connection had neither
		a.accepted = p.accepted
		return
	}
	a := &absence{id: p.id, since: h.now, interests: p.interests, exchange: p.exchange}
	a.met = a.met || p.complete
	h.absent = append(h.absent, a)
	for _, m := range slices.Concat(p.open.all(), p.queue.all()) {
		switch {
		case m.isLoss():
			a.lost, a.lostAt = true, max(a.lostAt, m.published)
		case !m.changes: // clients forget all keys when a connection ends
			a.keep(m)
		}
	}
	if !h.members[p.id] {
		h.endAbsence(a)
	}
	h.limitUnsent()
}

func (a *absence) keep(m sent) {
	m.pub = nil
	a.unsent.push(m)
	a.bytes += m.memory()
}

// unsentBytes returns the memory of the messages for all absent members.
func (h *Hub) unsentBytes() (bytes int) {
	for _, a := range h.absent {
		bytes += a.bytes
	}
	return bytes
}

// limitUnsent abandons the absent members with the longest queues until the others fit into Hub.MaxQueue.
func (h *Hub) limitUnsent() {
	for h.unsentBytes() > h.MaxQueue {
		h.abandon(slices.MaxFunc(h.absent, func(a, b *absence) int { return cmp.Compare(a.bytes, b.bytes) }))
	}
}

// abandon drops the messages for an absent member, and keeps no further ones. Its subscribers will be disconnected anyway.
func (h *Hub) abandon(a *absence) {
	h.count.Lost += uint64(a.unsent.len())
	h.forget(&a.interests)
	a.unsent, a.bytes, a.abandoned = fifo[sent]{}, 0, true
}

// resume sends the messages that have waited for a node, apart from those that it has accepted on the last connection.
func (h *Hub) resume(p *peer) {
	a := h.absence(p.id)
	if a == nil {
		return
	}
	if a.met && p.greeted {
		h.noteReturn(a, p.greeting.met)
	}
	if a.abandoned {
		p.lost, p.lostAt = true, h.now
	}
	p.lost = p.lost && p.greeting.met // otherwise the subscribers have ended with their process
	for a.unsent.len() > 0 {
		m := a.unsent.pop()
		r := codec.NewReader(m.body)
		message := decodeBody(&r)
		mayRepeat := m.number > 0 && !p.greeting.met
		switch {
		case m.number > 0 && m.number <= p.greeting.accepted:
			continue
		case !p.mayWant(message.Kind, message.hash(), message.Patterns):
			continue
		case message.Stamp != nil:
			message.Stamp.Again, message.Stamp.Age = true, message.Stamp.Age+h.now-m.at
			m.body = message.body()
		case mayRepeat || !p.greeted:
			h.count.Lost++
			continue
		}
		m.number, m.at, m.delayed = 0, h.now, p.greeted
		p.enqueue(m)
	}
	h.endAbsence(a)
	h.pump(p)
}

func (h *Hub) endAbsence(a *absence) {
	h.abandon(a)
	h.absent = slices.DeleteFunc(h.absent, func(o *absence) bool { return o == a })
}

// expired reports whether a message has waited too long. The time in which this node stood still does not count.
func (h *Hub) expired(m *sent) bool {
	waited := h.now - max(m.at, h.tickingSince)
	return waited >= keepFor || m.changes && waited >= answerWithin
}

// tickAbsent gives up old messages, and looks for detours. It returns true if members are absent.
func (h *Hub) tickAbsent() bool {
	for _, a := range slices.Clone(h.absent) {
		if a.unsent.len() > 0 && h.expired(a.unsent.front()) {
			h.abandon(a)
		}
		h.awaitReturn(a)
		switch {
		case !h.members[a.id]:
			h.endAbsence(a)
		case h.now >= a.search.nextAt:
			h.seekDetour(a)
		}
	}
	return len(h.absent) > 0
}
