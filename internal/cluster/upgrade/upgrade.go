// Package upgrade tells the operator where an upgrade of the cluster stands, and whether its format can be raised. It also
// has the Plan of the automatic raise, which package raise carries out. The registry decides about a raise, and each tablet follows through
// its own log (package format).
//
// An upgrade has three steps. The nodes are restarted with the new version, one at a time. The format rises, after a wait or
// by the operator's command, which ends the way back. The leaders of the tablets propose the new format.
//
// The package is pure.
package upgrade

import (
	"fmt"
	"strings"
	"time"

	"github.com/quorddb/quord/internal/base/admin"
	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/base/ident"
	"github.com/quorddb/quord/internal/cluster/registry"
	"github.com/quorddb/quord/internal/cluster/wire"
)

// Describe returns the state of the upgrade. statusOf returns the latest status of a member, or an empty one if it is unreachable.
func Describe(r *registry.Registry, statusOf func(ident.NodeID) wire.NodeStatus) admin.Upgrade {
	u := admin.Upgrade{Format: int(r.Settings().Format), NewestFormat: int(r.CommonFormat())}
	newest := u.NewestFormat // of any member
	for _, m := range r.Members() {
		s := statusOf(m.ID)
		u.Nodes = append(u.Nodes, admin.NodeVersion{ID: m.ID.String(), Addr: m.Addresses.RESP, Version: s.Version, Format: int(m.Format)})
		newest = max(newest, int(m.Format))
		switch {
		case !r.Settings().Has(format.TabletFormats): // no tablet has an older one
		case s.Format < uint64(u.Format):
			u.TabletsBehind += int(s.Leads)
		default:
			u.TabletsBehind += int(s.Leads - min(s.Leads, s.Raised))
		}
	}
	plan := PlanOf(r)
	if plan.Coming() {
		u.Raise = &admin.Raise{KnownMillis: plan.Known.Milliseconds(), LeftMillis: plan.Left().Milliseconds(), Archiver: plan.Archiver.Addr}
	}
	switch {
	case newest > u.NewestFormat:
		u.NextStep = fmt.Sprintf("restart %s with the new version, which knows format %d", lacking(&u, newest), newest)
		if plan.Coming() {
			u.NextStep += "; meanwhile " + plan.String()
		}
	case plan.Coming():
		u.NextStep = plan.String()
	case newest > u.Format:
		u.NextStep = fmt.Sprintf("run `quord set format %d`; until then, the nodes can return to the old version", newest)
	case u.TabletsBehind > 0:
		u.NextStep = fmt.Sprintf("wait for the tablets that still have an older format: %d", u.TabletsBehind)
	}
	return u
}

// String describes a coming raise to the operator.
func (p Plan) String() string {
	when := "in " + rounded(p.Left())
	if p.Held() {
		when = fmt.Sprintf("once the archiver at %s (`quord backup --follow`) has been restarted with the new version", p.Archiver.Addr)
		if p.Left() > 0 {
			when = "in " + rounded(p.Left()) + ", but only " + when
		}
	}
	return fmt.Sprintf("the format rises to %d %s. That ends the way back to the old version. `quord set format %d` raises it now, and "+
		"`quord set %s %s` prevents it", p.Format, when, p.Format, AfterParameter, Never)
}

// rounded returns a duration with its two largest units, rounded down.
func rounded(d time.Duration) string {
	const day = 24 * time.Hour
	switch {
	case d >= day:
		return fmt.Sprintf("%dd%dh", d/day, d%day/time.Hour)
	case d >= time.Hour:
		return fmt.Sprintf("%dh%dm", d/time.Hour, d%time.Hour/time.Minute)
	}
	return d.Truncate(time.Second).String()
}

// TooOld returns the refusal of a node whose release is older than the previous one. The logs of both nodes show it.
func TooOld(id ident.NodeID) error {
	return fmt.Errorf("the release of node %s is too old for a rolling upgrade: stop all nodes, and upgrade them together", id.Short())
}

// CheckRaise returns an error that names the cause if the format of the cluster cannot be set to n.
func CheckRaise(u *admin.Upgrade, n int) error {
	switch {
	case n < u.Format:
		return fmt.Errorf("the cluster uses format %d, and cannot return to format %d", u.Format, n)
	case n > u.NewestFormat:
		return fmt.Errorf("format %d is unknown to %s: restart each with a version that knows it, or remove it", n, lacking(u, n))
	}
	return nil
}

// maxNamed is the number of nodes that a sentence names.
const maxNamed = 5

// lacking names the members that do not know format n.
func lacking(u *admin.Upgrade, n int) string {
	var names []string
	for _, node := range u.Nodes {
		if node.Format < n {
			names = append(names, node.Addr)
		}
	}
	switch {
	case len(names) == 1:
		return "the node " + names[0]
	case len(names) > maxNamed:
		return fmt.Sprintf("the nodes %s and %d more", strings.Join(names[:maxNamed], ", "), len(names)-maxNamed)
	}
	return "the nodes " + strings.Join(names, ", ")
}
