package core

import (
	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/redis/command"
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/replica/statemachine"
	"github.com/quorddb/quord/internal/replica/tablet"
)

// Package notices describes how the messages of log entries keep their order. This file connects it with the tablets.

// publishEvents publishes the messages of the entries that were applied in this turn.
func (c *Core) publishEvents() {
	for _, g := range c.groups.Groups {
		c.notices.Applied(c.now.Mono, g)
	}
}

// awaitDelivery returns the waiter of a write, wrapped by hold. The replies wait for messages, if they have to.
func (c *Core) awaitDelivery(p *tabletState, r *tablet.Request, hold func(tablet.Waiter) tablet.Waiter) tablet.Waiter {
	if !c.Format().Has(format.OrderedMessages) || !c.notices.Waits(r.Commands) {
		return hold(r.Waiter)
	}
	p.mayPublish = true
	return c.notices.Wrap(p.group, r, hold)
}

// publishes implements tablet.Config.Publishes.
func (c *Core) publishes(p *tabletState) bool {
	g := p.group
	if p.id == System || !c.Format().Has(format.OrderedMessages) {
		return false
	}
	if p.id == 0 && c.txn.coordinator.Publishes() {
		return true
	}
	return (p.mayPublish || c.notices.Notifies()) && g.Applied() < g.LastIndex() || c.notices.Undelivered(g.Slots())
}

// countReceivers returns the replies to PUBLISH for the scripts of a write to a tablet that this node leads.
func countReceivers(c *Core, g *tablet.Group, commands []request.Command) (statemachine.Receivers, command.Counted) {
	if !g.Format().Has(format.CountedReceivers) {
		return nil, command.AllCounted
	}
	return c.notices.Audience.Count(g.Format(), commands, func(read func(eval.View)) { tablet.ReadPrograms(g, c.now.Mono, read) })
}
