package outage

import (
	"fmt"
	"slices"
	"strings"

	"github.com/quorddb/quord/internal/base/ident"
	"github.com/quorddb/quord/internal/base/noun"
	"github.com/quorddb/quord/internal/cluster/registry"
)

// The replicas of a zone that stays away are replaced in the other zones, because a node fails more often than a second zone. One of those
// may then hold the majority of a tablet.

// InOneZone returns the number of tablets whose majority belongs in one zone because another zone is absent, and a warning if there are any.
// A host counts as a zone if the replicas are spread by hosts.
func (c *Advice) InOneZone() (tablets int, warning string) {
	absent, placed := c.absentZones(), c.Node.Placement()
	if len(absent) == 0 || placed == nil {
		return 0, ""
	}
	reg := c.Node.Members.Registry()
	zone, majority := reg.Domains(), max(reg.Settings().Replicas/2+1, 2)
	for _, t := range c.tablets() {
		counts := map[string]int{}
		if slices.ContainsFunc(placed.Targets(t), func(id ident.NodeID) bool { counts[zone(id)]++; return counts[zone(id)] == majority }) {
			tablets++
		}
	}
	if tablets == 0 {
		return 0, ""
	}
	return tablets, fmt.Sprintf("all nodes of %s have been down for more than %v, so the others take their replicas. The majority of %s then lies in one place, "+
		"whose loss would stop them: bring these nodes back, or add nodes in another zone",
		strings.Join(absent[:min(len(absent), maxNames)], " and of "), reg.Settings().ReplaceAfter, noun.Count(tablets, "tablet"))
}

// absentZones names the zones that have absent members, and none that can hold replicas.
func (c *Advice) absentZones() (names []string) {
	members := c.Node.Members
	all := members.Registry().Members()
	if !slices.ContainsFunc(all, func(m registry.Member) bool { return isAbsent(members, m.ID) }) {
		return nil
	}
	zone, covered := members.Registry().Domains(), map[string]bool{}
	for i := range all {
		if members.CanHold(&all[i]) {
			covered[zone(all[i].ID)] = true
		}
	}
	for _, m := range all {
		name := zone(m.ID)
		if covered[name] || !isAbsent(members, m.ID) {
			continue
		}
		covered[name] = true
		switch {
		case name == "":
			name = "the group without a zone"
		case !strings.HasPrefix(name, registry.HostDomain):
			name = "zone " + name
		}
		names = append(names, name)
	}
	slices.Sort(names)
	return names
}
