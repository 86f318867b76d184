package pubsub

import (
	"encoding/binary"
	"time"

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
// owner is not notified. Publish keeps no reference to the bytes of the message.
func (h *Hub) Publish(pub *Publication) (waits bool) {
	hash := pub.hash()
	substitute, changes := pub.Substitute()
	if changes {
		h.substitute = substitute
	}
	var body []byte
	outgoing := func() sent {
		if body == nil {
			body = pub.body()
		}
		return sent{body: body, published: h.now, at: h.now, changes: changes}
	}
	for _, a := range h.absent {
		if !changes && a.mayWant(pub.Kind, hash, pub.Patterns) {
			a.keep(outgoing())
		}
	}
	h.limitUnsent()
	for _, p := range h.peers {
		if !p.mayWant(pub.Kind, hash, pub.Patterns) {
			continue
		}
		m := outgoing()
		if !p.late && pub.Owner != nil {
			m.pub = pub
		}
		switch {
		case p.queue.len() == 0 && p.hasRoom(len(m.body)):
			h.reportLoss(p)
			h.transmit(p, m)
		case (m.pub == nil || pub.Expendable) && p.queueBytes+m.memory() > h.MaxQueue:
			h.lose(p, &m)
			continue
		default: // a client that waits has only a few messages in the queue
			p.enqueue(m)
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

// hasRoom reports whether the window permits another message. The messages for a silent node stay in the queue: its connection will probably
// end, and it can merge only those that come on the next one.
func (p *peer) hasRoom(size int) bool {
	return p.open.len() == 0 || !p.silent && p.openBytes+size <= window
}

func (p *peer) enqueue(m sent) {
	p.queue.push(m)
	p.queueBytes += m.memory()
}

// transmit gives a message the next number, and sends it.
func (h *Hub) transmit(p *peer, m sent) {
	p.last++
	m.number = p.last
	p.open.push(m)
	p.openBytes += len(m.body)
	h.count.Sent++
	h.frame(p.id)
	age := h.now - m.published
	switch {
	case m.isLoss():
		h.out = appendLoss(h.out, m.number, age)
	case m.delayed:
		h.out = appendDelayed(h.out, m.number, age, h.wall(m.published), p.queue.len() > 0 && p.queue.front().delayed)
	default:
		h.out = appendNumber(h.out, m.number)
	}
	h.out = append(h.out, m.body...)
}

// reportLoss tells a node of lost messages. The notice precedes all later messages, so no subscriber gets one after a gap.
func (h *Hub) reportLoss(p *peer) {
	if p.lost && p.greeted && p.complete {
		p.lost = false
		h.transmit(p, sent{published: p.lostAt, at: h.now})
	}
}

// pump sends the messages in the queue for which there is room, and then the substitute for lost ones.
func (h *Hub) pump(p *peer) {
	h.reportLoss(p)
	for p.queue.len() > 0 && p.hasRoom(len(p.queue.front().body)) {
		m := p.queue.pop()
		p.queueBytes -= m.memory()
		h.transmit(p, m)
	}
	if p.missed && p.queue.len() == 0 && p.hasRoom(0) {
		p.missed = false
		m := h.substitute.Message()
		h.transmit(p, sent{body: m.body(), published: h.now, at: h.now, changes: true})
	}
}

// lose counts a lost message. If it told of changed keys, the node gets a substitute as soon as there is room. Otherwise clients would
// keep old values until the next change of any key. After the loss of any other message, the node disconnects its subscribers.
func (h *Hub) lose(p *peer, m *sent) {
	h.count.Lost++
	if m.changes {
		p.missed = true
		return
	}
	p.lost, p.lostAt = true, max(p.lostAt, m.published)
}

// loseFirst ends the wait for the answer to the earliest message, which is lost.
func (h *Hub) loseFirst(p *peer) {
	h.lose(p, p.open.front())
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
	p.openBytes -= len(m.body)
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
	// Loss is set if the arrival is no message, but the notice that messages for this node are lost. The caller then disconnects the clients
	// with a subscription that is older than Age.
	Loss bool
	// Clients is the number of clients that have been sent the message. The caller sets it for Delivered.
	Clients int

	link, number uint64
	size         int
	delayed      bool
	at           time.Duration // of the arrival
	wall         time.Duration // the sender's Hub.Wall when a delayed message was published
}

// handleMessage accepts a message, unless it comes a second time or after a later one.
func (h *Hub) handleMessage(p *peer, f *message) {
	if f.number <= p.heard || p.arrived > maxArrived {
		return
	}
	p.heard, p.accepted = f.number, f.number
	p.arrived += f.size
	h.count.Received++
	if f.more {
		p.backlog = backlogComing
	} else if !f.loss {
		p.backlog = backlogOver
	}
	h.arrive(&Arrival{Message: f.Message, From: p.id, Loss: f.loss, link: p.link, number: f.number, size: f.size, delayed: f.delayed, at: h.now, wall: f.wall})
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
	h.merge.undelivered -= len(messages)
	h.advance()
}
