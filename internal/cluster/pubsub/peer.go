package pubsub

import (
	"encoding/binary"
	"time"

	"github.com/quorddb/quord/internal/base/ident"
)

const (
	// window is the number of bytes of messages that may be on their way to a node without an answer, and one message
	// more.
	window = 1 << 20
	// minQueue is the default of Hub.MaxQueue.
	minQueue = 16 << 20
	// sentBytes is the memory of a waiting message without its body.
	sentBytes = 96
	// maxArrived is the number of bytes of another node's messages that may wait for their delivery. The other node keeps
	// to its window, unless answers are lost.
	maxArrived = 16 * window
	// answerWithin is how long the answer to subscriptions or to changed keys may take. Then their frame counts as lost.
	answerWithin = 5 * time.Second
)

// peer is another node: connected, or a new member that may connect soon.
type peer struct {
	id        ident.NodeID
	connected bool
	link      uint64 // number of the connection
	detour    detour
	partners  []ident.NodeID // the nodes whose frames this node has relayed to it
	since     time.Duration  // when the node connected or became a member
	late      bool           // no client waits for it
	silent    bool           // it has sent nothing since it became late

	exchange
	greeted  bool // the node has sent a greeting, so it knows delayed messages
	greeting greeting

	// The subscriptions on the other node.
	complete bool   // they are known
	number   uint64 // of the latest change
	interests

	// The subscriptions on this node, as far as the other one knows them.
	confirmed uint64        // number of the latest change that it knows
	announced uint64        // number of the latest change that was sent
	announce  bool          // that change awaits its confirmation
	sentAt    time.Duration // when it was sent
	all       bool          // the node needs all subscriptions, not only the changes
	mark      Mark          // of its latest confirmation

	// Messages to the other node.
	open       fifo[sent] // without an answer
	openBytes  int
	queue      fifo[sent]
	queueBytes int
	missed     bool // one of CacheTopic was lost, and the node needs Hub.substitute

	// Messages from the other node.
	heard   uint64 // number of the latest one on this connection
	arrived int    // bytes that are not delivered yet
	backlog backlog
}

// sent is a message without an answer.
type sent struct {
	body      []byte // shared by all nodes; nil for the notice of a loss
	number    uint64 // 0 while the message waits in a queue
	published time.Duration
	at        time.Duration // when it began to wait for this connection
	pub       *Publication  // nil if no client waits
	changes   bool          // of CacheTopic
	delayed   bool          // it has waited for a connection, and is sent with its age
}

func (m *sent) isLoss() bool { return m.body == nil }

func (m *sent) memory() int { return sentBytes + cap(m.body) }

// interests are the subscriptions on another node.
type interests struct {
	patterns map[string]struct{}
	channels map[uint64]struct{}
}

// forget forgets the subscriptions on another node.
func (h *Hub) forget(p *interests) {
	for t := range p.patterns {
		h.patterns.remove(t)
	}
	*p = interests{}
}

// mayWant is like has for a node of any format.
func (p *interests) mayWant(kind Kind, hash uint64, patterns []string) bool {
	return p.has(hash, patterns) || kind == Shard && p.has(kind.oldHash(hash), nil)
}

// has reports whether the node has announced a hash or one of some patterns.
func (p *interests) has(hash uint64, patterns []string) bool {
	if _, ok := p.channels[hash]; ok {
		return true
	}
	for _, t := range patterns {
		if _, ok := p.patterns[t]; ok {
			return true
		}
	}
	return false
}

// giveUp lets no client wait for a node any longer.
func (h *Hub) giveUp(p *peer) {
	p.late, p.silent = true, true
	for i, m := range p.open.all() {
		h.answered(m.pub, 0)
		p.open.all()[i].pub = nil
	}
	for i, m := range p.queue.all() {
		h.answered(m.pub, 0)
		p.queue.all()[i].pub = nil
	}
	h.giveUpQuestions(p.id)
	h.endWaits()
}

// check notices that a node is late, and that frames were lost. It returns false if nothing awaits an answer.
func (h *Hub) check(p *peer) bool {
	overdue := p.open.len() > 0 && h.now-p.open.front().at >= h.patience() || p.queue.len() > 0 && h.now-p.queue.front().at >= h.patience()
	if overdue && !p.late {
		h.giveUp(p)
	}
	if p.announce && h.now-p.sentAt >= answerWithin {
		p.announce, p.all = false, true
		h.announce(p)
	}
	for p.open.len() > 0 && h.expired(p.open.front()) {
		h.loseFirst(p)
	}
	h.pump(p)
	h.caughtUp(p)
	return !p.complete || p.late || p.announce || p.open.len() > 0
}

// caughtUp lets clients wait again for a node that was late, if it has answered everything.
func (h *Hub) caughtUp(p *peer) {
	if p.late && p.complete && !p.announce && p.confirmed == h.own.number && p.open.len() == 0 {
		p.late = false
	}
}

// announceAll sends the latest changes of this node's subscriptions to all nodes.
func (h *Hub) announceAll() {
	for _, p := range h.peers {
		h.announce(p)
	}
}

// announce sends the changes that a node lacks, unless earlier ones are on their way.
func (h *Hub) announce(p *peer) {
	if !p.connected || p.announce || !p.all && p.confirmed == h.own.number {
		return
	}
	list, ok := h.own.since(p.confirmed)
	if ok && !p.all {
		h.frame(p.id)
		h.out = appendChanges(h.out, p.confirmed, list)
	} else {
		h.frame(p.id)
		h.out = greeting{met: p.met, accepted: p.accepted}.append(h.out)
		h.frame(p.id)
		h.out = h.own.appendWhole(h.out)
	}
	p.announce, p.announced, p.sentAt, p.all = true, h.own.number, h.now, false
}

// Receive handles a frame from another node.
func (h *Hub) Receive(from ident.NodeID, f Frame) {
	if p := h.peer(from); p.direct() {
		h.handle(p, f)
	}
}

func (h *Hub) handle(p *peer, f Frame) {
	p.silent = false
	switch f := f.(type) {
	case *relayed:
		h.handleRelayed(p, f)
	case *greeting:
		if !p.complete {
			p.greeted, p.greeting = true, *f
			p.last = max(p.last, f.accepted) // the node may have had messages of an earlier process
		}
	case *whole:
		if !p.complete || f.number >= p.number {
			h.replace(p, f)
		}
		h.confirm(p, false)
	case *changes:
		if p.complete && f.from == p.number {
			h.apply(p, f)
		}
		h.confirm(p, !p.complete || f.to > p.number)
	case *known:
		h.handleKnown(p, f)
	case *message:
		h.handleMessage(p, f)
	case *received:
		h.handleReceived(p, f)
	case *question:
		h.news.Questions = append(h.news.Questions, Asked{From: p.id, Text: f.text, ticket: f.ticket})
	case *answer:
		h.handleAnswer(p.id, f)
	}
}

// replace sets the subscriptions on a node.
func (h *Hub) replace(p *peer, f *whole) {
	h.changes++
	for t := range f.patterns {
		h.patterns.add(t)
	}
	h.forget(&p.interests)
	p.complete, p.number, p.patterns, p.channels = true, f.number, f.patterns, f.channels
	h.resume(p)
	h.endWaits()
}

// apply changes the subscriptions on a node.
func (h *Hub) apply(p *peer, f *changes) {
	h.changes++
	p.number = f.to
	for _, c := range f.list {
		_, there := p.patterns[c.pattern]
		switch {
		case c.isPattern && c.added && !there:
			p.patterns[c.pattern] = struct{}{}
			h.patterns.add(c.pattern)
		case c.isPattern && !c.added && there:
			delete(p.patterns, c.pattern)
			h.patterns.remove(c.pattern)
		case c.isPattern: // a damaged frame
		case c.added:
			p.channels[c.hash] = struct{}{}
		default:
			delete(p.channels, c.hash)
		}
	}
}

// confirm tells a node up to which change its subscriptions are known here.
func (h *Hub) confirm(p *peer, again bool) {
	h.frame(p.id)
	h.out = appendKnown(h.out, p.number, again)
	if latest := &h.substitute; latest.Number > 0 {
		h.out = binary.AppendUvarint(binary.AppendUvarint(h.out, latest.Origin), latest.Number)
	}
	h.caughtUp(p)
}

// handleKnown handles the confirmation of announcements.
func (h *Hub) handleKnown(p *peer, f *known) {
	if p.backlog == backlogUnknown {
		p.backlog = backlogOver
		h.advance()
	}
	switch {
	case f.again:
		p.announce, p.all = false, true
	case p.announce && f.number == p.announced:
		p.announce, p.confirmed, p.mark = false, f.number, f.mark
		h.endWaits()
	}
	h.announce(p)
	h.caughtUp(p)
}
