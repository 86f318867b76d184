package core

import (
	"errors"
	"fmt"

	"github.com/quorddb/quord/internal/replica/survey"
	"github.com/quorddb/quord/internal/replica/tablet"
)

// ownReport returns the state of the tablets of which this node holds a replica.
func (c *Core) ownReport() []survey.Tablet {
	report := make([]survey.Tablet, 0, c.ReplicaCount())
	for _, p := range c.all() {
		if p.group != nil && p.group.Initialized() {
			report = append(report, c.reportTablet(p))
		}
	}
	return report
}

// reportTablet returns the state of a tablet of which this node holds an initialised replica.
func (c *Core) reportTablet(p *tabletState) survey.Tablet {
	g, d := p.group, p.group.Descriptor()
	t := survey.Tablet{
		Number: p.id, End: g.Slots().End, Term: g.Term(), Epoch: d.Epoch, Joint: d.Joint, Replicas: make([]survey.Replica, len(d.Replicas)),
		Leads: c.node.Answers(g),
	}
	for i, r := range d.Replicas {
		t.Replicas[i] = survey.Replica{Node: r.Node, Role: r.Role, UpToDate: t.Leads && c.upToDate(p, r)}
	}
	if t.Leads {
		t.Load = p.load()
	}
	return t
}

// upToDate reports whether a replica of a tablet led here is dependable: it follows closely, it is undamaged, and its
// node is not shutting down.
func (c *Core) upToDate(p *tabletState, r tablet.Replica) bool {
	if r.Node == c.self {
		return !c.closing && p.group.Corruption() == nil
	}
	n, live := c.members.Node(r.Node)
	return live && !n.Status.Closing && c.now.Mono >= p.corruptNodes[r.Node] && p.group.UpToDate(r.ID)
}

// Expendable finds out whether the cluster can tolerate the loss of this node. It calls done once, with the reason why not, or with nil.
//
// A keyspace that needs all replicas is no reason, because no node could ever stop. The caveat names such keyspaces, or is "".
func (c *Core) Expendable(done func(caveat string, err error)) {
	err := c.surveys.Start(c.now.Mono, func(p *survey.Summary) {
		loss := p.Without(c.self, c.members.Members())
		if why := loss.Why(c.advice.Describe); why != "" {
			done("", errors.New(why))
			return
		}
		if n := c.hints.Held(); n > 0 { // they would be lost with the node, or be left on one disk
			done("", fmt.Errorf("this node holds %s, still to be merged", plural(n, "hint", "hints")))
			return
		}
		policies := c.Policies()
		for _, k := range policies {
			if n := p.Short(c.self, k.Needs()); n > 0 {
				done("", fmt.Errorf("%s needs %d replicas, and %s would keep fewer that are up to date: `quord status` names the nodes that are away or behind",
					k.Keyspace, k.Needs(), plural(n, "tablet", "tablets")))
				return
			}
		}
		for _, id := range c.members.Others() {
			if c.census.Builds(id) { // otherwise an upgrade could leave only nodes without shards
				done("", fmt.Errorf("%s is still building its search indexes", c.advice.Describe(id)))
				return
			}
		}
		caveat := policies.NeedingAll(min(c.Replicas(), len(c.members.Members())))
		if caveat != "" {
			caveat += " need all replicas, and answer NOQUORUM in this node's tablets until it is back"
		}
		done(caveat, nil)
	})
	if err != nil {
		done("", err)
	}
}
