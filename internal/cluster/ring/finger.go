package ring

import (
	"time"

	"github.com/quorddb/quord/internal/base/ident"
)

// Fingers are an optimisation: only the length of a lookup's path depends on them (Zave 2017, section III). The finger
// of token n with exponent i is successor(n + 2^i). A token stores only the fingers beyond its successor, by falling
// exponent.

// Finger returns the i-th finger of this node's token at id, 0 <= i < m, and whether it is known.
func (r *Ring) Finger(id ID, i int) (Token, bool) {
	m := r.member(id)
	if m == nil || m.phase != Member || i < 0 || i >= r.cfg.Bits {
		return Token{}, false
	}
	if s := r.successor(m); Within(m.id, r.space.AddPower(m.id, i), s.ID) {
		return s, true
	}
	k := r.cfg.Bits - 1 - i
	if k >= len(m.fingers) || m.fingers[k].IsZero() {
		return Token{}, false
	}
	return m.fingers[k], true
}

// fixNextFinger refreshes the next finger, taking this node's tokens in turn, and reports whether it did (ToN 2003,
// figure 6: fix_fingers). At most one finger lookup is in flight.
func (r *Ring) fixNextFinger() bool {
	if r.lookups.fixes == 0 || r.lookups.fixing || r.choice.waiting > 0 {
		return false
	}
	r.lookups.fixes--
	for range r.members {
		r.lookups.turn = (r.lookups.turn + 1) % len(r.members)
		if m := r.members[r.lookups.turn]; m.phase == Member && len(m.list) > 0 {
			r.fixFinger(m)
			return true
		}
	}
	return false
}

// fixFinger refreshes the next finger of m. It needs no lookup if a successor list of this node covers the finger.
func (r *Ring) fixFinger(m *member) {
	exponent := r.cfg.Bits - 1 - m.nextFix
	if exponent < 0 || Within(m.id, r.space.AddPower(m.id, exponent), m.list[0].ID) {
		if m.nextFix < len(m.fingers) { // smaller exponents all point to the successor
			m.fingers = m.fingers[:m.nextFix]
			r.table.invalidate()
		}
		m.nextFix, exponent = 0, r.cfg.Bits-1
		if Within(m.id, r.space.AddPower(m.id, exponent), m.list[0].ID) {
			return
		}
	}
	m.nextFix++
	ideal := r.space.AddPower(m.id, exponent)
	if run := r.covered(ideal); run != nil {
		r.chooseFinger(m, exponent, run[0], run[1:])
		return
	}
	r.findFinger(m, ideal, exponent)
}

// covered returns the successors of id according to the successor list of one of this node's tokens, or nil.
func (r *Ring) covered(id ID) []Token {
	m := r.precedingMember(id)
	if m == nil {
		return nil
	}
	prev := m.id
	for i, y := range m.list {
		if Within(prev, id, y.ID) {
			return m.list[i:]
		}
		prev = y.ID
	}
	return nil
}

// setFinger sets m's finger with that exponent. With proximity it chooses, among owner and its next s-1 successors, the
// token with the shortest round trip (ToN 2003, section V-F: proximity by successors of the ideal finger). The choice
// stays before the ideal position of the next finger, so that each hop still halves the distance.
func (r *Ring) setFinger(m *member, exponent int, owner Token, successors []Token) {
	if owner.ID == m.id {
		return
	}
	candidates := successors[:min(len(successors), r.cfg.Proximity-1)]
	k := r.cfg.Bits - 1 - exponent
	for len(m.fingers) <= k {
		m.fingers = append(m.fingers, Token{})
	}
	present := m.fingers[k].Node
	best := NearestFinger(r.space, m.id, exponent, owner, candidates, func(node ident.NodeID) time.Duration {
		switch {
		case node != owner.Node && !r.health.usable(node, r.now):
			return unmeasuredRTT
		case node == present:
			return r.rttTo(node) / 2 // prefer the present finger: measurements vary
		}
		return r.rttTo(node)
	})
	if m.fingers[k] != best {
		m.fingers[k] = best
		r.table.invalidate()
	}
}

// NearestFinger chooses the finger with that exponent for the token at id. It returns owner, the owner of the ideal
// position, or the one of the candidates after it with the shortest round trip. Only candidates before the ideal
// position of the next finger count.
func NearestFinger(space Space, id ID, exponent int, owner Token, candidates []Token, rtt func(ident.NodeID) time.Duration) Token {
	limit := id
	if exponent+1 < space.Bits {
		limit = space.AddPower(id, exponent+1)
	}
	best, shortest := owner, rtt(owner.Node)
	for _, t := range candidates {
		if !Between(owner.ID, t.ID, limit) {
			break
		}
		if d := rtt(t.Node); d < shortest {
			best, shortest = t, d
		}
	}
	return best
}

// unmeasuredRTT is the assumed round trip to a node that was never measured.
const unmeasuredRTT = time.Hour

// rttTo returns the measured round trip to a node, or unmeasuredRTT.
func (r *Ring) rttTo(node ident.NodeID) time.Duration {
	if node == r.self {
		return 0
	}
	if c := r.health.nodes[node]; c.rtt != 0 {
		return c.rtt
	}
	return unmeasuredRTT
}

// dropFingers removes the fingers that point to a dead node, until they are refreshed.
func (r *Ring) dropFingers(node ident.NodeID) {
	for _, m := range r.members {
		for k, t := range m.fingers {
			if t.Node == node {
				m.fingers[k] = Token{}
				r.table.invalidate()
			}
		}
	}
}
