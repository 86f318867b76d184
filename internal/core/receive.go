package core

import (
	"time"

	"github.com/quorddb/quord/internal/base/ident"
	"github.com/quorddb/quord/internal/cluster/membership"
	"github.com/quorddb/quord/internal/cluster/pubsub"
	"github.com/quorddb/quord/internal/cluster/wire"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/replica/tablet"
)

// Receive handles a frame from another node and retains it. If it returns an error, the frame is damaged and the
// connection should be closed.
func (c *Core) Receive(from ident.NodeID, frame []byte) error {
	if c.fatal != nil {
		return nil
	}
	if !c.members.Hear(from, wire.SyncedWrites(frame)) {
		return nil
	}
	member := c.members.IsMember(from)
	return wire.Each(frame, func(m any) error {
		switch m := m.(type) {
		case *wire.Request:
			if member || m.Tablet == System {
				c.handleRequest(from, m, false)
			} else { // perhaps this node has not heard of a new member; others have
				leader, _ := c.router.Leader(System)
				c.members.FetchAdmission(leader)
				c.out.Add(from, false, &wire.Response{ID: m.ID, Outcome: request.NotLeader})
			}
		case *wire.Response:
			c.router.HandleResponse(from, m)
		case *wire.Part:
			if member {
				return wire.Each(c.out.Long.HandlePart(from, m), func(whole any) error { c.handleMemberMessage(from, whole); return nil })
			}
		case *wire.Registry, *wire.RegistryChanges:
			if leader := c.system.leader(); !leader.IsZero() && leader != from {
				return nil // a replica of the system group that has a leader believes only that, as its log does
			}
			c.members.Receive(from, m)
			c.handleMembership()
		case wire.Ring, wire.RegistryRequest, wire.Bootstrap, *wire.NodeStatus, *wire.ProcessReport, *wire.Suspicion:
			c.members.FollowLeader(c.system.leader())
			c.members.Receive(from, m)
			c.handleMembership()
			if status, ok := m.(*wire.NodeStatus); ok && member && c.members.Live(from) {
				c.limit.keeper.Hear(from, status.Limits)
			}
		default:
			if member {
				c.handleMemberMessage(from, m)
			}
		}
		return nil
	})
}

// handleMemberMessage handles a message that only members may send.
func (c *Core) handleMemberMessage(from ident.NodeID, m any) {
	switch m := m.(type) {
	case *wire.Response: // it has arrived in parts
		c.router.HandleResponse(from, m)
	case wire.Raft:
		c.handleRaft(from, m)
	case *wire.DescriptorRequest:
		if p := c.namedTablet(m.Tablet); p != nil && p.group != nil && p.group.Initialized() {
			c.sendDescriptor(from, p)
		}
	case *wire.DescriptorResponse:
		c.handleDescriptorResponse(m)
	case *wire.SnapshotOffer:
		c.handleSnapshotOffer(from, m)
	case *wire.SnapshotChunk:
		c.handleSnapshotChunk(from, m)
	case *wire.SnapshotAck:
		c.handleSnapshotAck(from, m)
	case *wire.RepairRequest:
		c.handleRepairRequest(from, m)
	case *wire.PartRequest:
		c.out.Long.HandleRequest(from, m)
	case *wire.Invalidations:
		c.notices.Expect(from, pubsub.Mark(*m))
	case *wire.Work:
		handleWork(c, m)
	case *wire.Busy:
		handleBusy(c, from, m)
	default:
		if read, ok := m.(*wire.ReplicaRead); ok {
			c.namedTablet(read.Tablet)
		}
		for _, s := range c.services {
			s.Receive(from, m)
		}
	}
}

// handleRaft handles a message between two replicas of a tablet.
func (c *Core) handleRaft(from ident.NodeID, m wire.Raft) {
	p := c.namedTablet(m.Tablet)
	if p == nil {
		return
	}
	to, sender, err := tablet.Destination(m.Body)
	if err != nil {
		c.log.Warn("a raft message could not be read", "from", from, "error", err)
		return
	}
	if g := p.group; g != nil && g.WasRemoved(sender) {
		// The sender does not know yet that it was removed.
		c.sendDescriptor(from, p)
		return
	}
	if c.dropIfFull(p, m.Body) {
		return
	}
	if p.group == nil || !p.group.Initialized() {
		if whole := c.overlapping(p, p.firstSlot()); whole != nil {
			if whole.group != nil {
				whole.group.HoldForSplit(p.id, from, m.Body)
			}
			return
		}
	}
	g, err := c.groupFor(p, to)
	if err != nil {
		c.log.Debug("a raft message was dropped", "from", from, "error", err)
		if p.group != nil && p.group.Replica() < to {
			c.out.Add(from, false, &wire.DescriptorRequest{Tablet: m.Tablet}) // the group may have removed this replica
		}
		return
	}
	if g == nil {
		return
	}
	if !g.Initialized() && !c.arriving(p.incoming) && tablet.IsPreVote(m.Body) {
		// This node has missed the split that created the tablet. A replica without a state has no vote. If the tablet has no leader
		// without this vote, only the candidate can send the state.
		c.out.Add(from, false, &wire.RepairRequest{Tablet: m.Tablet})
	}
	if err := g.Step(c.now.Mono, from, m.Body); err != nil {
		c.log.Warn("a raft message was dropped", "from", from, "error", err)
		return
	}
	if p.led {
		c.startTransfers(p) // the message may have shown that a replica needs a snapshot
		c.copies.Release(&p.held, p.group)
	}
	c.tickHandover(p)
	c.touch(p)
}

// Tick does all periodic work that is due. Next returns when to call it again.
func (c *Core) Tick() {
	c.handleMembership()
	if c.fatal != nil {
		return
	}
	c.router.Tick()
	c.out.Long.Tick(c.now.Mono)
	c.heavy.Long.Result.Tick(c.now.Mono, c.cfg.RequestTimeout)
	if c.members.Leaving() {
		c.members.TickLeave(c.ReplicaCount() > 0 || c.hints.Held() > 0)
	}
	c.members.Tick(c.node.LeadsSystem())
	c.handleMembership()
	if c.members.Registry() == nil {
		return
	}
	c.tickTablets()
	c.tickRestarts()
	c.tickGroups()
	c.tickGrowth()
	c.tickSplits()
	c.layouts.Tick()
	for _, s := range c.services {
		s.Tick()
	}
	if c.members.StatusDue() {
		c.measureUsage()
		c.broadcastStatus()
	}
	c.limit.keeper.Tick()
	c.tickScrub()
	c.locator.Tick()
	if c.fatal == nil {
		c.ready.Tick()
	}
	if c.now.Mono >= c.repairs.at {
		c.repairs.at = c.members.NextPeriod(repairStepEvery)
		c.tickTransfers()
		c.tickRepairs()
		keepHistory(c)
		if c.disk.low && !c.closing {
			c.handOverAll()
		}
		c.expireJoinToken()
	}
	if c.now.Mono >= c.balance.at {
		c.tickBalance()
		c.balance.at = c.members.NextPeriod(c.balance.interval())
	}
}

// Next returns when Tick should be called, as far as is known now. It returns the current time while requests or other
// short-lived work are under way. The caller must ask again after any other event.
func (c *Core) Next() time.Duration {
	if c.members.Registry() == nil || !c.router.Idle() || c.layouts.Busy() || c.locator.Busy() || len(c.splits.active)+len(c.splits.operators) > 0 {
		return c.now.Mono
	}
	next := min(c.members.Next(), c.ticks.next(), c.router.Next(), membership.Slack+min(c.repairs.at, c.balance.at, c.scrub.at))
	next = min(next, c.transfers.dueAt(), c.limit.keeper.Next(), c.ready.Next())
	for _, s := range c.services {
		next = min(next, s.Next())
	}
	return next
}
