package outage

import (
	"errors"
	"fmt"

	"github.com/quorddb/quord/internal/base/noun"
	"github.com/quorddb/quord/internal/cluster/placement"
	"github.com/quorddb/quord/internal/cluster/registry"
)

// ReachesData returns nil if the node reaches a majority of every tablet's replicas. A node with a majority of the members needs
// only one such tablet: otherwise the loss of one tablet would take all nodes out of service. joined is why the node has not joined, or nil.
func (c *Advice) ReachesData(joined error) error {
	if err := errors.Join(joined, c.Node.Members.WrongCluster()); err != nil {
		return err
	}
	live, lost, down := 0, 0, 0
	for _, m := range c.Node.Members.Registry().Members() {
		switch {
		case c.Node.Members.Live(m.ID):
			live++
		case m.State == registry.Down:
			down++
		default:
			lost++
		}
	}
	if lost+down == 0 {
		return nil
	}
	placed, missing := c.Node.Placement(), 0
	for t := range c.Node.Slots().Tablets() {
		if !c.reachesTablet(t, placed) {
			missing++
		} else if live > lost {
			return nil
		}
	}
	if missing == 0 {
		return nil
	}
	return fmt.Errorf("this node is connected to %d of %d other members, and reaches no majority of the replicas of %s",
		live-1, live-1+lost+down, noun.Count(missing, "tablet"))
}

// reachesTablet reports whether a majority of a tablet's replicas is connected. Without a replica of its own, this node may know
// outdated replicas or none, so a majority of the targets counts as well.
func (c *Advice) reachesTablet(t uint32, placed *placement.Map) bool {
	if g := c.Node.Replica(t); g != nil && g.Initialized() {
		return c.Node.HasMajority(g)
	}
	if _, epoch := c.Node.Router.Replicas(t); epoch > 0 && !c.Node.Router.LacksMajority(t) {
		return true
	}
	if placed == nil {
		return false
	}
	targets, live := placed.Targets(t), 0
	for _, id := range targets {
		if c.Node.Members.Live(id) {
			live++
		}
	}
	return live > len(targets)/2
}

// Leaderless returns the number of tablets without a leader that answers. leads is the number of tablets that the members report to lead.
// A tablet surely counts if its replica here knows no leader, or leads without a majority. A tablet is in doubt if this node has no
// replica of it, reaches no majority, or is stuck on damage, as the leader may be too. Those in doubt count as far as the members report
// too few leaders.
func (c *Advice) Leaderless(leads int) int {
	all, without, inDoubt := c.tablets(), 0, 0
	for _, t := range all {
		g := c.Node.Replica(t)
		if g == nil || !g.Initialized() {
			inDoubt++
			continue
		}
		switch _, known := g.Leader(); {
		case !known, g.Serving() && !c.Node.Answers(g):
			without++
		case !c.Node.HasMajority(g), g.Stuck():
			inDoubt++
		}
	}
	return without + min(max(len(all)-leads-without, 0), inDoubt)
}
