package core

import (
	"errors"
	"fmt"
	"time"

	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/base/ident"
	"github.com/quorddb/quord/internal/cluster/registry"
	"github.com/quorddb/quord/internal/cluster/wire"
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/replica/statemachine"
	"github.com/quorddb/quord/internal/replica/tablet"
	"github.com/quorddb/quord/internal/serving/participant"
	"github.com/quorddb/quord/internal/serving/router"
)

// Submit accepts requests from clients. Each request ends within the request timeout. A write that waits for earlier ones has that time
// from the latest write that its tablet has completed.
func (c *Core) Submit(reqs []*request.Request) {
	if len(reqs) > 0 {
		c.usedAt = c.now.Mono
	}
	c.router.Together(c.Rules().OneLook, func() { // a leader of an earlier format would let merged reads wait for locks
		for _, r := range reqs {
			c.submit(r)
		}
	})
}

// TryRead evaluates a read on the calling goroutine if the read lease or the level of the request permits it, and reports whether
// it did. mono must be a time after the request arrived, on the clock of Now.
func (c *Core) TryRead(mono time.Duration, r *request.Request) bool {
	return !c.hints.Hides(r) && c.local.TryRead(mono, r)
}

// HasReplica reports whether this node has a replica of a tablet that it can read.
func (c *Core) HasReplica(t uint32) bool { return c.local.HasReplica(t) }

func (c *Core) submit(r *request.Request) {
	var tooLarge *request.Failure
	if r.Write && r.Tablet != System {
		tooLarge = checkArguments(r.Commands, int(c.heavy.Long.Memory())<<20)
	}
	switch {
	case tooLarge != nil:
		r.End(nil, tooLarge)
	case c.fatal != nil:
		r.End(nil, &request.Failure{Outcome: request.Busy, Message: errStopped.Error()})
	case c.tablet(r.Tablet) == nil:
		r.End(nil, &request.Failure{Outcome: request.Busy, Message: "this node is not in a cluster yet"})
	case c.wrongCluster != nil && r.Tablet != System:
		r.End(nil, &request.Failure{Outcome: request.NoMajority, Message: c.wrongCluster.Error()})
	case r.Tablet != System && c.hints.Concerns(r):
		c.hints.Submit(r)
	case r.Tablet != System && r.Write:
		c.router.Enqueue(r)
	default:
		c.router.Submit(r)
	}
}

// serve passes a request to the group of a tablet that this node leads. If it returns request.Accepted, w receives the
// outcome. Otherwise the commands were not executed. known is the sender's knowledge of the tablet. copies is that of the
// request.Request.
func (c *Core) serve(p *tabletState, known request.Known, write bool, copies uint8, id statemachine.RequestID, commands []request.Command, w tablet.Waiter) request.Outcome {
	g := p.group
	if g == nil || !g.Leading() {
		return request.NotLeader
	}
	route := routeOf(commands)
	if known.Coordinated || route == eval.ToStep || c.txn.participant.Concerns(g) {
		if write && !known.Coordinated && route != eval.ToStep && !c.node.HasMajority(g) {
			return request.NoMajority // its locks cannot end, and Busy would keep the write from becoming a hint
		}
		var o request.Outcome
		if w, o = c.txn.intercept(g, write, participant.Write{Known: known, Copies: copies, ID: id, Commands: commands}, w); w == nil {
			return o
		}
	}
	if o := c.checkLayout(p, known.Layout, commands); o != request.Accepted && !(write && g.Knows(id)) {
		return o
	}
	if known.End != g.Slots().End && statemachine.ConcernsAllSlots(commands) {
		switch {
		case known.End < g.Slots().End:
			return request.Busy // this replica has yet to apply a split
		case !write || !g.Knows(id):
			return request.Moved
		}
	}
	switch route {
	case eval.ToSplit:
		return c.serveSplit(p, commands, w)
	case eval.ToStored:
		w = countStored(p, commands, w)
	case eval.ToWait:
		if wait, waited, ok := commands[0].Spec.ConditionTimes(commands[0].Args); ok {
			return c.waits.Await(p.id, commands, wait, waited, w)
		}
	}
	leased := false
	if !write {
		end, _ := g.Lease(c.now.Mono)
		leased = c.now.Mono < end
	}
	if !leased && !c.node.HasMajority(g) {
		return request.NoMajority
	}
	if write && p.id != System {
		refusal, full := c.checkRoom(p, commands)
		if refusal != request.Accepted {
			return refusal
		}
		g.Full, g.FullKeyspaces = full, c.limit.keeper.Full()
	}
	if copies > 0 && write {
		w = c.copies.Wrap(&p.held, g, copies, commands, w)
	}
	if write {
		w = c.waits.NoteAttempt(p.id, commands, w)
	}
	if g.Quiescent() || !p.led {
		c.observeClocks(p) // the tablet's time may be outdated after a quiescent period or an election
	}
	var o request.Outcome
	switch {
	case !write && route == eval.ToCut:
		o = c.backups.Serve(g, commands, w)
	case write && route == eval.ToTime:
		o = g.SetTime(c.now.Mono, id, c.clocks.Of, w)
	case write && p.id == System:
		o = g.Write(c.now.Mono, id, commands, w)
	case write:
		o = c.heavy.Propose(g, id, commands, w)
	default:
		o = g.Read(c.now.Mono, commands, w)
	}
	if o == request.Accepted {
		c.touch(p)
		p.usage.requests++
		if write {
			p.usage.requests += uint64(len(commands) - 1) // it may be the writes of as many clients
			p.usage.written += uint64(len(commands))
		}
	}
	return o
}

// routeOf returns the handler of a request. Only a condition keeps its own among other commands.
func routeOf(commands []request.Command) eval.Route {
	if s := commands[0].Spec; s != nil && (len(commands) == 1 || s.Route == eval.ToWait) {
		return s.Route
	}
	return eval.ToData
}

// read is like serve for reads, but lets another goroutine evaluate those that may take long. from is the node that asks, and id its
// number for the request; 0 for this node.
func (c *Core) read(p *tabletState, known request.Known, from ident.NodeID, id uint64, commands []request.Command, w tablet.Waiter) request.Outcome {
	if p.id != System && p.group != nil && !statemachine.IsStep(commands) && c.long.IsLong(p.group, commands) {
		return c.long.Start(p.group, known, from, id, commands, w)
	}
	return c.serve(p, known, false, 0, statemachine.RequestID{}, commands, w)
}

// remoteWaiter is the tablet.Waiter for a request from another node. It sends the response.
type remoteWaiter struct {
	core   *Core
	node   ident.NodeID
	id     uint64
	write  bool
	tablet *tabletState
	// applied is the position of another replica that has given the replies to a quorum read, or 0.
	applied uint64
	lookups wire.Lookups
	merged  bool // the request has the reads of several clients
}

// Shared implements tablet.SharedWaiter.
func (w *remoteWaiter) Shared() bool { return w.merged }

// AskedBy returns the node that waits, see waits.Waits.NodeDown.
func (w *remoteWaiter) AskedBy() ident.NodeID { return w.node }

// LookedUp implements tablet.CountingWaiter.
func (w *remoteWaiter) LookedUp(found, missed uint64) {
	w.lookups.Add(wire.Lookups{Found: found, Missed: missed})
}

// Ended implements tablet.Waiter.
func (w *remoteWaiter) Ended(o request.Outcome, replies [][]byte) {
	if w.merged && !router.FitMergedRead(replies) {
		o = request.Busy
	}
	if o != request.Done {
		w.core.out.Add(w.node, false, w.tablet.refusal(w.id, o))
		return
	}
	m := wire.Response{ID: w.id, Outcome: o, Replies: statemachine.AppendReplies(nil, replies)}
	if g := w.tablet.group; g != nil {
		m.Epoch, m.Applied = g.Descriptor().Epoch, g.Applied()
		m.Applied = max(m.Applied, w.applied)
		if len(g.Layout().AllWritable()) > 0 {
			m.Time = g.Recorded()
			if g.Leading() {
				m.Time = g.Time(w.core.now.Mono)
			}
		}
	}
	switch tooLong := len(m.Replies) > maxReplies && !w.core.out.Long.Allowed; {
	case tooLong && w.write:
		m = wire.Response{ID: w.id, Outcome: request.Forgotten} // the write was applied, so it must not look refused
	case tooLong:
		m = wire.Response{ID: w.id, Outcome: request.Invalid, Text: fmt.Sprintf(
			"the reply takes %d bytes, and one node sends another %d at most: ask for fewer keys at a time", len(m.Replies), maxReplies)}
	case w.core.Format().Has(format.LookupsAtClient): // the node of the client counts them
		m.Lookups = w.lookups
		w.core.lookupsForOthers.Add(w.lookups)
	}
	if !w.write {
		w.core.deferred.replyBytes += len(m.Replies)
	}
	w.core.out.Add(w.node, false, &m)
}

// refusal returns the response with an outcome other than request.Done.
func (p *tabletState) refusal(id uint64, o request.Outcome) *wire.Response {
	m := &wire.Response{ID: id, Outcome: o}
	switch {
	case o != request.Moved:
	case p.group == nil:
		m.Outcome = request.Busy // this node has lost its replica, and another one knows the slots
	default:
		m.End, m.Layout = p.group.Slots().End, p.group.Layout()
	}
	return m
}

// maxReplies bounds the replies that have to fit into a frame, in bytes.
const maxReplies = wire.MaxReplies

// handleRequest handles a request from another node.
func (c *Core) handleRequest(from ident.NodeID, m *wire.Request) {
	answer := wire.Response{ID: m.ID, Outcome: request.NotLeader}
	p := c.namedTablet(m.Tablet)
	if p == nil {
		c.out.Add(from, false, &answer)
		return
	}
	if m.Tablet != System {
		c.usedAt = c.now.Mono
	}
	asker := from
	if !m.ForwardedFor.IsZero() && c.members.IsMember(from) {
		asker = m.ForwardedFor
	}
	quorum := m.Quorum && !m.Write && p.group != nil && !c.quorums.AnswersAlone(p.group, m.Replicas)
	if !quorum && (p.group == nil || !p.group.Leading()) {
		c.router.Redirect(from, asker, m)
		return
	}
	if m.Tablet != System && !c.members.IsMember(asker) {
		// The request may come through a member from a new member that this node does not know yet. A retry will
		// succeed.
		leader, _ := c.router.Leader(System)
		c.members.FetchAdmission(leader)
		answer.Outcome = request.Busy
		c.out.Add(from, false, &answer)
		return
	}
	commands, err := statemachine.DecodeCommands(m.Commands)
	if err == nil && m.Known.Coordinated {
		err = checkCoordinated(m.Tablet, m.Write, commands)
	} else if err == nil {
		err = checkCommands(m.Tablet, m.Write, commands)
	}
	if err == nil && !c.members.IsMember(asker) {
		err = onlyAdmits(asker, c.cfg.AsksForToken, commands)
	}
	if err != nil {
		answer.Outcome, answer.Text = request.Invalid, err.Error()
		c.out.Add(from, false, &answer)
		return
	}
	if !m.Write && m.Tablet != System && c.deferRead(from, m, commands) {
		return
	}
	id := statemachine.RequestID{Node: asker, Boot: m.Boot, Number: m.Number, Low: m.Low}
	w := &remoteWaiter{core: c, node: from, id: m.ID, write: m.Write, tablet: p, merged: router.IsMergedRead(m, commands)}
	if w.merged && c.long.IsLong(p.group, commands) || m.Yields && c.waits.MustYield(p.id, commands) {
		c.out.Add(from, false, p.refusal(m.ID, request.Busy))
		return
	}
	if w.merged {
		p.usage.requests += uint64(len(commands) - 1)
	}
	var o request.Outcome
	switch {
	case quorum:
		o = c.quorums.Start(p.id, m.Known, m.Replicas, commands, w)
	case m.Write:
		o = c.serve(p, m.Known, true, m.Copies, id, commands, w)
	default:
		o = c.read(p, m.Known, from, m.ID, commands, w)
	}
	if o != request.Accepted {
		c.out.Add(from, false, p.refusal(m.ID, o))
	}
}

// onlyAdmits returns an error unless the commands only ask for the admission of the given node, with a join token if
// this node asks for one. A node that is not a member may change nothing else in the registry.
func onlyAdmits(node ident.NodeID, asksForToken bool, commands []request.Command) error {
	for _, cmd := range commands {
		change, err := registry.DecodeCommand(cmd.Args[1])
		if err != nil {
			return err
		}
		if change.Admit == nil || change.Admit.Joiner.ID != node {
			return fmt.Errorf("node %s is no member of this cluster: it may only ask to be admitted", node)
		}
		if asksForToken && len(change.Admit.Token) == 0 {
			return fmt.Errorf("node %s has to ask for its admission with a join token", node)
		}
	}
	return nil
}

// checkCommands returns an error if another node's commands must not enter a tablet's log. Every replica evaluates the
// log, so it may hold only commands that all of them know. The replicas themselves refuse keys of other tablets.
func checkCommands(t uint32, write bool, commands []request.Command) error {
	if len(commands) == 0 {
		return errors.New("a request has no commands")
	}
	for _, cmd := range commands {
		if t == System {
			if string(cmd.Args[0]) != systemCommand || len(cmd.Args) != 2 {
				return fmt.Errorf("the system group takes %s and one argument, not '%.32s' and %d", systemCommand, cmd.Args[0], len(cmd.Args)-1)
			}
			if _, err := registry.DecodeCommand(cmd.Args[1]); err != nil {
				return err
			}
			continue
		}
		spec := cmd.Spec
		if spec == nil || spec.Eval == nil {
			return fmt.Errorf("the leader does not know the command '%.64s'", cmd.Args[0])
		}
		if !spec.CheckArity(len(cmd.Args)) {
			return fmt.Errorf("wrong number of arguments for '%.64s'", cmd.Args[0])
		}
		if spec.IsWrite() != write {
			return fmt.Errorf("'%.64s' came among commands of the other kind", cmd.Args[0])
		}
		if err := cmd.CheckNested(); err != nil {
			return err
		}
	}
	return nil
}
