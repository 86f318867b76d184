// Package leading lets the master of the Sentinels lead a cluster's only tablet, which saves its clients a round trip.
//
// The leadership follows the master, and never the reverse: a transfer closes no connection, but a new master does. Only the order of
// the tablet's targets changes, so no replica moves:
//   - A target is fit if it can lead, has neither damage nor a slow disk, is in a leader zone if there are any, and is not far from its majority.
//   - A fit master comes first once all Sentinels have named it for standsFor. A node chooses a master at most once in chooseEvery.
//   - A fit leader comes next. So it stays while the Sentinels disagree, and once it is the master.
//   - The other fit targets come before the unfit ones.
//
// Every node chooses, from the statuses of the members, so that the next leader knows when the last choice was made.
// The package is pure.
package leading

import (
	"slices"
	"time"

	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/base/ident"
	"github.com/quorddb/quord/internal/cluster/failover"
	"github.com/quorddb/quord/internal/cluster/wire"
	"github.com/quorddb/quord/internal/replica/tablet"
	"github.com/quorddb/quord/internal/serving"
	"github.com/quorddb/quord/internal/serving/disks"
	"github.com/quorddb/quord/internal/serving/distance"
)

const (
	standsFor   = 5 * time.Second
	chooseEvery = time.Minute
	// lookEvery is the shortest time between two looks at the statuses.
	lookEvery = 250 * time.Millisecond
)

// Master is a node's choice of the master that is to lead.
type Master struct {
	serving.Passive
	Node *serving.Host

	lookAt   time.Duration
	fit      []ident.NodeID // nil unless the cluster has one tablet and a Sentinel
	master   ident.NodeID   // zero unless the Sentinels agree on a fit one
	since    time.Duration  // when master last changed
	chosen   bool           // master comes first
	chooseAt time.Duration  // the earliest time of the next choice
}

// Next implements serving.Service. A Master does not wake its node, which ticks at least twice a second to check the placement.
func (m *Master) Next() time.Duration { return tablet.Never }

// Tick implements serving.Service.
func (m *Master) Tick() {
	now := m.Node.Now
	if now < m.lookAt {
		return
	}
	m.lookAt = now + lookEvery
	var master ident.NodeID
	if m.fit, master = m.look(); master != m.master {
		m.master, m.since, m.chosen = master, now, false
	}
	if master.IsZero() {
		return
	}
	// A choice ends when the master leads. If it finds itself unfit and hands over, this node must not hand back at once.
	if n, _ := m.Node.Members.Node(master); n.Status.Leads > 0 {
		m.chosen = false
	} else if !m.chosen && now >= max(m.since+standsFor, m.chooseAt) {
		m.chosen, m.chooseAt = true, now+chooseEvery
	}
}

// look returns the present values of the fields fit and master.
func (m *Master) look() (fit []ident.NodeID, master ident.NodeID) {
	members := m.Node.Members
	reg := members.Registry()
	if reg == nil || reg.Slots().Len() > 1 || !reg.Settings().Has(format.LeadingMasters) {
		return nil, master
	}
	var connected []failover.Member
	for _, id := range members.Members() {
		if n, ok := members.Node(id); ok && n.Status.Failover != (wire.Failover{}) {
			connected = append(connected, failover.Member{ID: id, Status: n.Status})
		}
	}
	if len(connected) == 0 || m.Node.Placement() == nil {
		return nil, master
	}
	fit = m.fitAmong(m.Node.Placement().Targets(0))
	if agreed := failover.Agreed(connected); slices.Contains(fit, agreed) {
		master = agreed
	}
	return fit, master
}

// fitAmong returns the targets that are fit to lead.
func (m *Master) fitAmong(targets []ident.NodeID) []ident.NodeID {
	members := m.Node.Members
	reg := members.Registry()
	slow, _ := disks.Slow(members)
	distances := distance.Report{Registry: reg}
	var able []ident.NodeID
	for _, id := range targets {
		n, ok := members.Node(id)
		if !ok {
			continue
		}
		distances.Add(id, n.Status)
		inZone := reg.Settings().LeaderZones == "" || reg.InLeaderZone(id)
		if inZone && members.CanLead(id) && n.Status.Corrupt == 0 && !slices.Contains(slow, id) {
			able = append(able, id)
		}
	}
	return distances.Near(able, targets)
}

// Order returns the targets of a group that this node leads, in the order in which they should lead it.
func (m *Master) Order(g *tablet.Group, targets []ident.NodeID) []ident.NodeID {
	if len(m.fit) == 0 || g.Tablet() == serving.System || m.Node.Slots().Len() > 1 {
		return targets
	}
	for _, id := range slices.Backward(m.fit) {
		targets = withFirst(targets, id)
	}
	if slices.Contains(m.fit, m.Node.Self) {
		targets = withFirst(targets, m.Node.Self)
	}
	if r, ok := g.Descriptor().Find(m.master); m.chosen && ok && r.Role == tablet.Voter && g.UpToDate(r.ID) {
		targets = withFirst(targets, m.master)
	}
	return targets
}

// withFirst returns the same nodes, beginning with first if that is one of them.
func withFirst(nodes []ident.NodeID, first ident.NodeID) []ident.NodeID {
	if i := slices.Index(nodes, first); i > 0 {
		return slices.Concat(nodes[i:i+1], nodes[:i], nodes[i+1:])
	}
	return nodes
}
