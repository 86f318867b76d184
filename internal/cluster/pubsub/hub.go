package pubsub

import (
	"math"
	"slices"
	"time"

	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/base/ident"
	"github.com/quorddb/quord/internal/cluster/links"
)

// Patience is how long a client waits for another node at most, apart from the distance.
const Patience = time.Second

// Hub is one node's part of the publishing between nodes. The caller passes events to it: the time (At, Tick),
// connections, decoded frames, subscriptions and messages. After each event it carries out the effects: Send and News.
type Hub struct {
	// Links makes the hub wait longer for far nodes. It may be nil.
	Links *links.Table
	// MaxQueue is the number of bytes that may wait for a node while no client waits for it, and for all absent members together.
	// New sets a default, which the caller may raise before the first event.
	MaxQueue int
	// Wall converts a time of At into the time since 1970. If it is nil, all nodes must have the same monotonic clock.
	Wall func(time.Duration) time.Duration

	self     ident.NodeID
	now      time.Duration
	own      announced
	patterns patterns
	members  map[ident.NodeID]bool
	peers    []*peer // the other nodes that are connected, or may connect soon, ordered by their identifiers
	absent   []*absence
	links    uint64 // number of connections so far
	changes  uint64 // see Subscriptions
	waits    []*Wait
	stopped  bool
	merge    merge
	outage   outage
	// tickedAt is the time of the latest Tick, and tickingSince that of the latest one after an interruption.
	tickedAt, tickingSince time.Duration
	// substitute takes the place of all messages of CacheTopic so far, for a node that has missed one.
	substitute ChangedKeys

	questions map[uint64]*Question
	ticket    uint64 // of the latest question

	out    []byte // frames to send
	frames []outgoing
	news   News
	count  Metrics
}

type outgoing struct {
	to    ident.NodeID
	start int // in Hub.out
}

// News lists the caller's tasks after an event, besides sending frames.
type News struct {
	// Messages are to be given to the subscribers on this node, in order for each sender, and then to Delivered.
	Messages []Arrival
	// Questions are to be answered with Answer.
	Questions []Asked
	// Ended are to be notified.
	Ended []Waiter
	// Detoured is set if a detour has begun or ended. As with a direct connection, messages may have been lost.
	Detoured bool
}

// Waiter is notified of the end of a Wait, a Publication or a Question, once.
type Waiter interface{ Ended() }

// Metrics are counters of a Hub, and sizes with their bounds.
type Metrics struct {
	Channels, MaxChannels         int // announced by this node
	PatternBytes, MaxPatternBytes int
	Nodes, Late                   int // connected nodes, and those among them that are late
	Queued, MaxQueued             int // bytes that wait for the node with the longest queue, or for all absent members
	Sent, Received                uint64
	// Lost counts messages that did not reach a node, as far as this one knows.
	Lost uint64
}

// New returns the Hub of a node without connections and subscriptions.
func New(self ident.NodeID) *Hub {
	return &Hub{MaxQueue: minQueue, self: self, own: newAnnounced(), patterns: newPatterns(), questions: map[uint64]*Question{}}
}

// patience has a round trip for the frames that are under way, one for the next ones, and one for a lost packet.
func (h *Hub) patience() time.Duration { return h.Links.Wait(Patience, 3) }

// At sets the time of the events that follow, on a monotonic clock.
func (h *Hub) At(now time.Duration) { h.now = now }

func (h *Hub) wall(at time.Duration) time.Duration {
	if h.Wall == nil {
		return at
	}
	return h.Wall(at)
}

// Send calls send with each frame that is to be sent, in order. send must not keep the frame.
func (h *Hub) Send(send func(to ident.NodeID, frame []byte)) {
	for i, f := range h.frames {
		end := len(h.out)
		if i+1 < len(h.frames) {
			end = h.frames[i+1].start
		}
		send(f.to, h.out[f.start:end])
	}
	h.frames, h.out = h.frames[:0], h.out[:0]
	if cap(h.out) > window {
		h.out = nil
	}
}

// frame begins a frame for a node. The caller appends it to Hub.out.
func (h *Hub) frame(to ident.NodeID) {
	if p := h.peer(to); p != nil && !p.direct() {
		h.sendRelayed(p.detour.relay, relayed{step: stepCarry, other: to, number: p.detour.number})
		return
	}
	h.frames = append(h.frames, outgoing{to, len(h.out)})
}

// News returns the news since the last call.
func (h *Hub) News() News {
	n := h.news
	h.news = News{}
	return n
}

func (h *Hub) notify(w Waiter) { h.news.Ended = append(h.news.Ended, w) }

// Metrics returns the metrics of the Hub.
func (h *Hub) Metrics() Metrics {
	m := h.count
	m.Channels, m.MaxChannels, m.PatternBytes, m.MaxPatternBytes, m.MaxQueued = len(h.own.channels.list), maxChannels, h.own.bytes, maxPatternBytes, h.MaxQueue
	m.Queued = h.unsentBytes()
	for _, p := range h.peers {
		if p.connected {
			m.Nodes++
		}
		if p.late {
			m.Late++
		}
		m.Queued = max(m.Queued, p.queueBytes)
	}
	return m
}

// find returns the index of a node in peers, or where it belongs.
func (h *Hub) find(id ident.NodeID) (int, bool) {
	return slices.BinarySearchFunc(h.peers, id, func(p *peer, id ident.NodeID) int { return p.id.Compare(id) })
}

// peer returns a connected node, or nil.
func (h *Hub) peer(id ident.NodeID) *peer {
	if i, ok := h.find(id); ok && h.peers[i].connected {
		return h.peers[i]
	}
	return nil
}

// add adds a node, in place of an earlier connection.
func (h *Hub) add(p *peer) {
	i, ok := h.find(p.id)
	if ok {
		h.drop(h.peers[i])
		i, _ = h.find(p.id) // its detours have gone, too
	}
	h.peers = slices.Insert(h.peers, i, p)
}

// drop forgets a node.
func (h *Hub) drop(p *peer) {
	h.changes++
	i, _ := h.find(p.id)
	h.peers = slices.Delete(h.peers, i, i+1)
	h.news.Detoured = h.news.Detoured || p.detour != detour{}
	h.beginAbsence(p)
	h.giveUp(p)
	h.closeDetours(p)
}

// Members sets the members of the cluster. Clients wait for a new member that has not connected yet, because it may be
// about to do so.
func (h *Hub) Members(ids []ident.NodeID) {
	before := h.members
	h.members = make(map[ident.NodeID]bool, len(ids))
	for _, id := range ids {
		h.members[id] = true
		if _, there := h.find(id); !there && id != h.self && !before[id] && !h.stopped {
			h.add(&peer{id: id, since: h.now})
		}
	}
	for _, p := range slices.Clone(h.peers) {
		if p.detour != (detour{}) && !h.members[p.id] { // no relay would pass its end on
			h.drop(p)
		}
	}
}

// Connected begins to exchange subscriptions and messages with a node.
func (h *Hub) Connected(id ident.NodeID) {
	if id == h.self || h.stopped {
		return
	}
	h.connect(id, detour{})
}

func (h *Hub) connect(id ident.NodeID, way detour) *peer {
	h.links++
	p := &peer{id: id, connected: true, link: h.links, detour: way, since: h.now, all: true}
	h.news.Detoured = h.news.Detoured || !p.direct()
	h.add(p)
	if a := h.absence(id); a != nil {
		p.exchange = a.exchange
	}
	h.announce(p)
	return p
}

// Disconnected ends the direct exchange with a node.
func (h *Hub) Disconnected(id ident.NodeID) {
	if p := h.peer(id); p.direct() {
		h.drop(p)
		h.seekDetour(h.absence(id))
	}
}

// Stop ends all connections, and so all waits.
func (h *Hub) Stop() {
	h.stopped = true
	for len(h.peers) > 0 {
		h.drop(h.peers[0])
	}
}

// Tick does the work that is due. It has to be called a few times within Patience until it returns false, and again
// after the next event.
func (h *Hub) Tick() (again bool) {
	if h.now-h.tickedAt > Patience {
		h.tickingSince = h.now
	}
	h.tickedAt = h.now
	for len(h.waits) > 0 && h.now-h.waits[0].at >= h.patience() { // the first one has waited longest
		number := h.waits[0].number
		for _, p := range slices.Clone(h.peers) {
			if !p.late && (!p.complete || p.confirmed < number) {
				h.giveUp(p)
			}
		}
	}
	for _, p := range slices.Clone(h.peers) {
		if !p.connected && h.now-p.since >= h.patience() {
			h.drop(p)
			continue
		}
		again = h.check(p) || again
	}
	h.advance()
	again = h.tickAbsent() || len(h.merge.senders) > 0 || again
	return h.tickQuestions() || again
}

// Format tells the hub the format of the cluster. Until then, it expects nodes of format 7.
func (h *Hub) Format(f format.Number) {
	if h.own.newFormat = f.Has(format.ShardHashes); h.own.newFormat && len(h.own.old) > 0 {
		h.changes++
		h.own.dropOld()
		h.announceAll()
	}
}

// Subscribe announces subscriptions of this node's clients to the other nodes. It returns the number for Await, or an
// error if there are too many; then it has announced none of them.
func (h *Hub) Subscribe(topics []Topic) (number uint64, err error) {
	h.changes++
	for i, t := range topics {
		if err := h.own.full(t); err != nil {
			h.Unsubscribe(topics[:i])
			return 0, err
		}
		before := len(h.own.patterns.list)
		number = max(number, h.own.add(t))
		if len(h.own.patterns.list) > before {
			h.patterns.add(t.Name)
		}
	}
	h.announceAll()
	return number, nil
}

// Unsubscribe ends subscriptions that were announced.
func (h *Hub) Unsubscribe(topics []Topic) {
	h.changes++
	for _, t := range topics {
		before := len(h.own.patterns.list)
		h.own.remove(t)
		if len(h.own.patterns.list) < before {
			h.patterns.remove(t.Name)
		}
	}
	h.announceAll()
}

// Subscriptions returns a number that changes whenever a subscription to a channel begins or ends on this node or on a connected
// one.
func (h *Hub) Subscriptions() uint64 { return h.changes }

// Subscribed reports whether clients of a connected node, or of this one, have subscribed to a channel, as far as this node knows.
func (h *Hub) Subscribed(t Topic) bool {
	hash := t.hash()
	if _, own := h.own.channels.entries[hash]; own {
		return true
	}
	for _, p := range h.peers {
		if p.mayWant(t.Kind, hash, nil) {
			return true
		}
	}
	return false
}

// Wait is a client that waits for the other nodes.
type Wait struct {
	Owner  Waiter
	number uint64
	at     time.Duration
}

// Settled reports whether this node knows the subscriptions on all others, and they know those with a number, which
// Subscribe has returned. A client that publishes needs the number 0. Nodes that are late do not count.
func (h *Hub) Settled(number uint64) bool {
	latest, all := h.latestSettled()
	return all && number <= latest
}

// latestSettled returns the highest number for which Settled is true. all is false if there is none.
func (h *Hub) latestSettled() (number uint64, all bool) {
	number = math.MaxUint64
	for _, p := range h.peers {
		if !p.late {
			if !p.complete {
				return 0, false
			}
			number = min(number, p.confirmed)
		}
	}
	return number, true
}

// Await notifies the owner of w when Settled is true for a number, after Patience at the latest.
func (h *Hub) Await(w *Wait, number uint64) {
	if h.Settled(number) {
		h.notify(w.Owner)
		return
	}
	w.number, w.at = number, h.now
	h.waits = append(h.waits, w)
}

// endWaits notifies the owners of the waits that are over.
func (h *Hub) endWaits() {
	if len(h.waits) == 0 {
		return
	}
	if latest, all := h.latestSettled(); all {
		h.waits = slices.DeleteFunc(h.waits, func(w *Wait) bool {
			over := w.number <= latest
			if over {
				h.notify(w.Owner)
			}
			return over
		})
	}
}
