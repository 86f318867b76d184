package core

import (
	"errors"

	"github.com/quorddb/quord/internal/base/admin"
	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/base/ident"
	"github.com/quorddb/quord/internal/cluster/membership"
	"github.com/quorddb/quord/internal/redis/command"
)

// handleMembership handles the events of the node's membership.
func (c *Core) handleMembership() {
	for e := range c.members.Events() {
		switch e := e.(type) {
		case membership.Entered:
			c.ready.Entered()
			c.setTablets(c.members.Registry().Slots())
			if err := c.openGroups(); err != nil {
				c.fail(err)
			}
		case membership.NodeUp:
			c.nodeBack(e.ID)
			c.limit.keeper.Hear(e.ID, nil) // it may be another process
		case membership.NodeDown:
			c.nodeLost(e.ID)
			c.router.NodeDown(e.ID)
			for _, s := range c.services {
				s.NodeDown(e.ID)
			}
			c.interruptTransfers(e.ID)
			c.limit.keeper.Hear(e.ID, nil)
		case membership.LookupEnded:
			if !c.endReplicaLookup(&e.Result) {
				c.locator.Ended(&e.Result)
			}
		case membership.Change:
			c.Change(e.Command, e.Done)
		case membership.CreateCluster:
			c.createCluster()
		case membership.AddressTaken:
			c.wrongCluster = e.Err
			c.local.Stop()
		case membership.Stopped:
			if errors.Is(e.Err, membership.ErrLeft) && c.fatal == nil {
				c.fatal = e.Err
			}
			c.fail(e.Err)
		}
	}
	if r := c.members.Registry(); r != c.limit.registry {
		c.learnTablets(r.Slots().First()...) // an idle node ticks rarely
		c.adoptMemory(r)
		c.adoptLimit(r)
		c.loading = admin.BackupsOf(r.Parameters()).Restore.IsLoading()
		c.notices.Adopt(r)
		c.heavy.Long.Running.Limit.Store(scriptLimit(r))
		c.heavy.Long.Running.Info.Store(command.InfoSettingsOf(r.Parameters()))
		c.adoptPolicies(r)
		c.adoptFormat(format.Number(r.Settings().Format))
		keepHistory(c)
	}
}

// Membership returns the node's membership, for connections and questions about the cluster. The core handles the events
// that calls of its methods cause in the next BeforeSync, Tick or Turn.
func (c *Core) Membership() *membership.Membership { return c.members }

// nodeLost starts elections in the groups that a lost node led. A leader without a majority gives up its waiting requests.
func (c *Core) nodeLost(id ident.NodeID) {
	for _, p := range c.all() {
		if p.group != nil {
			c.copies.EndUnreachable(&p.held, p.group)
		}
		switch g := p.group; {
		case g == nil:
		case g.Leading() && !c.node.HasMajority(g):
			g.Abandon() // the waiting requests are retried at other nodes, under the same sequence numbers
		case g.NodeLost(c.now.Mono, id, c.node.Rank(g)):
			c.ticks.set(p, c.now.Mono)
			c.touch(p)
		}
	}
}

// nodeBack tells the groups with a replica on a node that the node is connected again. It may have missed messages.
func (c *Core) nodeBack(id ident.NodeID) {
	for _, p := range c.all() {
		if p.group != nil && p.group.NodeBack(c.now.Mono, id, c.node.Rank(p.group)) {
			c.ticks.set(p, c.now.Mono)
			c.touch(p)
		}
	}
}

// partners returns the nodes with a replica in any of this node's groups, with repetitions. Their deaths cause elections here, so
// they are close members. A small cluster has only close members, and needs no list.
func partners(c *Core) (nodes []ident.NodeID) {
	if !c.members.Large() {
		return nil
	}
	for _, p := range c.all() {
		if p.group != nil {
			for _, r := range p.group.Descriptor().Replicas {
				nodes = append(nodes, r.Node)
			}
		}
	}
	return nodes
}
