package core

import (
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/replica/statemachine"
	"github.com/quorddb/quord/internal/replica/tablet"
)

// The requests of this node's clients and those of other nodes reach a tablet's leader through serveRead and serveWrite. If these return
// request.Accepted, the request's waiter receives the outcome. Otherwise the commands were not executed.

// serveRead passes a read to the group of a tablet that this node leads.
func (c *Core) serveRead(p *tabletState, r *tablet.Request) request.Outcome {
	g := p.group
	if g == nil || !g.Leading() {
		return request.NotLeader
	}
	if c.awaitsTime(p, r.Commands) {
		return request.TimeUnconfirmed
	}
	if statemachine.IsStep(r.Commands) {
		o, taken := c.txn.takeRead(g, r)
		if taken {
			return o
		}
	} else if r.Long == nil && p.id != System && c.long.IsLong(g, r.Commands) {
		return c.long.Start(g, r) // it calls serveRead again, with r.Long
	}
	if o := c.checkKnown(p, r, false); o != request.Accepted {
		return o
	}
	route := routeOf(r.Commands)
	switch route {
	case eval.ToSplit:
		return c.serveSplit(p, r.Commands, r.Waiter)
	case eval.ToStored:
		r.Waiter = countStored(p, r.Commands, r.Waiter)
	case eval.ToMoves:
		if o := c.txn.coordinator.HoldMoves(g, r); o != request.Accepted {
			return o
		}
	case eval.ToWait:
		if wait, waited, ok := r.Commands[0].Spec.ConditionTimes(r.Commands[0].Args); ok {
			return c.waits.Await(p.id, r, wait, waited)
		}
	}
	if leaseEnd, _ := g.Lease(c.now.Mono); c.now.Mono >= leaseEnd && !c.node.HasMajority(g) {
		return request.NoMajority
	}
	var o request.Outcome
	if route == eval.ToCut {
		o = c.backups.Serve(g, r)
	} else {
		o = g.Read(c.now.Mono, r)
	}
	if o == request.Accepted {
		c.touch(p)
		p.usage.requests++
	}
	return o
}

// serveWrite passes a write to the group of a tablet that this node leads.
func (c *Core) serveWrite(p *tabletState, r *tablet.Request) request.Outcome {
	g := p.group
	if g == nil || !g.Leading() {
		return request.NotLeader
	}
	if c.awaitsTime(p, r.Commands) {
		return request.TimeUnconfirmed
	}
	if c.loading && p.id != System && awaitsRestore(r.Commands) {
		return request.Restoring
	}
	if r.Known.Coordinated {
		return c.txn.coordinator.Take(g, r)
	}
	if c.txn.participant.Concerns(g) {
		if !statemachine.IsStep(r.Commands) && !c.node.HasMajority(g) {
			return request.NoMajority // its locks cannot end, and Busy would keep the write from becoming a hint
		}
		o, taken := c.txn.participant.Admit(g, r)
		if taken {
			return o
		}
	}
	if o := c.checkKnown(p, r, true); o != request.Accepted {
		return o
	}
	if !c.node.HasMajority(g) {
		return request.NoMajority
	}
	var full tablet.Fullness
	if p.id != System {
		refusal, all := c.checkRoom(p, r.Commands)
		if refusal != request.Accepted {
			return refusal
		}
		full = tablet.Fullness{All: all, Keyspaces: c.limit.keeper.Full()}
		if c.dryRuns.Answer(g, r, full) {
			if g.HasWork() || p.quiescent != g.Quiescent() {
				c.touch(p)
			} else { // the answer needs no turn, but awaitsTime may have moved the tablet's time
				p.reads.Publish(g, c.now.Mono)
			}
			p.usage.countWrites(len(r.Commands))
			return request.Accepted
		}
	}
	return c.proposeWrite(p, r, full)
}

// proposeWrite proposes a write that has passed all checks.
func (c *Core) proposeWrite(p *tabletState, r *tablet.Request, full tablet.Fullness) (o request.Outcome) {
	g := p.group
	r.Waiter = c.awaitDelivery(p, r, func(w tablet.Waiter) tablet.Waiter {
		if r.Copies > 0 {
			w = c.copies.Wrap(&p.held, g, r.Copies, r.Commands, w)
		}
		return c.waits.NoteAttempt(p.id, r.Commands, c.waits.NoteAdditions(p.id, r.Commands, w))
	})
	switch {
	case routeOf(r.Commands) == eval.ToTime:
		o = g.SetTime(c.now.Mono, r.ID, c.clocks.Of, r.Waiter)
	case p.id == System:
		o = g.Write(c.now.Mono, r, full)
	default:
		r.Publishing.Receivers, r.Publishing.Counted = countReceivers(c, g, r.Commands)
		o = c.heavy.Propose(g, r, full)
	}
	if o == request.Accepted {
		c.touch(p)
		p.usage.noteWrite(r.Commands)
	}
	return o
}

// checkKnown compares the layout and the slots of a tablet with those that the sender knows. The retry of a write that was applied before
// they changed is accepted, so that it gets its result.
func (c *Core) checkKnown(p *tabletState, r *tablet.Request, write bool) request.Outcome {
	g := p.group
	if o := c.checkLayout(p, r.Known.Layout, r.Commands); o != request.Accepted && !(write && g.Knows(r.ID)) {
		return o
	}
	switch {
	case r.Known.End == g.Slots().End || !statemachine.ConcernsAllSlots(r.Commands):
	case r.Known.End < g.Slots().End:
		return request.Splitting // this replica has yet to apply the split
	case !write || !g.Knows(r.ID):
		return request.Moved
	}
	return request.Accepted
}

// routeOf returns the handler of a request. Only a condition keeps its own among other commands.
func routeOf(commands []request.Command) eval.Route {
	if s := commands[0].Spec; s != nil && (len(commands) == 1 || s.Route == eval.ToWait) {
		return s.Route
	}
	return eval.ToData
}
