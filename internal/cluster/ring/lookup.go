package ring

import (
	"slices"
	"time"

	"github.com/quorddb/quord/internal/base/ident"
)

const (
	maxNear  = 32 // maximum number of tokens preceding the target that a lookup remembers, the closest ones
	maxFinal = 32 // maximum number of tokens that may own the target
)

// purpose selects what happens with a lookup's result.
type purpose uint8

const (
	forCaller purpose = iota
	forJoin
	forFinger
	forMerge
)

// lookup is the state of one lookup at the node that drives it, separate from message transport. It records the tokens
// asked and chooses the next one.
//
// Invariant: between two restarts no token gets the same query twice, and every query is counted. The hop limit
// therefore ends every attempt, and the deadline ends the lookup.
type lookup struct {
	ticket  uint64
	purpose purpose
	mode    Mode
	target  ID
	member  ID // the token that needs the result, except forCaller
	finger  int

	started  time.Duration
	deadline time.Duration

	// The outstanding query. seq is 0 during the pause before a restart.
	seq  uint64
	hop  Token
	sent time.Duration
	wake time.Duration // when the query times out, or the pause ends

	near      []Token // tokens that precede the target, the closest last
	final     []Token // tokens that may own the target, the next to ask first
	contacts  []ident.NodeID
	through   ident.NodeID // forMerge: the node at which it began
	postponed []query      // postponed queries to nodes that seem to be down, sent when no others are left
	asked     []query
	refused   bool // a token answered that it does not own the target

	attempts int // number of restarts
	sends    int // messages to other nodes in this attempt
	answered int
	timeouts int
	path     []Hop
}

type query struct {
	token Token
	claim bool
}

// restart clears the record of queries for another attempt.
func (l *lookup) restart() {
	l.near, l.final, l.postponed, l.asked = l.near[:0], l.final[:0], l.postponed[:0], l.asked[:0]
	l.refused, l.sends = false, 0
}

// offerList adds the tokens of a successor list that covers the target.
func (l *lookup) offerList(list []Token) {
	before, behind := around(list, l.target)
	l.offerNear(before)
	l.final = l.final[:0]
	for _, t := range behind {
		if len(l.final) < maxFinal && !l.wasAsked(t, true) {
			l.final = append(l.final, t)
		}
	}
}

// offerNear adds tokens that are said to precede the target.
func (l *lookup) offerNear(run []Token) {
	for _, t := range run {
		if t.ID == l.target || l.wasAsked(t, false) {
			continue
		}
		i := len(l.near)
		for i > 0 && Between(t.ID, l.near[i-1].ID, l.target) {
			i-- // near[i-1] is closer than t
		}
		if i > 0 && l.near[i-1].ID == t.ID {
			continue
		}
		if len(l.near) == maxNear { // drop the farthest token
			if i == 0 {
				continue
			}
			copy(l.near, l.near[1:i])
			l.near[i-1] = t
			continue
		}
		l.near = append(l.near, Token{})
		copy(l.near[i+1:], l.near[i:])
		l.near[i] = t
	}
}

// next returns the next token to ask, and whether to ask it as the owner (claim). After a refusal only other possible
// owners are asked, because the tokens before them have already been asked.
func (l *lookup) next() (t Token, claim, ok bool) {
	for len(l.final) > 0 {
		t = l.final[0]
		l.final = l.final[:copy(l.final, l.final[1:])]
		if !l.wasAsked(t, true) {
			return t, true, true
		}
	}
	for len(l.near) > 0 && !l.refused {
		t, l.near = l.near[len(l.near)-1], l.near[:len(l.near)-1]
		if !l.wasAsked(t, false) {
			return t, false, true
		}
	}
	for len(l.contacts) > 0 {
		t, l.contacts = Token{Node: l.contacts[0]}, l.contacts[1:]
		if !l.wasAsked(t, false) {
			return t, false, true
		}
	}
	return Token{}, false, false
}

// postpone postpones a query. It keeps only one contact. Many contacts may be gone for good, and live ones must not
// wait for each of them; every attempt begins with another contact anyway.
func (l *lookup) postpone(t Token, claim bool) {
	if l.isContact(t) && slices.ContainsFunc(l.postponed, func(q query) bool { return l.isContact(q.token) }) {
		return
	}
	if len(l.postponed) < maxFinal && !slices.Contains(l.postponed, query{t, claim}) {
		l.postponed = append(l.postponed, query{t, claim})
	}
}

// nextPostponed returns a postponed query.
func (l *lookup) nextPostponed() (t Token, claim, ok bool) {
	for len(l.postponed) > 0 {
		q := l.postponed[0]
		l.postponed = l.postponed[:copy(l.postponed, l.postponed[1:])]
		if !l.wasAsked(q.token, q.claim) {
			return q.token, q.claim, true
		}
	}
	return Token{}, false, false
}

func (l *lookup) wasAsked(t Token, claim bool) bool {
	for _, q := range l.asked {
		if q.token == t && q.claim == claim {
			return true
		}
	}
	return false
}

// isContact reports whether t stands for a node to ask, not for a token at a known position.
func (l *lookup) isContact(t Token) bool {
	return (l.purpose == forJoin || l.purpose == forMerge) && t.ID == ID{}
}

// failure returns the error of a lookup that has reached its deadline.
func (l *lookup) failure() error {
	if l.refused {
		return ErrNoOwner
	}
	return ErrDeadline
}

// lookups holds the lookups that this node drives, oldest first.
type lookups struct {
	flight []*lookup
	free   []*lookup // finished lookups for reuse, at most maxFree
	ticket uint64
	joins  int  // number of lookups for joins
	fixing bool // whether a finger lookup is in flight
	fixes  int  // number of fingers to refresh before the next stabilization
	turn   int  // index of the member whose finger was refreshed last
}

const maxFree = 64

// next returns the earliest timeout or deadline of the lookups in flight.
func (ls *lookups) next() time.Duration {
	next := time.Duration(1<<63 - 1)
	for _, l := range ls.flight {
		next = min(next, l.wake, l.deadline)
	}
	return next
}

// waiting returns the lookup whose outstanding query has that number, or nil.
func (ls *lookups) waiting(seq uint64) *lookup {
	for _, l := range ls.flight {
		if l.seq == seq && seq != 0 {
			return l
		}
	}
	return nil
}

// expireQueries times out the queries to a node whose connection is down.
func (ls *lookups) expireQueries(node ident.NodeID, now time.Duration) {
	for _, l := range ls.flight {
		if l.seq != 0 && l.hop.Node == node {
			l.wake = now
		}
	}
}

// add returns a new lookup in flight.
func (ls *lookups) add(why purpose, target ID, mode Mode, now, deadline time.Duration) *lookup {
	l := &lookup{}
	if n := len(ls.free); n > 0 {
		l, ls.free = ls.free[n-1], ls.free[:n-1]
	}
	ls.ticket++
	l.ticket, l.purpose, l.mode, l.target = ls.ticket, why, mode, target
	l.started, l.deadline, l.wake = now, deadline, now
	ls.flight = append(ls.flight, l)
	switch why {
	case forJoin:
		ls.joins++
	case forFinger:
		ls.fixing = true
	}
	return l
}

// remove removes a finished lookup.
func (ls *lookups) remove(l *lookup) {
	for i := range ls.flight {
		if ls.flight[i] == l {
			copy(ls.flight[i:], ls.flight[i+1:])
			ls.flight[len(ls.flight)-1] = nil
			ls.flight = ls.flight[:len(ls.flight)-1]
			break
		}
	}
	switch l.purpose {
	case forJoin:
		ls.joins--
	case forFinger:
		ls.fixing = false
	}
	if len(ls.free) < maxFree {
		*l = lookup{near: l.near[:0], final: l.final[:0], postponed: l.postponed[:0], asked: l.asked[:0]}
		ls.free = append(ls.free, l)
	}
}
