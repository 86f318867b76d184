package outage

import (
	"fmt"
	"slices"

	"github.com/quorddb/quord/internal/base/ident"
	"github.com/quorddb/quord/internal/cluster/membership"
	"github.com/quorddb/quord/internal/cluster/registry"
	"github.com/quorddb/quord/internal/replica/tablet"
	"github.com/quorddb/quord/internal/serving"
)

// A member is absent when it has been down for longer than the setting ReplaceAfter. The placement gives it no replicas. But its
// voter stays in a group until another node takes its place, or the operator removes it. A smaller group would survive no more
// failures, and the absent node could not restore a majority when it returns with its disk.

// isAbsent reports whether a node is an absent member.
func isAbsent(members *membership.Membership, id ident.NodeID) bool {
	m, ok := members.Registry().Member(id)
	return ok && m.State == registry.Down && !members.CanHold(&m)
}

// AbsentVoters returns the absent members that vote in a group, the connected ones first.
func AbsentVoters(members *membership.Membership, d *tablet.Descriptor) (absent []ident.NodeID) {
	for _, r := range d.Replicas {
		switch {
		case !r.Role.Votes() || !r.Role.Stays() || !isAbsent(members, r.Node):
		case members.Live(r.Node): // the registry has yet to record its return
			absent = slices.Insert(absent, 0, r.Node)
		default:
			absent = append(absent, r.Node)
		}
	}
	return absent
}

// Leaving returns the nodes of a group that an operator has told to leave, or has removed.
func Leaving(members *membership.Membership, d *tablet.Descriptor) (leaving []ident.NodeID) {
	for _, r := range d.Replicas {
		if m, ok := members.Registry().Member(r.Node); !ok || m.State == registry.Leaving {
			leaving = append(leaving, r.Node)
		}
	}
	return leaving
}

// KeepAbsent returns the targets of a group, followed by its absent voters up to the group's size.
//
// If the operator takes another voter away, the rest may have no majority with all of these. Then as few as necessary go with it.
// Otherwise `quord leave` would never end.
func KeepAbsent(members *membership.Membership, d *tablet.Descriptor, targets []ident.NodeID, size int) []ident.NodeID {
	if len(targets) >= size {
		return targets
	}
	all := slices.Concat(targets, AbsentVoters(members, d))
	all = all[:min(len(all), size)]
	if !slices.ContainsFunc(d.Voters(), func(r tablet.Replica) bool { return !slices.Contains(all, r.Node) }) {
		return all
	}
	live := 0
	for _, n := range all {
		if members.Live(n) {
			live++
		}
	}
	if largest := 2*live - 1; largest >= len(targets) {
		return all[:min(len(all), largest)]
	}
	return all
}

// SpareVoters returns how many voters the system group may miss in a healthy cluster: one of five, if it is absent. The other four survive
// one more failure, like the three voters of any cluster with four nodes.
func SpareVoters(members *membership.Membership, d *tablet.Descriptor) int {
	if d.CountVoters() == 5 && len(AbsentVoters(members, d)) > 0 {
		return 1
	}
	return 0
}

// StillVoting names the absent members that still vote in this node's groups, and the operator's next step. It returns "" if there
// are none.
func (c *Advice) StillVoting() string {
	var absent []ident.NodeID
	for _, t := range append(c.tablets(), serving.System) {
		g := c.Node.Replica(t)
		if g == nil || !g.Initialized() {
			continue
		}
		for _, n := range AbsentVoters(c.Node.Members, g.Descriptor()) {
			if !c.Node.Members.Live(n) && !slices.Contains(absent, n) {
				absent = append(absent, n)
			}
		}
	}
	if len(absent) == 0 {
		return ""
	}
	slices.SortFunc(absent, ident.NodeID.Compare)
	others := "bring it back, add a node, or "
	if _, taken := c.heir(absent[0]); taken {
		others = "add a node, or "
	}
	return fmt.Sprintf("the replicas of %s, down for more than %v, count until other nodes take their place: %srun `quord remove %s`",
		c.List(absent), c.Node.Members.Registry().Settings().ReplaceAfter, others, absent[0].Short())
}

// DeadNodes names each member that does not answer and has not been down for --replace-after, with the operator's next step. It
// is for a cluster whose tablets all have a majority: otherwise `quord remove` refuses.
func (c *Advice) DeadNodes() (lines []string) {
	reg := c.Node.Members.Registry()
	var dead []ident.NodeID
	live := 0
	for _, m := range reg.Members() {
		switch {
		case c.Node.Members.Live(m.ID):
			live++
		case c.Node.Members.CanHold(&m) && !c.Node.Members.Stalled(m.ID): // a disk that hangs has a reason of its own
			dead = append(dead, m.ID)
		}
	}
	otherwise := fmt.Sprintf("other nodes get its replicas when it has been down for %v", reg.Settings().ReplaceAfter)
	if live < reg.Settings().Replicas {
		otherwise = "add a node: too few are left for all replicas"
	}
	for _, id := range dead[:min(len(dead), maxNames)] {
		if _, taken := c.heir(id); taken {
			lines = append(lines, fmt.Sprintf("%s does not answer. If its directory is lost, run `quord remove %s`; otherwise %s",
				c.Describe(id), id.Short(), otherwise))
			continue
		}
		lines = append(lines, fmt.Sprintf("%s does not answer: start it again, or %s. If it is gone for good, run `quord remove %s`",
			c.Describe(id), otherwise, id.Short()))
	}
	return lines
}
