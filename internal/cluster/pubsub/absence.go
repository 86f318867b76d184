package pubsub

import (
	"slices"
	"time"

	"github.com/quorddb/quord/internal/base/ident"
)

const (
	// A message with a stamp waits for an absent member for keepUnsent, as far as such messages fit into maxUnsent bytes.
	keepUnsent = 5 * time.Second
	maxUnsent  = 4 << 20
	// unsentCost is the memory of such a message without its text.
	unsentCost = 256
	// countLosses is how long the messages for an absent member count as lost. After that, it is probably dead.
	countLosses = 30 * time.Second
)

// absence is a member from the end of its connection until it has announced its subscriptions on a new one.
type absence struct {
	id    ident.NodeID
	since time.Duration
	interests
	unsent fifo[sent]
	bytes  int // of unsent
	search search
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
	if h.absence(p.id) != nil { // so the connection had neither
		return
	}
	a := &absence{id: p.id, since: h.now, interests: p.interests}
	h.absent = append(h.absent, a)
	for _, m := range p.open.all() {
		h.keep(a, m)
	}
	for _, m := range p.queue.all() {
		h.keep(a, m.sent)
	}
	if !h.members[p.id] {
		h.endAbsence(a)
	}
}

// keep keeps a message for an absent member, or counts it as lost. Only its stamp lets the member tell whether it has had the message.
func (h *Hub) keep(a *absence, m sent) {
	if m.stamped == nil || a.bytes+m.size+unsentCost > maxUnsent {
		h.count.Lost++
		return
	}
	m.pub = nil
	a.unsent.push(m)
	a.bytes += m.size + unsentCost
}

// resume sends the messages that have waited for a node.
func (h *Hub) resume(p *peer) {
	a := h.absence(p.id)
	if a == nil {
		return
	}
	for a.unsent.len() > 0 {
		old := a.unsent.pop()
		m, stamp := *old.stamped, *old.stamped.Stamp
		stamp.Again, stamp.Age, m.Stamp = true, stamp.Age+h.now-old.at, &stamp
		if p.wants(m.hash(), m.Patterns) {
			p.queue.push(queued{sent{size: old.size, at: h.now, stamped: &m}, m.appendBody(nil)})
			p.queueBytes += old.size
		}
	}
	h.endAbsence(a)
	h.pump(p)
}

func (h *Hub) endAbsence(a *absence) {
	h.count.Lost += uint64(a.unsent.len())
	h.forget(&a.interests)
	h.absent = slices.DeleteFunc(h.absent, func(o *absence) bool { return o == a })
}

// tickAbsent gives up old messages, and looks for detours. It returns true if members are absent.
func (h *Hub) tickAbsent() bool {
	for _, a := range slices.Clone(h.absent) {
		for a.unsent.len() > 0 && h.now-a.unsent.front().at >= keepUnsent {
			a.bytes -= a.unsent.pop().size + unsentCost
			h.count.Lost++
		}
		if h.now-a.since >= countLosses {
			h.forget(&a.interests)
		}
		switch {
		case !h.members[a.id]:
			h.endAbsence(a)
		case h.now >= a.search.nextAt:
			h.seekDetour(a)
		}
	}
	return len(h.absent) > 0
}
