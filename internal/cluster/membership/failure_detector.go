package membership

import (
	"time"

	"github.com/quorddb/quord/internal/base/ident"
	"github.com/quorddb/quord/internal/cluster/registry"
)

// A member counts as silent only if no connected member sees it. So one broken link makes no member silent, not even a
// link to the leader of the system group. Every status message lists the members to which its sender has no connection.
// In a large cluster only the close members are witnesses, because the status of the others is too old.

const (
	// maxStatusAge is the age up to which a status message counts as evidence.
	maxStatusAge = 3 * statusEvery
	// markDownAfter is how long no connected member may have seen a node before the leader of the system group marks it
	// down. The grace period before its replicas are copied elsewhere starts when it was last seen.
	markDownAfter = 2 * time.Second
	// seenWithin is how recently a member must have been seen to count as up.
	seenWithin = 3 * detectEvery
)

// detectFailures updates which members were seen. The node that leads the system group marks lost members down and
// returned ones up.
func (m *Membership) detectFailures(leadsRegistry bool) {
	m.updateSeen()
	if !leadsRegistry {
		return
	}
	for _, member := range m.Registry().Members() {
		p := m.peer(member.ID)
		if member.ID == m.self || m.changes.marking[member.ID] {
			continue
		}
		switch {
		case member.State == registry.Down && p.seen == m.now && m.now-p.since > statusDelay:
			m.mark(&member, registry.Up)
		case member.State != registry.Down && m.now-max(p.seen, p.since, m.started) > markDownAfter:
			m.mark(&member, registry.Down)
		}
	}
}

// mark has the registry record another member as up or down.
func (m *Membership) mark(member *registry.Member, state registry.State) {
	id := member.ID
	m.changes.marking[id] = true
	m.propose(setState(id, member.Boot, state), func(err error) {
		delete(m.changes.marking, id)
		if err == nil {
			m.log.Info("a member is "+state.String(), "node", id)
		}
	})
}

// disconnected returns the members to which this node has no connection.
func (m *Membership) disconnected() (ids []ident.NodeID) {
	for _, id := range m.members {
		if !m.Live(id) {
			ids = append(ids, id)
		}
	}
	return ids
}

// hasFreshStatus reports whether a node's latest status is recent and covers all members that this node knows.
func (m *Membership) hasFreshStatus(n *Node) bool {
	return n.StatusAt != 0 && m.now-n.StatusAt <= maxStatusAge && n.Status.Revision >= max(m.Registry().Ring(), 1)
}

// updateSeen updates when each member was last seen, by this node or by another one.
func (m *Membership) updateSeen() {
	var missing []ident.NodeID
	for _, id := range m.members {
		if m.Live(id) {
			m.peer(id).seen = m.now
		} else {
			missing = append(missing, id)
		}
	}
	if len(missing) == 0 {
		return
	}
	witnesses, missed := 0, map[ident.NodeID]int{}
	for _, id := range m.closeOthers() {
		if n := m.nodes.find(id); m.hasFreshStatus(n) {
			witnesses++
			for _, other := range n.Status.Disconnected {
				missed[other]++
			}
		}
	}
	for _, id := range missing {
		if missed[id] < witnesses {
			m.peer(id).seen = m.now
		}
	}
}

// startGracePeriods starts the grace period of members that the registry marks down. It counts from when they were last
// seen, within limits, since this node may have been partitioned itself. After a restart the period starts anew,
// because the time is not persisted.
func (m *Membership) startGracePeriods() {
	for _, member := range m.Registry().Members() {
		p := m.peer(member.ID)
		switch {
		case member.State != registry.Down:
			p.downSince = 0
		case p.downSince == 0:
			p.downSince = max(m.now, 1)
			if p.seen > 0 {
				p.downSince = max(p.seen, m.now-markDownAfter-maxStatusAge)
			}
		}
	}
}

// CanHold reports whether a member counts for placement, that is, whether data belongs on it.
func (m *Membership) CanHold(member *registry.Member) bool {
	switch member.State {
	case registry.Joining, registry.Up:
		return true
	case registry.Down:
		p := m.peers[member.ID]
		return p == nil || p.downSince == 0 || m.now-p.downSince < m.Registry().Settings().ReplaceAfter
	default:
		return false
	}
}

// IsUp reports whether this node or another one has seen a member recently.
func (m *Membership) IsUp(member *registry.Member) bool {
	if member.ID == m.self || member.State == registry.Down {
		return member.ID == m.self
	}
	p := m.peers[member.ID]
	return m.Live(member.ID) || p != nil && p.seen > 0 && m.now-p.seen <= seenWithin
}
