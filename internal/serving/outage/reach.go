package outage

import (
	"errors"
	"fmt"

	"github.com/quorddb/quord/internal/cluster/placement"
	"github.com/quorddb/quord/internal/cluster/registry"
	"github.com/quorddb/quord/internal/serving"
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
		live-1, live-1+lost+down, serving.Plural(missing, "tablet", "tablets"))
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

// Leaderless returns the number of tablets without a leader. This node knows it for the tablets that it holds. For the
// others it compares their number with the tablets that members report to lead.
func (c *Advice) Leaderless(leads int) int {
	all, held, without := c.tablets(), 0, 0
	for _, t := range all {
		g := c.Node.Replica(t)
		if g == nil || !g.Initialized() {
			continue
		}
		held++
		if _, ok := g.Leader(); !ok {
			without++
		}
	}
	return without + min(max(len(all)-leads-without, 0), len(all)-held)
}
