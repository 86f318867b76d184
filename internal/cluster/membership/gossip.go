package membership

import (
	"bytes"
	"errors"
	"maps"
	"time"

	"github.com/quorddb/quord/internal/base/ident"
	"github.com/quorddb/quord/internal/cluster/registry"
	"github.com/quorddb/quord/internal/cluster/wire"
	"github.com/quorddb/quord/internal/storage/kv"
)

// The registry spreads by gossip: each status message contains the sender's revision, and a node with an older one asks
// for the registry. Many nodes announce a new revision at almost the same time, and the registry grows with the
// cluster. So a node asks only one of them at a time, and encodes and decodes each revision only once. The answer holds
// only the changes, unless either node lacks the older revision.

// askAgain is how long a node waits for an answer before it asks another node.
const askAgain = 100 * time.Millisecond

// gossip is the state of the registry's gossip.
type gossip struct {
	askedAt time.Duration // when another node was last asked for a newer registry; 0 if never
	leader  ident.NodeID  // see FollowLeader
	putOff  bool          // FetchNewer has not asked a node with a newer registry
	decoded []byte        // the encoded registry that was last decoded
	// distrusted is the last node with a newer registry that this node does not believe. It is logged once.
	distrusted ident.NodeID
	// encoded caches the encoded form of the registry encodedOf.
	encoded   []byte
	encodedOf *registry.Registry
	history   registry.History
}

// ask asks a node for its registry.
func (m *Membership) ask(id ident.NodeID) {
	var q wire.RegistryRequest
	if m.Registry() != nil {
		q.Have = m.Registry().Revision()
	}
	m.out.Add(id, false, q)
}

// FetchNewer asks a node for its newer registry, unless another node was asked a moment ago.
func (m *Membership) FetchNewer(from ident.NodeID) {
	if m.gossip.askedAt > 0 && m.now < m.gossip.askedAt+askAgain {
		m.gossip.putOff = true
		return
	}
	if leader := m.gossip.leader; leader != m.self && m.Live(leader) {
		from = leader
	}
	m.gossip.askedAt = m.now
	m.ask(from)
}

// FollowLeader makes FetchNewer ask the leader of this node's replica of the system group, because such a replica believes no other
// node. Zero means that there is no such leader.
func (m *Membership) FollowLeader(leader ident.NodeID) { m.gossip.leader = leader }

// fetchPutOff asks the member with the newest registry, if FetchNewer has put a node off and the pause is over. Otherwise a change that
// closely follows another one would wait for the next heartbeat.
func (m *Membership) fetchPutOff() {
	if !m.gossip.putOff || m.now < m.gossip.askedAt+askAgain {
		return
	}
	m.gossip.putOff = false
	from, newest := m.self, m.Registry().Revision()
	for _, id := range m.Others() {
		if n, ok := m.Node(id); ok && n.Status.Revision > newest {
			from, newest = id, n.Status.Revision
		}
	}
	if from != m.self {
		m.FetchNewer(from)
	}
}

// FetchAdmission asks the system group's leader for the registry, because a node that is not listed has sent a request.
// That node may have been admitted a moment ago, and its clients would wait until a heartbeat or a status tells of it.
func (m *Membership) FetchAdmission(leader ident.NodeID) {
	if leader != m.self && m.Live(leader) {
		m.FetchNewer(leader)
	}
}

// FetchChanged fetches the registry after the system group has changed it to a revision, on this node's request. It asks the
// group's leader, which has the change for certain. If the leader is unreachable, it asks all connected members.
func (m *Membership) FetchChanged(leader ident.NodeID, revision uint64) {
	m.changes.revision = max(m.changes.revision, revision)
	switch {
	case leader == m.self: // the leader already has the change
	case m.Live(leader):
		m.ask(leader)
	default:
		for _, id := range m.Others() {
			m.ask(id)
		}
	}
}

// answerRequest sends a node the changes since the revision that it has, or else the whole registry.
func (m *Membership) answerRequest(to ident.NodeID, have uint64) {
	if b, ok := m.gossip.history.Changes(have, m.encodedRegistry()); ok {
		m.out.Add(to, false, &wire.RegistryChanges{Encoded: b})
		return
	}
	m.sendRegistry(to)
}

// handleChanges handles changes of the registry that another node sent. If they do not fit, it asks for the whole.
func (m *Membership) handleChanges(from ident.NodeID, b []byte) {
	reg, encoded, err := m.Registry().With(b)
	switch {
	case err != nil || reg.Cluster() != m.Cluster():
		m.log.Debug("asking for the whole registry", "node", from, "error", err)
		m.out.Add(from, false, wire.RegistryRequest{})
	case encoded != nil:
		m.gossip.encoded, m.gossip.encodedOf = encoded, reg
		m.Adopt(reg)
	}
}

// setRegistry replaces the registry. In a large cluster, close members hear of it soon, and pass it on. All members hear of new
// settings, because operators wait for their confirmations.
func (m *Membership) setRegistry(reg *registry.Registry) {
	m.View = m.with(reg)
	m.updateDistant()
	switch settings := m.gossip.history.Add(reg); {
	case m.Large() && settings:
		m.StatusToAllSoon()
	case m.Large():
		m.StatusSoon()
	}
}

// Rearranged returns the latest revision of the registry that may concern the tablets or their placement.
func (m *Membership) Rearranged() uint64 { return m.gossip.history.Rearranged() }

// sendRegistry sends this node's registry to another node.
func (m *Membership) sendRegistry(to ident.NodeID) {
	m.out.Add(to, false, &wire.Registry{Encoded: m.encodedRegistry()})
}

// encodedRegistry returns the encoded registry, which callers must not modify.
func (m *Membership) encodedRegistry() []byte {
	if g := &m.gossip; g.encodedOf != m.Registry() {
		g.encoded, g.encodedOf = m.Registry().Encode(), m.Registry()
	}
	return m.gossip.encoded
}

// handleRegistry handles a registry that another node sent.
func (m *Membership) handleRegistry(b []byte) {
	if m.bootstrap.creates() || bytes.Equal(m.gossip.decoded, b) {
		return
	}
	reg, err := registry.Decode(b)
	if errors.Is(err, registry.ErrFormat) {
		m.fail(err)
		return
	}
	if err != nil {
		m.log.Warn("another node sent a damaged registry", "error", err)
		return
	}
	m.gossip.decoded = bytes.Clone(b)
	if m.Registry() == nil {
		m.findRegistry(reg)
		return
	}
	if reg.Cluster() != m.Registry().Cluster() {
		m.log.Warn("another node sent the registry of another cluster", "cluster", reg.Cluster())
		return
	}
	m.Adopt(reg)
}

// findRegistry handles the first registry that a node in no cluster receives.
//
// If the node's own registry was damaged, the node goes on as if it had just started with the one received. That
// registry must list this node: a node is a member of only one cluster, so it is the right cluster's. It may be
// outdated, as a stored one may be. The accounts that reveal a rolled-back data directory are not part of the registry;
// the sender checked them when the nodes connected.
func (m *Membership) findRegistry(reg *registry.Registry) {
	_, listed := reg.Member(m.self)
	_, removed := reg.Removed(m.self)
	switch {
	case reg.Cluster().IsZero():
		return
	case m.registryLost && !listed && !removed:
		m.log.Warn("another node sent a registry that does not name this node: it is that of another cluster, or an old one", "cluster", reg.Cluster())
		return
	case m.wasRemoved(reg):
		m.fail(removedFrom(reg.Cluster()))
		return
	}
	m.bootstrap.voter = nil
	m.Adopt(reg)
	m.registryLost = false
	m.enter(true)
	s := reg.Settings()
	m.log.Info("found the cluster", "cluster", reg.Cluster(), "members", len(reg.Members()),
		"replicas", s.Replicas, "tablets", s.Tablets, "replace_after", s.ReplaceAfter.String())
}

// Adopt replaces the known registry if the given one is newer.
func (m *Membership) Adopt(reg *registry.Registry) {
	old := m.Registry()
	if reg.Cluster().IsZero() || old != nil && reg.Revision() <= old.Revision() {
		return
	}
	distant := m.distance.distant
	m.setRegistry(reg)
	if old != nil {
		m.notifyRemovedNodes(old, distant)
	}
	if old != nil && m.isUrgent(old, reg) {
		m.StatusSoon()
	}
	m.save(registry.Stored(registry.CopyKey, m.encodedRegistry()))
	m.startGracePeriods()
	for id := range m.peers {
		if !m.IsMember(id) && !m.Live(id) {
			delete(m.peers, id)
		}
	}
	if self, ok := reg.Member(m.self); ok {
		m.recordAdmitted()
		m.handleState(self.State)
	} else if m.wasRemoved(reg) {
		m.stopRemoved(m.state.Leaving)
	}
}

// isUrgent reports whether this node tells of a new registry before its next heartbeat. All nodes confirm a change of users, parameters,
// settings or join tokens, because a client waits for that. The leader of the system group tells of new tablets, which nodes without their
// replicas would not know.
func (m *Membership) isUrgent(old, reg *registry.Registry) bool {
	return reg.Users().Revision != old.Users().Revision || !maps.Equal(reg.Parameters(), old.Parameters()) ||
		reg.Settings() != old.Settings() || len(reg.JoinTokens()) != len(old.JoinTokens()) ||
		m.leadsRegistry && reg.Slots().Len() != old.Slots().Len()
}

// notifyRemovedNodes sends the registry to removed nodes that are still connected, so that they learn of their removal.
// Afterwards no member connects to them. Those that were distant hear it from other members.
func (m *Membership) notifyRemovedNodes(old *registry.Registry, distant []ident.NodeID) {
	for _, member := range old.Members() {
		if m.IsMember(member.ID) {
			continue
		}
		if member.ID != m.self && m.Live(member.ID) && !contains(distant, member.ID) {
			m.sendRegistry(member.ID)
		}
		m.forgetAccount(member.ID)
	}
}

// CheckStored checks the stored registry, and rewrites it if it is damaged. On nodes outside the system group it is the
// only stored copy, which the next start needs. CheckStored reports whether it was damaged.
func (m *Membership) CheckStored() (damaged bool, err error) {
	b, err := m.store.Get(registry.CopyKey)
	if err == nil {
		_, err = kv.Unseal(registry.CopyKey, b)
	}
	switch {
	case errors.Is(err, kv.ErrCorrupt):
		m.log.Warn("the stored registry is damaged: rewriting it from memory", "error", err)
		m.save(registry.Stored(registry.CopyKey, m.encodedRegistry()))
		return true, nil
	case errors.Is(err, kv.ErrNotFound):
		return false, nil
	}
	return false, err
}
