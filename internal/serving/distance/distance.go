// Package distance describes the links between the members in the status, and warns of leaders that are far from their majority.
//
// It uses the links that each member reports to the others. In a large cluster some are missing, and so may be a warning.
// The package is pure.
package distance

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/quorddb/quord/internal/base/admin"
	"github.com/quorddb/quord/internal/base/ident"
	"github.com/quorddb/quord/internal/base/noun"
	"github.com/quorddb/quord/internal/cluster/links"
	"github.com/quorddb/quord/internal/cluster/placement"
	"github.com/quorddb/quord/internal/cluster/registry"
	"github.com/quorddb/quord/internal/cluster/wire"
)

const (
	// maxShown bounds the links in a status. It has room for all those of 24 nodes.
	maxShown = 276
	// A leader is far if it needs farFactor times as long for a majority as another replica would, and farMargin longer.
	farFactor, farMargin = 3, 10 * time.Millisecond
	// unreachable is the round trip to a node without a known link.
	unreachable = time.Hour
)

// Report collects the statuses of the members.
type Report struct {
	Registry *registry.Registry
	// Describe names a node for people.
	Describe func(ident.NodeID) string

	links      map[pair]link
	leader     ident.NodeID // of some tablet
	ledOutside int          // tablets led outside the leader zones
	master     ident.NodeID // the Sentinel's master, if it is outside them
}

// pair is two nodes, the lower identifier first.
type pair [2]ident.NodeID

func pairOf(a, b ident.NodeID) pair {
	if a.Compare(b) > 0 {
		return pair{b, a}
	}
	return pair{a, b}
}

// link holds the shorter round trip and the lower rate that its ends have reported.
type link struct {
	pair
	roundTrip time.Duration
	rate      int64 // bytes a second; 0 means unknown
}

// Add takes the status of a member.
func (r *Report) Add(node ident.NodeID, s *wire.NodeStatus) {
	if r.links == nil {
		r.links = map[pair]link{}
	}
	for _, reported := range s.Links {
		l := link{pairOf(node, reported.Node), reported.RoundTrip, 1000 * int64(reported.Rate)}
		if other, ok := r.links[l.pair]; ok {
			l.roundTrip, l.rate = min(l.roundTrip, other.roundTrip), min(cmp.Or(l.rate, other.rate), cmp.Or(other.rate, l.rate))
		}
		r.links[l.pair] = l
	}
	if s.Leads > 0 {
		r.leader = node
	}
	if r.Registry.Settings().LeaderZones != "" && !r.Registry.InLeaderZone(node) {
		r.ledOutside += int(s.Leads)
		if s.Failover.Role == wire.RoleMaster {
			r.master = node
		}
	}
}

// Explain adds the links and the warnings to a status. targets may be nil.
func (r *Report) Explain(out *admin.Status, targets *placement.Map) {
	all := make([]link, 0, len(r.links))
	for _, l := range r.links {
		all = append(all, l)
	}
	slices.SortFunc(all, func(a, b link) int {
		return cmp.Or(cmp.Compare(b.roundTrip, a.roundTrip), a.pair[0].Compare(b.pair[0]), a.pair[1].Compare(b.pair[1]))
	})
	for _, l := range all[:min(len(all), maxShown)] {
		a, b := l.pair[0], l.pair[1]
		out.Links = append(out.Links, admin.Link{
			Nodes: [2]string{a.String(), b.String()}, Zones: [2]string{r.Registry.Zone(a), r.Registry.Zone(b)}, RTTus: l.roundTrip.Microseconds(), BytesPerSec: l.rate,
		})
	}
	warn := func(format string, args ...any) { out.Warnings = append(out.Warnings, fmt.Sprintf(format, args...)) }
	if len(all) > 0 && all[0].roundTrip > links.MaxRoundTrip {
		warn("the round trip between %s is %s, and Quord is made for up to %s: requests may time out", r.ends(all[0]), millis(all[0].roundTrip), millis(links.MaxRoundTrip))
	}
	if i := slices.IndexFunc(all, func(l link) bool { return l.rate > 0 && l.rate < links.MinRate }); i >= 0 {
		warn("the link between %s carries %.1f Mbit/s, and Quord needs %d: long values may time out, and copies are slow", r.ends(all[i]), float64(all[i].rate)*8/1e6, links.MinRate*8/1_000_000)
	}
	zones := r.Registry.Settings().LeaderZones
	if r.ledOutside > 0 {
		warn("%s led outside the leader zones (%s), until a replica there is up to date and stays connected", noun.Phrase(r.ledOutside, "tablet is", "tablets are"), zones)
	}
	if !r.master.IsZero() {
		warn("the Sentinels name %s as the master, which is outside the leader zones (%s): a restart of that node moves its clients", r.Describe(r.master), zones)
	}
	if zones == "" && targets != nil && len(all) > 0 && all[0].roundTrip > farMargin {
		if text := r.farLeader(targets); text != "" {
			warn("%s", text)
		}
	}
}

func (r *Report) ends(l link) string { return r.Describe(l.pair[0]) + " and " + r.Describe(l.pair[1]) }

func millis(d time.Duration) string {
	return fmt.Sprintf("%d ms", max(d.Round(time.Millisecond).Milliseconds(), 1))
}

// farLeader describes the first tablet whose first target is far from a majority, or returns "". Of a cluster's only tablet it takes the
// leader instead, which may be the master of the Sentinels.
func (r *Report) farLeader(placed *placement.Map) string {
	var targets []ident.NodeID
	for t := range r.Registry.Slots().Tablets() {
		targets = placed.AppendTargets(targets[:0], t)
		if i := slices.Index(targets, r.leader); i > 0 && r.Registry.Slots().Len() == 1 {
			targets[0], targets[i] = targets[i], targets[0]
		}
		times, known := r.majorityTimes(targets, targets)
		if !known || len(targets) < 3 {
			continue
		}
		best := slices.Min(times)
		if !isFar(times[0], best) {
			continue
		}
		var near []string
		for i, node := range targets {
			if !isFar(times[i], best) {
				near = append(near, r.Registry.Zone(node))
			}
		}
		slices.Sort(near)
		advice := fmt.Sprintf("`quord set leader-zones %s` moves the leaders", strings.Join(slices.Compact(near), ","))
		if slices.Contains(near, "") || slices.Contains(near, r.Registry.Zone(targets[0])) {
			advice = "start the near nodes with another --zone than the far one, and name it in `quord set leader-zones`"
		}
		return fmt.Sprintf("a write takes %s in the tablets that %s leads, and would take %s with another leader: %s", millis(times[0]), r.Describe(targets[0]), millis(best), advice)
	}
	return ""
}

func isFar(d, best time.Duration) bool { return d > farFactor*best && d > best+farMargin }

// Near returns the candidates that would not be far leaders of a group, compared with the best candidate.
func (r *Report) Near(candidates, group []ident.NodeID) (near []ident.NodeID) {
	times, _ := r.majorityTimes(candidates, group)
	for i, node := range candidates {
		if !isFar(times[i], slices.Min(times)) {
			near = append(near, node)
		}
	}
	return near
}

// majorityTimes returns how long each of some leaders would wait for a majority of a group, and whether all their links are known.
func (r *Report) majorityTimes(leaders, group []ident.NodeID) (times []time.Duration, known bool) {
	trips, known := make([]time.Duration, len(group)), true
	for _, leader := range leaders {
		for i, other := range group {
			l, ok := r.links[pairOf(leader, other)]
			if trips[i] = l.roundTrip; !ok && other != leader {
				trips[i], known = unreachable, false
			}
		}
		slices.Sort(trips)
		times = append(times, trips[len(group)/2])
	}
	return times, known
}
