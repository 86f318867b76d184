package pubsub

import (
	"encoding/binary"

	"github.com/quorddb/quord/internal/base/ident"
)

// Publication is a message on its way to other nodes.
type Publication struct {
	Message
	// Owner is notified when all nodes have answered. If it is nil, no client waits for the message.
	Owner Waiter
	// Expendable is set if the message is lost like one without an Owner when too many wait for a node.
	Expendable bool
	// Clients is the number of clients on other nodes that have been sent the message.
	Clients int64

	nodes int // that have not answered
}

// Candidates appends the patterns that may match a channel, of the subscribers on all nodes. The caller compares them
// with the channel, which may take long.
func (h *Hub) Candidates(dst []string, channel []byte) []string {
	return h.patterns.candidates(dst, channel)
}

// Publish sends a message to all other nodes with subscribers for it. It returns false if no node has to answer; then the
// owner is not notified. Publish keeps a reference to the message only if it has a stamp.
func (h *Hub) Publish(pub *Publication) (waits bool) {
	hash, size := pub.hash(), len(pub.Channel)+len(pub.Payload)
	substitute, changes := pub.Substitute()
	if changes {
		h.substitute = substitute
	}
	var stamped *Message
	if pub.Stamp != nil {
		const stampBytes, positionBytes = 32, 10
		stamped, size = &pub.Message, size+stampBytes+positionBytes*len(pub.Stamp.Prepared)
	}
	for _, a := range h.absent {
		if !changes && a.wants(hash, pub.Patterns) {
			h.keep(a, sent{size: size, at: h.now, stamped: stamped})
		}
	}
	for _, p := range h.peers {
		if !p.wants(hash, pub.Patterns) {
			continue
		}
		m := sent{size: size, at: h.now, pub: pub, changes: changes, stamped: stamped}
		if p.late || pub.Owner == nil {
			m.pub = nil
		}
		switch {
		case p.queue.len() == 0 && p.hasRoom(size):
			h.begin(p, m)
			h.out = pub.appendBody(h.out)
		case (m.pub == nil || pub.Expendable) && p.queueBytes+size > maxQueue:
			h.lose(p, m)
			continue
		default: // a client that waits has only a few messages in the queue
			p.queue.push(queued{m, pub.appendBody(nil)})
			p.queueBytes += size
		}
		if changes {
			p.missed = false // the number of this message shows a loss, too
		}
		if m.pub != nil {
			pub.nodes++
		}
	}
	return pub.nodes > 0
}

// hasRoom reports whether the window permits another message.
func (p *peer) hasRoom(size int) bool { return p.open.len() == 0 || p.openBytes+size <= window }

// begin begins the frame of a message. The caller appends the body to Hub.out.
func (h *Hub) begin(p *peer, m sent) {
	p.last++
	p.open.push(m)
	p.openBytes += m.size
	h.count.Sent++
	h.frame(p.id)
	h.out = appendNumber(h.out, p.last)
}

// pump sends the messages in the queue for which there is room, and then the substitute for lost ones.
func (h *Hub) pump(p *peer) {
	for p.queue.len() > 0 && p.hasRoom(p.queue.front().size) {
		q := p.queue.pop()
		p.queueBytes -= q.size
		h.begin(p, q.sent)
		h.out = append(h.out, q.body...)
	}
	if p.missed && p.queue.len() == 0 && p.hasRoom(0) {
		p.missed = false
		m := h.substitute.Message()
		h.begin(p, sent{size: len(m.Channel) + len(m.Payload), at: h.now, changes: true})
		h.out = m.appendBody(h.out)
	}
}

// lose counts a lost message. If it told of changed keys, the node gets a substitute as soon as there is room. Otherwise clients would
// keep old values until the next change of any key.
func (h *Hub) lose(p *peer, m sent) {
	h.count.Lost++
	p.missed = p.missed || m.changes
}

// loseFirst ends the wait for the answer to the earliest message, which is lost.
func (h *Hub) loseFirst(p *peer) {
	h.lose(p, *p.open.front())
	h.closeFirst(p, 0)
}

// answered counts the answer of one node, or its absence. pub may be nil.
func (h *Hub) answered(pub *Publication, clients uint64) {
	if pub == nil {
		return
	}
	pub.Clients += int64(clients)
	pub.nodes--
	if pub.nodes == 0 {
		h.notify(pub.Owner)
	}
}

// closeFirst ends the wait for the answer to the earliest message.
func (h *Hub) closeFirst(p *peer, clients uint64) {
	m := p.open.pop()
	p.openBytes -= m.size
	h.answered(m.pub, clients)
}

// handleReceived handles the answers to messages. An earlier message without an answer is lost.
func (h *Hub) handleReceived(p *peer, f *received) {
	for i, clients := range f.clients {
		number := f.first + uint64(i)
		first := p.last - uint64(p.open.len()) + 1
		if number < first || number > p.last {
			continue
		}
		for ; first < number; first++ {
			h.loseFirst(p)
		}
		h.closeFirst(p, clients)
	}
	h.pump(p)
	h.caughtUp(p)
}

// Arrival is a message from another node.
type Arrival struct {
	Message
	From ident.NodeID
	// Clients is the number of clients that have been sent the message. The caller sets it for Delivered.
	Clients int

	link, number uint64
	size         int
}

// handleMessage accepts a message, unless it comes a second time or after a later one.
func (h *Hub) handleMessage(p *peer, f *message) {
	if f.number <= p.heard || p.arrived > maxArrived {
		return
	}
	p.heard = f.number
	p.arrived += f.size
	h.count.Received++
	h.news.Messages = append(h.news.Messages, Arrival{Message: f.Message, From: p.id, link: p.link, number: f.number, size: f.size})
}

// Delivered answers messages of one node after their delivery, in the order in which they came.
func (h *Hub) Delivered(messages []Arrival) {
	for i := 0; i < len(messages); {
		m := &messages[i]
		p := h.peer(m.From)
		if p == nil || p.link != m.link {
			i++ // the connection has ended
			continue
		}
		h.frame(p.id)
		h.out = appendReceived(h.out, m.number)
		for next := m.number; i < len(messages) && messages[i].number == next && messages[i].link == p.link; i++ {
			h.out = binary.AppendUvarint(h.out, uint64(messages[i].Clients))
			p.arrived -= messages[i].size
			next++
		}
	}
}
