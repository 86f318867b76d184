package ring

import (
	"time"

	"github.com/quorddb/quord/internal/base/ident"
)

// choice is a finger selection in progress. Candidates that were never measured have been pinged, and the selection is
// made when all have answered or QueryTimeout has passed. There is one selection at a time, with at most
// Config.Proximity pings.
type choice struct {
	member     ID
	exponent   int
	owner      Token
	successors []Token
	waiting    int // number of unanswered pings; 0: no selection in progress
	sent       time.Duration
	deadline   time.Duration
	probes     []probe
}

// probe is a ping that measures a round trip.
type probe struct {
	seq  uint64 // 0: answered
	node ident.NodeID
}

// chooseFinger selects m's finger among owner and its successors after measuring the round trips to all of them (ToN
// 2003, section V-F). A node that does not answer counts as far away.
func (r *Ring) chooseFinger(m *member, exponent int, owner Token, successors []Token) {
	c := &r.choice
	*c = choice{
		member: m.id, exponent: exponent, owner: owner, successors: successors, probes: c.probes[:0],
		sent: r.now, deadline: r.now + r.cfg.QueryTimeout,
	}
	if r.cfg.Proximity > 1 && len(successors) > 0 {
		limit := r.fingerLimit(m.id, exponent)
		r.probe(m, owner)
		for _, t := range successors[:min(len(successors), r.cfg.Proximity-1)] {
			if !Between(owner.ID, t.ID, limit) {
				break
			}
			r.probe(m, t)
		}
	}
	if c.waiting == 0 {
		r.setFinger(m, exponent, owner, successors)
	}
}

// fingerLimit returns the ideal position of the next finger of the token at id.
func (r *Ring) fingerLimit(id ID, exponent int) ID {
	if exponent+1 < r.cfg.Bits {
		return r.space.AddPower(id, exponent+1)
	}
	return id
}

// probe pings a candidate unless its node was measured, seems to be down, or has been pinged for this selection.
func (r *Ring) probe(m *member, t Token) {
	if r.rttTo(t.Node) != unmeasuredRTT || !r.health.usable(t.Node, r.now) {
		return
	}
	for _, p := range r.choice.probes {
		if p.node == t.Node {
			return
		}
	}
	r.seq++
	r.choice.probes = append(r.choice.probes, probe{r.seq, t.Node})
	r.choice.waiting++
	r.send(t.Node, Message{Kind: Ping, Seq: r.seq, To: t.ID, From: m.id})
}

// probed handles the answer to a probe and reports whether msg was one. Gone measures the round trip as well as Pong.
func (r *Ring) probed(from ident.NodeID, msg *Message) bool {
	c := &r.choice
	if c.waiting == 0 || msg.Kind != Pong && msg.Kind != Gone {
		return false
	}
	for i, p := range c.probes {
		if p.seq == msg.Seq && p.node == from {
			c.probes[i].seq = 0
			r.health.measured(from, r.now-c.sent)
			c.waiting--
			if c.waiting == 0 {
				r.decide()
			}
			return true
		}
	}
	return false
}

// decide completes the selection with the round trips known so far.
func (r *Ring) decide() {
	c := &r.choice
	c.waiting = 0
	if m := r.member(c.member); m != nil && m.phase == Member && len(m.list) > 0 {
		r.setFinger(m, c.exponent, c.owner, c.successors)
	}
	c.successors = nil
}
