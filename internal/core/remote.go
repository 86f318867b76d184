package core

import (
	"errors"
	"fmt"

	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/base/ident"
	"github.com/quorddb/quord/internal/cluster/registry"
	"github.com/quorddb/quord/internal/cluster/wire"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/replica/statemachine"
	"github.com/quorddb/quord/internal/replica/tablet"
	"github.com/quorddb/quord/internal/serving/router"
)

// remoteWaiter is the tablet.Waiter for a request from another node. It sends the response.
type remoteWaiter struct {
	core   *Core
	node   ident.NodeID
	id     uint64
	write  bool
	tablet *tabletState
	notes  tablet.ReadNotes
	merged bool // the request has the reads of several clients
	// commands are those of the request, and workBefore is the count of Core.Work at its arrival.
	commands   []request.Command
	workBefore uint64
}

// CountLookups implements tablet.LookupCounter.
func (w *remoteWaiter) CountLookups(found, missed uint64) {
	w.notes.Found += found
	w.notes.Missed += missed
}

// MovedUp implements coordinator.Patient.
func (w *remoteWaiter) MovedUp() {
	w.core.out.Add(w.node, false, &wire.Response{ID: w.id, Outcome: request.Accepted})
}

// Ended implements tablet.Waiter.
func (w *remoteWaiter) Ended(o request.Outcome, replies [][]byte) {
	if w.merged && !router.FitMergedRead(replies) {
		o = request.Unmerged
	}
	if o != request.Done {
		w.core.out.Add(w.node, false, w.tablet.refusal(w.id, o))
		return
	}
	m := wire.Response{ID: w.id, Outcome: o, Replies: statemachine.AppendReplies(nil, replies), Dry: w.notes.Dry}
	if g := w.tablet.group; g != nil {
		m.Epoch, m.Applied = g.Descriptor().Epoch, g.Applied()
		m.Applied = max(m.Applied, w.notes.Applied)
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
		m.Lookups = wire.Lookups{Found: w.notes.Found, Missed: w.notes.Missed}
		w.core.lookupsForOthers.Add(m.Lookups)
	}
	if !w.write {
		w.core.deferred.replyBytes += len(m.Replies)
	}
	w.tellWork()
	if mark, due := w.core.notices.Announce(w.node); due {
		w.core.out.Add(w.node, false, (*wire.Invalidations)(&mark))
	}
	w.core.out.Add(w.node, false, &m)
}

// refusal returns the response with an outcome other than request.Done.
func (p *tabletState) refusal(id uint64, o request.Outcome) *wire.Response {
	switch {
	case o != request.Moved:
		return wire.Refusal(id, o)
	case p.group == nil:
		return wire.Refusal(id, request.MembersChanging) // this node has lost its replica, and another one knows the slots
	}
	return &wire.Response{ID: id, Outcome: o, End: p.group.Slots().End, Layout: p.group.Layout()}
}

// maxReplies bounds the replies that have to fit into a frame, in bytes.
const maxReplies = wire.MaxReplies

// handleRequest handles a request from another node. fetched is true for a read that has waited for its cold keys.
func (c *Core) handleRequest(from ident.NodeID, m *wire.Request, fetched bool) {
	answer := wire.Response{ID: m.ID, Outcome: request.NotLeader}
	p := c.namedTablet(m.Tablet)
	if p == nil {
		c.out.Add(from, false, &answer)
		return
	}
	if m.Tablet != System {
		noteUse(c, len(m.Commands))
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
		c.out.Add(from, false, wire.Refusal(m.ID, request.MembersChanging))
		return
	}
	commands, err := statemachine.DecodeCommands(m.Commands)
	if err == nil && m.Known.Coordinated {
		err = checkCoordinated(m.Tablet, m.Write, commands)
	} else if err == nil {
		err = checkCommands(m.Tablet, m.Write, commands)
	}
	if err == nil && !c.members.IsMember(asker) {
		err = onlyAdmits(asker, c.members.AsksForToken(), commands)
	}
	if err != nil {
		answer.Outcome, answer.Text = request.Invalid, err.Error()
		c.out.Add(from, false, &answer)
		return
	}
	if !m.Write && m.Tablet != System && (c.deferRead(from, m, commands, fetched) || !fetched && c.fetchRemote(from, m, p, commands)) {
		return
	}
	w := &remoteWaiter{core: c, node: from, id: m.ID, write: m.Write, tablet: p, merged: router.IsMergedRead(m, commands)}
	w.commands, w.workBefore = commands, c.Work().Count()
	r := tablet.Request{
		Commands: commands, Waiter: w, Known: m.Known, From: from, Ticket: m.ID, Merged: w.merged, Notes: &w.notes, Fetched: true,
		ID: statemachine.RequestID{Node: asker, Boot: m.Boot, Number: m.Number, Low: m.Low}, Copies: m.Copies, First: m.First, Urgent: m.Urgent,
	}
	if m.Left > 0 {
		r.Deadline = c.now.Mono + m.Left
	}
	var o request.Outcome
	switch {
	case r.Merged && c.long.IsLong(p.group, commands):
		o = request.Unmerged
	case m.Yields && c.waits.MustYield(p.id, commands):
		o = request.Yielded
	case quorum:
		o = c.quorums.Start(p.id, m.Replicas, &r)
	case m.Write:
		o = c.serveWrite(p, &r)
	default:
		o = c.serveRead(p, &r)
	}
	if o != request.Accepted {
		c.out.Add(from, false, p.refusal(m.ID, o))
	} else if r.Merged {
		p.usage.requests += uint64(len(commands) - 1)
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
		if spec.IsWrite() != (write && cmd.Enclosed == 0) {
			return fmt.Errorf("'%.64s' came among commands of the other kind", cmd.Args[0])
		}
		if err := cmd.CheckNested(); err != nil {
			return err
		}
	}
	return nil
}
