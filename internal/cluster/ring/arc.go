package ring

import "time"

// arc is the part of the ring that a token owns: (floor, token].
//
// Departs from the paper, in which a token owns everything after its predecessor. That is ambiguous: two joining tokens
// may copy the same predecessor from the member that admits them, and after a failure the new predecessor need not be
// the closest live one. So arcs are handed over explicitly. A successor that accepts a new predecessor cedes the part
// up to it and says so in its answers. A leaving token passes its arc to its successor. After a failure, the next token
// takes the gap once all live tokens in it have had time to notify (Config.Settle). As long as that time suffices, no
// two tokens own the same identifier.
type arc struct {
	// confirmed is set once the successor has ceded an arc, even an empty one. Until then the token owns nothing.
	confirmed bool
	floorSet  bool
	floor     ID
	// settleAt is the time at which floor moves to the predecessor; 0 if no move is planned.
	settleAt time.Duration
	ceded    cession // the arc given to the predecessor
}

// cession gives (from, to] to one incarnation (epoch) of a token; from = to is an empty arc.
type cession struct {
	to    Token
	epoch uint64
	from  ID
}

// cededTo reports whether an arc, even an empty one, was ceded to this incarnation of the token, and where it begins.
func (a *arc) cededTo(t Token, epoch uint64) (bool, ID) {
	if !a.confirmed || a.ceded.to != t || a.ceded.epoch != epoch {
		return false, ID{}
	}
	return true, a.ceded.from
}

// owns reports whether the token at end owns id.
func (a *arc) owns(end, id ID) bool { return a.confirmed && a.floorSet && Within(a.floor, id, end) }

// whole gives m everything after its predecessor. It is used for a new ring and for a restored one.
func (m *member) whole() {
	m.arc = arc{confirmed: true, floorSet: !m.pred.IsZero(), floor: m.pred.ID}
}

// cede gives m's predecessor, which is new or has rejoined, the part of m's arc up to it.
func (r *Ring) cede(m *member) {
	m.ceded = cession{to: m.pred, epoch: m.predEpoch, from: m.pred.ID}
	if m.floorSet && Between(m.floor, m.pred.ID, m.id) {
		m.ceded.from, m.floor = m.floor, m.pred.ID
	}
	r.planSettling(m)
}

// planSettling starts the waiting time for tokens between m's predecessor and its floor, or ends it if there is no gap.
func (r *Ring) planSettling(m *member) {
	if m.floorSet && m.floor == m.pred.ID {
		m.settleAt = 0
	} else if m.settleAt == 0 {
		m.settleAt = r.now + r.cfg.Settle
	}
}

// confirm records the arc that the successor has ceded to m.
func (r *Ring) confirm(m *member, state *Message) {
	switch {
	case m.confirmed || state.Pred != r.token(m):
	case state.Ceded:
		m.confirmed = true
		if state.Floor != m.id {
			m.floorSet, m.floor = true, state.Floor
		}
		m.settleAt = 0
		r.cede(m)
	case m.settleAt == 0:
		// The successor itself waits for its arc. If all tokens of the ring wait for each other, the timeout ends it.
		m.settleAt = r.now + r.cfg.Settle
	}
}

// settleArc ends the waiting time: m now owns everything after its predecessor.
func (r *Ring) settleArc(m *member) {
	m.settleAt = 0
	if !m.pred.IsZero() {
		m.confirmed, m.floorSet, m.floor = true, true, m.pred.ID
	}
}

// inherit takes over the arc of a leaving predecessor if it adjoins m's.
func (r *Ring) inherit(m *member, leave *Message) {
	if leave.Ceded && m.confirmed && m.floorSet && m.floor == leave.From {
		m.floor = leave.Floor
	}
}

// arcToLeave returns whether m has an arc to leave to its successor, and where that arc begins. It includes the arcs of
// this node's own tokens directly before m, because they leave too.
func (r *Ring) arcToLeave(m *member) (bool, ID) {
	if !m.confirmed || !m.floorSet {
		return false, ID{}
	}
	floor := m.floor
	for range r.members {
		p := r.member(floor)
		if p == nil || p.phase != Member || !p.confirmed || !p.floorSet || p == m {
			break
		}
		floor = p.floor
	}
	return true, floor
}
