package membership

import (
	"cmp"
	"math"
	"slices"
	"time"

	"github.com/quorddb/quord/internal/cluster/links"
	"github.com/quorddb/quord/internal/cluster/wire"
)

// maxReportedLinks bounds the links in a status. It has room for all links of a cluster without distant members.
const maxReportedLinks = allCloseUpTo

// Links returns the table of this node's links.
func (m *Membership) Links() *links.Table { return &m.links }

// OwnLinks returns this node's links to the close members, the longest first.
func (m *Membership) OwnLinks() (list []wire.Link) {
	for _, id := range m.closeOthers() {
		if l := m.links.To(id); l.RoundTrip > 0 {
			list = append(list, wire.Link{Node: id, RoundTrip: l.RoundTrip.Truncate(time.Microsecond), Rate: uint32(min(l.Rate/1000, math.MaxUint32))})
		}
	}
	slices.SortStableFunc(list, func(a, b wire.Link) int { return cmp.Compare(b.RoundTrip, a.RoundTrip) })
	return list[:min(len(list), maxReportedLinks)]
}

// updateLongest finds the longest round trip among the links of this node, and those that the connected members report.
func (m *Membership) updateLongest() {
	var longest time.Duration
	for id, n := range m.nodes.all() {
		if id == m.self {
			continue
		}
		if !contains(m.distance.distant, id) { // these get too few pings
			longest = max(longest, m.links.To(id).RoundTrip)
		}
		if reported := n.Status.Links; len(reported) > 0 {
			longest = max(longest, reported[0].RoundTrip)
		}
	}
	m.setLongest(longest)
}

func (m *Membership) setLongest(roundTrip time.Duration) {
	m.links.SetLongest(roundTrip)
	if m.ring != nil {
		m.ring.SetRoundTrip(m.links.Longest())
	}
}
