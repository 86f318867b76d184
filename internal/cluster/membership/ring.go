package membership

import (
	"fmt"
	"slices"
	"time"

	"github.com/quorddb/quord/internal/base/ident"
	"github.com/quorddb/quord/internal/cluster/registry"
	"github.com/quorddb/quord/internal/cluster/ring"
	"github.com/quorddb/quord/internal/cluster/wire"
)

// Lookup looks up a point of the ring. LookupEnded brings the result, with the returned ticket. ok is false if the node
// has no tokens yet.
func (m *Membership) Lookup(point ring.ID, mode ring.Mode, timeout time.Duration) (ticket uint64, ok bool) {
	if m.ring == nil {
		return 0, false
	}
	ticket = m.ring.Lookup(m.now, point, mode, timeout)
	m.drainRing()
	return ticket, true
}

// RingState returns the state of this node's tokens. ok is false if the node has no tokens yet.
func (m *Membership) RingState() (s ring.Snapshot, ok bool) {
	if m.ring == nil {
		return s, false
	}
	return m.ring.State(), true
}

// RestoreRing gives this node's tokens a state, so that the simulator can begin with a large ring.
func (m *Membership) RestoreRing(s ring.Snapshot) (err error) {
	self, _ := m.Registry().Member(m.self)
	if m.ring, err = ring.New(m.cfg.Ring, m.self, positions(&self), m.cfg.Seed); err != nil {
		return err
	}
	m.ring.AllowRest(m.Large())
	return m.ring.Restore(m.now, s)
}

// drainRing carries out the effects of the ring.
func (m *Membership) drainRing() {
	for {
		e := m.ring.Take()
		if len(e.Messages) == 0 && len(e.Results) == 0 && len(e.Events) == 0 {
			return
		}
		for i := range e.Messages {
			if to := e.Messages[i].To; m.Live(to) {
				m.out.Add(to, false, wire.Ring{Message: &e.Messages[i].Msg})
			}
		}
		for i := range e.Events {
			if text := "ring: " + e.Events[i].String(); e.Events[i].Alarm() {
				m.log.Warn(text)
			} else {
				m.log.Debug(text)
			}
		}
		for i := range e.Results {
			m.emit(LookupEnded{e.Results[i]})
		}
	}
}

// enterRing gives the tokens of this node a state on the ring. They join the existing ring, or recreate it with the other
// members. goesOn is true if a ring probably exists: this node was in one a moment ago, or it received the registry from
// another node. Such a registry may be old, so it does not prove that this node is the only member.
func (m *Membership) enterRing(self *registry.Member, goesOn bool) {
	cfg := m.cfg.Ring
	cfg.DistinctNodes = max(cfg.DistinctNodes, m.Registry().Settings().Replicas) // a successor list shows all replicas
	r, err := ring.New(cfg, m.self, positions(self), m.cfg.Seed+uint64(m.now))
	if err != nil {
		m.fail(fmt.Errorf("join the ring: %w", err))
		return
	}
	m.ring = r
	r.AllowRest(m.Large())
	r.SetRoundTrip(m.links.Longest())
	if goesOn {
		r.Abstain(m.now)
	}
	if goesOn || len(m.Registry().Members()) > 1 {
		m.revive()
		return
	}
	if err := r.Create(m.now); err != nil {
		m.fail(fmt.Errorf("make the ring: %w", err))
	}
	m.drainRing()
}

// positions returns the tokens that the registry gives to a member.
func positions(member *registry.Member) (ids []ring.ID) {
	for _, t := range member.RingTokens() {
		ids = append(ids, t.ID)
	}
	return ids
}

// tickRevive passes membership changes to the ring while the members vote on recreating it. The vote must not wait for
// a node that has left.
func (m *Membership) tickRevive() {
	if m.ring != nil && m.revived != m.Registry().Revision() && m.ring.Reviving() {
		m.revive()
	}
}

// revive lets this node's tokens join the ring, or recreates the ring with the other members. The vote does not wait for
// members that are marked down. They are still asked for a ring, because they may be back or may have been marked down
// wrongly.
func (m *Membership) revive() {
	m.revived = m.Registry().Revision()
	var members, doubtful []ident.NodeID
	for _, member := range m.Registry().Members() {
		if member.State == registry.Down && member.ID != m.self {
			doubtful = append(doubtful, member.ID)
		} else {
			members = append(members, member.ID)
		}
		if !m.Live(member.ID) {
			m.ring.NodeDown(m.now, member.ID) // so that it contacts the others first; it hears of later changes
		}
	}
	if err := m.ring.Revive(m.now, members, doubtful); err != nil {
		m.fail(fmt.Errorf("join the ring: %w", err))
	}
	m.drainRing()
}

// tickTokens moves this node to its new place on the ring if the registry has given it other tokens. It also passes the
// connected members to the ring: a network partition can split the ring into two, which merge after the partition heals
// if their nodes look for each other.
func (m *Membership) tickTokens() {
	if m.ring == nil {
		return
	}
	m.ring.SetMergeContacts(m.now, m.Others())
	self, ok := m.Registry().Member(m.self)
	want := positions(&self)
	slices.SortFunc(want, ring.ID.Compare)
	if !ok || slices.EqualFunc(want, m.ring.State().Tokens, func(id ring.ID, t ring.TokenState) bool { return id == t.ID }) {
		return
	}
	// With another weight, the node keeps some tokens and most replicas, so it stays ready for its clients.
	reweighted := slices.ContainsFunc(m.ring.State().Tokens, func(t ring.TokenState) bool { return slices.Contains(want, t.ID) })
	if reweighted {
		m.log.Info("this node has a new weight", "weight", self.Weight, "tokens", len(self.Tokens))
	} else {
		m.log.Info("taking the place of a dead node on the ring", "tokens", len(self.Tokens))
	}
	goesOn := slices.ContainsFunc(m.ring.Known(), m.Live)
	m.ring.Leave(m.now)
	m.drainRing()
	m.enterRing(&self, goesOn)
	if m.phase == phaseUp && !reweighted {
		m.phase = phaseRing
	}
}
