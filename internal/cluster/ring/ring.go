package ring

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/quorddb/quord/internal/base/ident"
)

// Ring is one node's part of the ring: its tokens, the routing table that they share, and its lookups in flight. It
// acts only when it is called, and Take returns its effects. It is not safe for concurrent use.
//
// Times are durations on a monotonic clock of the caller's choice; they must not run backwards.
type Ring struct {
	cfg   Config
	space Space
	self  ident.NodeID
	rand  rand.PCG
	seq   uint64
	now   time.Duration
	skew  time.Duration // shifts this node's stabilization groups against those of other nodes

	mayRest   bool          // see rest.go
	roundTrip time.Duration // see SetRoundTrip
	changedAt time.Duration // of the latest change that ends a rest

	members  []*member // by identifier
	contacts []ident.NodeID
	revive   revival
	merge    merging

	table     table
	health    health
	lookups   lookups
	choice    choice
	forwarded forwardLog

	local   []Message // messages between this node's own tokens, delivered before a call returns
	scratch []Token
	out     [2]Effects // the Effects that Take returned last, and the ones being filled
	filling int
}

// Effects are the messages, results and events that a ring has produced.
type Effects struct {
	Messages []Envelope // to send, each to another node; they may be lost, but should keep their order
	Results  []Result   // finished lookups
	Events   []Event    // for the log
}

// New returns the ring state of one node that holds the given tokens and is not in a ring yet. The seed should differ
// between restarts of a node.
func New(cfg Config, self ident.NodeID, tokens []ID, seed uint64) (*Ring, error) {
	if err := cfg.Validate(); err != nil {
		return nil, err
	}
	cfg = cfg.withDefaults()
	r := &Ring{cfg: cfg, space: Space{cfg.Bits}, self: self}
	if self.IsZero() {
		return nil, fmt.Errorf("%w: the node has no identifier", ErrTokens)
	}
	if len(tokens) == 0 || len(tokens) > MaxTokens {
		return nil, fmt.Errorf("%w: %d of them: want 1 to %d", ErrTokens, len(tokens), MaxTokens)
	}
	r.rand.Seed(seed, 0x71756f7264)
	r.seq = r.rand.Uint64() >> 32 << 16 // so that late answers to a previous run match no query of this one
	r.skew = r.random(cfg.StabilizeEvery)
	for _, id := range tokens {
		if !r.space.Contains(id) {
			return nil, fmt.Errorf("%w: %v does not fit %d bits", ErrTokens, id, cfg.Bits)
		}
		r.members = append(r.members, &member{id: id})
	}
	slices.SortFunc(r.members, func(a, b *member) int { return a.id.Compare(b.id) })
	for i, m := range r.members {
		m.index = i
		if i > 0 && r.members[i-1].id == m.id {
			return nil, fmt.Errorf("%w: %v comes twice", ErrTokens, m.id)
		}
	}
	r.table.invalidate()
	return r, nil
}

// Self returns the node that this Ring belongs to.
func (r *Ring) Self() ident.NodeID { return r.self }

// Create starts a new ring from this node's tokens. They are its first principals, so there must be at least r+1 of
// them (Zave 2017, section V: a ring that starts with one token can fall apart). It returns ErrTokens if there are
// fewer, and ErrMember if this node is already in a ring.
func (r *Ring) Create(now time.Duration) error {
	r.now = now
	if n := len(r.members); n < r.cfg.Successors+1 {
		return fmt.Errorf("%w: %d tokens cannot start a ring whose successor lists have %d entries: want %d or more",
			ErrTokens, n, r.cfg.Successors, r.cfg.Successors+1)
	}
	if r.active() {
		return ErrMember
	}
	r.create()
	r.deliverLocal()
	return nil
}

func (r *Ring) create() {
	r.revive = revival{}
	n := len(r.members)
	for i, m := range r.members {
		list := make([]Token, 0, r.cfg.Successors)
		for k := 1; k <= min(r.cfg.Successors, n-1); k++ {
			list = append(list, r.token(r.members[(i+k)%n]))
		}
		*m = member{
			id: m.id, index: i, phase: Member,
			pred: r.token(r.members[(i+n-1)%n]), list: list,
			epoch: r.rand.Uint64(), due: r.nextRound(m),
		}
		m.whole()
		r.emit(Event{Kind: Created, Token: r.token(m)})
	}
	r.table.invalidate()
}

// Join makes all tokens join the ring of the contacts, and retries until they have joined. A second call before the
// first token has joined replaces the contacts. It returns ErrMember if this node is already in a ring.
func (r *Ring) Join(now time.Duration, contacts []ident.NodeID) error {
	r.now = now
	if r.inRing() {
		return ErrMember
	}
	r.setContacts(contacts)
	if !r.active() {
		r.revive = revival{began: now}
		r.Abstain(now) // a new node does not know whether a ring exists
		for _, m := range r.members {
			r.outside(m, Joining)
		}
	}
	return nil
}

// Step handles one message from another node. It keeps the message's slices, which must not be changed afterwards.
func (r *Ring) Step(now time.Duration, from ident.NodeID, msg *Message) {
	r.now = now
	if from == r.self || from.IsZero() {
		return // a node's own messages are delivered internally, never through the network
	}
	r.health.heard(from)
	r.handle(from, msg)
	r.deliverLocal()
}

// Tick performs the work that is due. An early call is harmless.
func (r *Ring) Tick(now time.Duration) {
	r.now = now
	stabilized := 0
	for _, m := range r.members {
		if m.settleAt != 0 && m.settleAt <= now {
			r.settleArc(m)
		}
		if m.op != idle {
			if m.deadline <= now {
				r.unanswered(m)
			}
			continue
		}
		if m.phase == Outsider || m.finding || m.due > now {
			continue // not joining, already looking for its place, or not due
		}
		if m.phase == Joining {
			r.join(m)
			continue
		}
		stabilized++
		r.stabilize(m)
	}
	if stabilized > 0 {
		r.lookups.fixes = (stabilized + tokensPerFix - 1) / tokensPerFix
	}
	if r.choice.waiting > 0 && r.choice.deadline <= now {
		r.decide()
	}
	r.tickLookups()
	r.tickMerge()
	r.deliverLocal()
}

// Next returns the time at which Tick should be called next, on the caller's clock.
func (r *Ring) Next() time.Duration {
	next := time.Duration(1<<63 - 1)
	for _, m := range r.members {
		if m.settleAt != 0 {
			next = min(next, m.settleAt)
		}
		switch {
		case m.op != idle:
			next = min(next, m.deadline)
		case m.phase != Outsider && !m.finding:
			next = min(next, m.due)
		}
	}
	return min(next, r.lookups.next(), r.nextMerge())
}

// Take returns the effects produced since the last call. Their slices are valid until the next call of Take.
func (r *Ring) Take() Effects {
	e := r.out[r.filling]
	r.filling ^= 1
	f := &r.out[r.filling]
	clear(f.Results) // so that the garbage collector can free dropped results
	clear(f.Messages)
	clear(f.Events)
	f.Messages, f.Results, f.Events = f.Messages[:0], f.Results[:0], f.Events[:0]
	return e
}

// handle dispatches a message, from another node or from a token of this one.
func (r *Ring) handle(from ident.NodeID, msg *Message) {
	switch msg.Kind {
	case Query, Ping:
		r.onQuery(from, msg)
	case State, Busy, Gone, Pong:
		r.onAnswer(from, msg)
	case Notify:
		r.onNotify(from, msg)
	case Leave:
		r.onLeave(from, msg)
	case Nudge:
		r.onNudge(from, msg)
	case Find:
		r.onFind(from, msg)
	case Forward:
		r.onForward(from, msg)
	case Route, Found:
		r.onRoute(from, msg)
	}
}

// deliverLocal delivers the messages between this node's own tokens and starts finger lookups that are due. It
// terminates: each message belongs to a protocol step or to a lookup, and both send a bounded number of messages before
// they wait for a Tick.
func (r *Ring) deliverLocal() {
	for i := 0; ; i++ {
		for i >= len(r.local) && r.fixNextFinger() {
		}
		if i >= len(r.local) {
			break
		}
		msg := r.local[i]
		r.handle(r.self, &msg)
	}
	clear(r.local)
	r.local = r.local[:0]
}

// send queues a message for another node, or for a token of this node.
func (r *Ring) send(to ident.NodeID, msg Message) {
	if to == r.self {
		r.local = append(r.local, msg)
		return
	}
	f := &r.out[r.filling]
	f.Messages = append(f.Messages, Envelope{To: to, Msg: msg})
}

func (r *Ring) emit(e Event) {
	f := &r.out[r.filling]
	f.Events = append(f.Events, e)
}

func (r *Ring) token(m *member) Token { return Token{ID: m.id, Node: r.self} }

// member returns this node's token at id, or nil.
func (r *Ring) member(id ID) *member {
	i := r.search(id)
	if i < len(r.members) && r.members[i].id == id {
		return r.members[i]
	}
	return nil
}

// search returns the index of the first of this node's tokens at or after id, or len(r.members).
func (r *Ring) search(id ID) int {
	lo, hi := 0, len(r.members)
	for lo < hi {
		if mid := (lo + hi) / 2; r.members[mid].id.Compare(id) < 0 {
			lo = mid + 1
		} else {
			hi = mid
		}
	}
	return lo
}

// active reports whether any token is in a ring or joining one.
func (r *Ring) active() bool {
	return slices.ContainsFunc(r.members, func(m *member) bool { return m.phase != Outsider })
}

// inRing reports whether any token is a member.
func (r *Ring) inRing() bool {
	return slices.ContainsFunc(r.members, func(m *member) bool { return m.phase == Member })
}

// random returns a duration from 1 to limit.
func (r *Ring) random(limit time.Duration) time.Duration {
	return 1 + time.Duration(r.rand.Uint64()%uint64(max(limit, 1)))
}
