package membership

import (
	"slices"
	"time"

	"github.com/quorddb/quord/internal/base/ident"
	"github.com/quorddb/quord/internal/cluster/registry"
	"github.com/quorddb/quord/internal/cluster/wire"
)

// peer is the state of another node, member or not, that outlives its connections.
type peer struct {
	since time.Duration // when the connection began or ended
	seen  time.Duration // when this node, or a member that reports to it, was last connected to the node
	// downSince is when the node was lost, as far as this node knows. It is 0 unless the registry marks the node down.
	downSince  time.Duration
	losses     int  // of the connection; see OnProbation
	stalled    bool // by its last status, the disk of the node hangs
	knowsToken bool // the node has proved that it knows this node's join token; unset for members
	greeted    bool // the node has got a status as a distant member, on this connection
	// revision is that of the registry in its last status, or 0 if this process has got none.
	revision uint64
	// suspectAt is the earliest time at which a suspicion of the node is news.
	suspectAt time.Duration

	process      Process // the connected process, or the last one; Synced as in its latest frame
	accountsSent uint64  // the value of rollbackGuard.version up to which accounts were sent to the node
	unmerged     bool    // the node is in rollbackGuard.unmerged
}

// peer returns the state of a node, and creates it if there is none.
func (m *Membership) peer(id ident.NodeID) *peer {
	p := m.peers[id]
	if p == nil {
		p = &peer{since: m.now}
		m.peers[id] = p
	}
	return p
}

// PeerUp reports that a process of a node has connected. wall is its wall clock in milliseconds since 1970, or 0.
func (m *Membership) PeerUp(id ident.NodeID, process Process, wall int64, inCluster bool) {
	m.mergeReports()
	m.guard.acceptedByPeer = true
	if m.IsMember(id) {
		m.mergeAccount(id, accountOf(process))
		if a := m.guard.accounts[id]; a.regressed(process) {
			m.sendAccount(id, id, a)
		}
	}
	p := m.peer(id)
	p.since, p.process, p.accountsSent, p.stalled, p.greeted = m.now, process, 0, false, false
	m.guard.noteReport(id, p)
	n := Node{Boot: process.Boot, Status: &wire.NodeStatus{Wall: wall}}
	if wall != 0 {
		n.StatusAt = m.now
	}
	m.View = m.withNode(id, &n)
	m.setLongest(max(m.links.Longest(), m.links.To(id).RoundTrip))
	if v := m.bootstrap.voter; v != nil {
		v.Connected(id, inCluster)
	}
	if m.ring != nil {
		m.ring.NodeUp(m.now, id)
		m.drainRing()
	}
	m.StatusSoon()
	m.emit(NodeUp{id})
}

// PeerDown reports that the connection to a node has ended.
func (m *Membership) PeerDown(id ident.NodeID) {
	if !m.Live(id) {
		return
	}
	m.mergeReports()
	m.peer(id).noteLoss(m.now)
	m.peer(id).since = m.now
	m.View = m.withNode(id, nil)
	if v := m.bootstrap.voter; v != nil {
		v.Disconnected(id)
	}
	if m.ring != nil {
		m.ring.NodeDown(m.now, id)
		m.drainRing()
	}
	if !m.IsMember(id) {
		delete(m.peers, id)
	}
	m.StatusSoon() // the status lists the members that this node misses
	m.emit(NodeDown{id})
}

// connected returns the identifiers of all connected nodes in order, members or not.
func (m *Membership) connected() (ids []ident.NodeID) {
	for id := range m.nodes.all() {
		if id != m.self {
			ids = append(ids, id)
		}
	}
	slices.SortFunc(ids, ident.NodeID.Compare)
	return ids
}

// StatusSoon brings the next status message forward, because there is news for the close members.
func (m *Membership) StatusSoon() { m.StatusWithin(0) }

// StatusWithin is like StatusSoon for news that may wait longer.
func (m *Membership) StatusWithin(d time.Duration) {
	m.statusAt = min(m.statusAt, m.now+max(d, statusDelay))
}

// StatusDue reports whether it is time for SendStatus.
func (m *Membership) StatusDue() bool { return m.now >= m.statusAt }

// SendStatus sends this node's status to the close members, and to some distant ones. SendStatus itself adds the parts
// that concern the membership.
func (m *Membership) SendStatus(s *wire.NodeStatus) {
	m.statusAt = m.NextPeriod(statusEvery)
	s.Revision, s.Disconnected, s.Links = m.Registry().Revision(), m.disconnected(), m.OwnLinks()
	old, near := m.nodes.find(m.self).Status, m.closeOthers()
	m.View = m.withNode(m.self, &Node{Boot: m.cfg.Boot, Status: s})
	for _, id := range near {
		m.out.Add(id, false, s)
	}
	m.mergeReports()
	m.gossipAccounts(m.members, near)
	m.sendToDistant(old, *s)
}

// AnnounceStall sends this node's last status again, with the news that its disk hangs. wall is the wall clock in milliseconds.
func (m *Membership) AnnounceStall(wall int64) {
	s := *m.nodes.find(m.self).Status
	s.Wall, s.DiskStalled = wall, true
	for _, id := range m.Others() {
		m.out.Add(id, false, &s)
	}
}

// Stalled reports whether the last news from another node was that its disk hangs.
func (m *Membership) Stalled(id ident.NodeID) bool {
	p := m.peers[id]
	return p != nil && p.stalled
}

// MayLack reports whether a member may lack a revision of the registry, also if it is not connected. A member that has sent this
// process no status is assumed to lack only the revisions from the process's first one on.
func (m *Membership) MayLack(member *registry.Member, revision uint64) bool {
	if member.ID == m.self {
		return false
	}
	if p := m.peers[member.ID]; p != nil && p.revision != 0 {
		return p.revision < revision
	}
	return revision > member.Admitted && revision >= m.gossip.history.First()
}

// handleStatus handles another member's status.
func (m *Membership) handleStatus(from ident.NodeID, s *wire.NodeStatus) {
	n, ok := m.Node(from)
	if !ok {
		return
	}
	n.Status, n.StatusAt = s, m.now
	p := m.peer(from)
	p.stalled, p.revision = s.DiskStalled, s.Revision
	m.View = m.withNode(from, &n)
	if s.Revision > m.Registry().Revision() {
		m.FetchNewer(from)
	}
}

// handleStranger handles the status of a node that the registry does not list. The node may have been removed so long
// ago that the registry has forgotten it. It receives the registry, learns of its removal and stops. Or this node was
// away for so long that no member it knows is left. It then asks the stranger for a newer registry, if it believes it.
func (m *Membership) handleStranger(from ident.NodeID, s *wire.NodeStatus) {
	switch {
	case m.Registry() == nil:
	case s.Revision < m.Registry().Revision():
		m.sendRegistry(from)
	case s.Revision == m.Registry().Revision() || len(m.Others()) > 0:
	case m.believes(from):
		m.FetchNewer(from)
	case m.gossip.distrusted != from:
		m.gossip.distrusted = from
		m.log.Warn("an unknown node has a newer list of the members, which is ignored. If all members that this node knew were replaced, "+
			"start it again with a join token", "node", from)
	}
}
