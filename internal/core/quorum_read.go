package core

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/quorddb/quord/internal/base/ident"
	"github.com/quorddb/quord/internal/cluster/wire"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/redis/resp"
	"github.com/quorddb/quord/internal/replica/statemachine"
	"github.com/quorddb/quord/internal/replica/tablet"
	"github.com/quorddb/quord/internal/serving/quorum"
)

// Reads at the level request.Quorum need no leader. A node with a replica asks others for their positions, and for the replies if
// their state is newer than its own (package quorum). A node without a replica passes the read to one that has one. A read that
// replicas cannot answer ends with request.NotLeader, and the router sends it to the leader.

const (
	// askMoreAfter is how long a quorum read waits for the replicas that it has asked, before it asks the others.
	askMoreAfter = 5 * time.Millisecond
	// quorumReadTimeout is how long a quorum read lasts. After it, the router tries again.
	quorumReadTimeout = 200 * time.Millisecond
	// lateFor is how long a replica that was late is asked only if the others are not enough.
	lateFor = time.Second
	// maxQuorumReads bounds the quorum reads under way on this node.
	maxQuorumReads = 1 << 14
	// quorumBootShift is the number of bits for the ids of one process, so that a late reply to an earlier one is not mistaken.
	quorumBootShift = 40
)

// quorumReads holds the quorum reads under way.
type quorumReads struct {
	next uint64
	open map[uint64]*quorumRead
	// order has the reads in the order of their ids. Ended ones are removed by tickQuorumReads.
	order []*quorumRead
	late  map[ident.NodeID]time.Duration // when a node was last late
}

// quorumRead is one read under way.
type quorumRead struct {
	core     *Core
	id       uint64
	tablet   *tabletState
	known    request.Known
	commands []request.Command
	encoded  []byte // the commands
	keys     statemachine.ReadSet
	waiter   tablet.Waiter
	begun    time.Duration

	read    quorum.Read
	asked   []ident.NodeID // nodes that have not refused
	refused []ident.NodeID

	// The node that executes the read once it has applied the log up to index, or zero. Its descriptor must have this epoch then.
	executing    ident.NodeID
	index, epoch uint64
}

// readQuorum executes reads with the answers of several replicas; 0 stands for a majority. It needs a replica on this node. If it
// returns request.Accepted, w receives the outcome.
func (c *Core) readQuorum(p *tabletState, known request.Known, replicas uint8, commands []request.Command, w tablet.Waiter) request.Outcome {
	g, open := p.group, &c.quorums
	if g == nil || !g.Initialized() {
		return request.NotLeader
	}
	if c.answersAlone(g, replicas) || !c.executableHere(g, known, commands) {
		return c.read(p, known, c.self, 0, commands, w)
	}
	if c.long.VeryLong(p.group, commands) {
		return request.NotLeader
	}
	if len(open.order) >= maxQuorumReads {
		return request.Busy
	}
	open.next++
	q := &quorumRead{
		core: c, id: open.next, tablet: p, known: known, commands: commands, keys: statemachine.NewReadSet(commands), waiter: w, begun: c.now.Mono,
		read: quorum.Read{Replicas: int(replicas)},
	}
	open.open[q.id] = q
	open.order = append(open.order, q)
	q.step()
	return request.Accepted
}

// answersAlone reports whether this node's replica leads with a lease, which is the answer of a majority.
func (c *Core) answersAlone(g *tablet.Group, replicas uint8) bool {
	end, _ := g.Lease(c.now.Mono)
	return c.now.Mono < end && int(replicas) <= g.Descriptor().LeastMajority()
}

// executableHere reports whether any replica can execute these commands: it has to find the keys in the same slots as their sender,
// and the commands must not need the leader.
func (c *Core) executableHere(g *tablet.Group, known request.Known, commands []request.Command) bool {
	if known.Layout != request.AnyLayout && known.Layout != g.Layout().Number() || known.End != g.Slots().End || g.Layout() != nil && g.Layout().Changing {
		return false
	}
	for _, cmd := range commands {
		if cmd.Spec == nil || cmd.Args[0][0] == '_' {
			return false
		}
	}
	return true
}

// step executes the next step.
func (q *quorumRead) step() {
	c, g := q.core, q.tablet.group
	if g == nil {
		q.end(request.NotLeader, nil)
		return
	}
	own, ok := g.Position(&q.keys)
	if !ok {
		q.end(request.NotLeader, nil)
		return
	}
	switch d := q.read.Decide(c.self, own, g.Descriptor()); d.Step {
	case quorum.Ask:
		q.ask(own.Applied, false)
	case quorum.GiveUp:
		q.end(request.NotLeader, nil)
	case quorum.Reply:
		q.reply(d.Index, d.Replies)
	case quorum.Execute:
		q.executing, q.index, q.epoch = d.Node, d.Index, g.Descriptor().Epoch
		if leader, ok := g.Leader(); ok && c.members.Live(leader) && (d.Node != c.self || own.Applied < d.Index) {
			q.executing = leader // it is the first to know that an entry is committed
		}
		if q.executing != c.self {
			c.out.Add(q.executing, false, q.message(own.Applied, d.Index))
			return
		}
		commands := q.commands
		if own.Applied < d.Index { // the client may use the memory again before the replica is so far
			var err error
			commands, err = statemachine.DecodeCommands(q.encode())
			if err != nil {
				q.end(request.NotLeader, nil)
				return
			}
		}
		if o := c.readAt(q.tablet, d.Index, commands, q); o != request.Accepted {
			q.end(o, nil)
		}
	}
}

// ask asks as many replicas as are needed, or all. The leader comes first, because the others learn only with its next message that an
// entry is committed. Replicas that were late recently come last.
func (q *quorumRead) ask(applied uint64, all bool) {
	c, d := q.core, q.tablet.group.Descriptor()
	var others []ident.NodeID
	needed := q.read.Replicas
	if needed == 0 {
		needed = d.CountVoters()/2 + 1
	}
	if own, _ := d.Find(c.self); own.Role.Votes() {
		needed--
	}
	needed -= len(q.asked)
	for _, r := range d.Replicas {
		if r.Node != c.self && r.Role.Votes() && c.members.Live(r.Node) && !slices.Contains(q.asked, r.Node) && !slices.Contains(q.refused, r.Node) {
			others = append(others, r.Node)
		}
	}
	if len(others) < needed || len(others)+len(q.asked) == 0 {
		q.fallShort(1+len(q.asked)+len(others), request.NoMajority)
		return
	}
	if len(others) > 1 {
		leader, _ := q.tablet.group.Leader()
		first := int(q.id % uint64(len(others)))
		others = append(others[first:], others[:first]...)
		lateAt := func(n ident.NodeID) time.Duration {
			at, late := c.quorums.late[n]
			if !late && n == leader {
				return -1
			}
			return at
		}
		slices.SortStableFunc(others, func(a, b ident.NodeID) int { return cmp.Compare(lateAt(a), lateAt(b)) })
	}
	if !all && !d.Joint {
		others = others[:max(0, min(needed, len(others)))]
	}
	for _, n := range others {
		q.asked = append(q.asked, n)
		c.out.Add(n, false, q.message(applied, 0))
	}
}

// fallShort ends the read because too few replicas answer. If the client wants more than a majority, it is told their number.
// Otherwise the outcome is o, and the router tries again.
func (q *quorumRead) fallShort(answers int, o request.Outcome) {
	if g := q.tablet.group; g == nil || q.read.Replicas <= g.Descriptor().LeastMajority() {
		q.end(o, nil)
		return
	}
	f := request.Failure{Outcome: request.NoQuorum, Message: fmt.Sprintf("%d of %d replicas answered", answers, q.read.Replicas)}
	replies := make([][]byte, len(q.commands))
	for i := range replies {
		replies[i] = resp.AppendError(nil, f.Error())
	}
	q.end(request.Done, replies)
}

// expire ends the read because it has lasted too long.
func (q *quorumRead) expire() {
	if !q.executing.IsZero() {
		q.end(request.Unknown, nil)
		return
	}
	answers := 1
	for _, n := range q.asked {
		if q.read.Answered(n) {
			answers++
		}
	}
	q.fallShort(answers, request.Unknown)
}

// readAt executes reads at this node's replica once it has applied the log up to an index.
func (c *Core) readAt(p *tabletState, index uint64, commands []request.Command, w tablet.Waiter) request.Outcome {
	o := p.group.ReadAt(c.now.Mono, index, commands, w)
	c.touch(p) // it may have to delete an expired key first
	return o
}

// encode returns the encoded commands. They stay valid after the end of the read.
func (q *quorumRead) encode() []byte {
	if q.encoded == nil {
		q.encoded = statemachine.AppendCommands(make([]byte, 0, 64), q.commands)
	}
	return q.encoded
}

func (q *quorumRead) message(applied, index uint64) *wire.ReplicaRead {
	return &wire.ReplicaRead{ID: q.id, Tablet: q.tablet.id, Known: q.known, Applied: applied, Index: index, Commands: q.encode()}
}

// reply ends the read with the replies of another node's replica, which had applied the log up to an index.
func (q *quorumRead) reply(applied uint64, encoded []byte) {
	replies, err := statemachine.DecodeReplies(encoded)
	if err != nil || len(replies) == 0 || len(replies) > len(q.commands) {
		q.end(request.NotLeader, nil)
		return
	}
	if q.tablet.reads != nil {
		q.tablet.reads.See(applied)
	}
	if w, remote := q.waiter.(*remoteWaiter); remote {
		w.applied = applied
	}
	q.end(request.Done, replies)
}

// Ended implements tablet.Waiter, for reads that this node's replica executes.
func (q *quorumRead) Ended(o request.Outcome, replies [][]byte) {
	if g := q.tablet.group; o == request.Done && (g == nil || g.Descriptor().Epoch != q.epoch) {
		o = request.NotLeader // the members have changed, so others may have been needed
	}
	q.end(o, replies)
}

func (q *quorumRead) end(o request.Outcome, replies [][]byte) {
	if q.core.quorums.open[q.id] != q {
		return
	}
	delete(q.core.quorums.open, q.id)
	if o != request.Done {
		replies = nil
	}
	q.waiter.Ended(o, replies)
	q.commands, q.encoded, q.waiter, q.read = nil, nil, nil, quorum.Read{}
}

// handleReplicaRead answers another node's question about this node's replica.
func (c *Core) handleReplicaRead(from ident.NodeID, m *wire.ReplicaRead) {
	refuse := &wire.ReplicaReply{ID: m.ID, Outcome: request.NotLeader}
	p := c.namedTablet(m.Tablet)
	if p == nil || p.id == System || p.group == nil || !p.group.Initialized() {
		c.out.Add(from, false, refuse)
		return
	}
	commands, err := statemachine.DecodeCommands(m.Commands)
	if err == nil {
		err = c.checkCommands(m.Tablet, false, commands)
	}
	if err != nil || !c.executableHere(p.group, m.Known, commands) || c.long.VeryLong(p.group, commands) || c.deferred.replyBytes > maxReadBytes {
		c.out.Add(from, false, refuse)
		return
	}
	keys := statemachine.NewReadSet(commands)
	at, ok := p.group.Position(&keys)
	if !ok {
		c.out.Add(from, false, refuse)
		return
	}
	if m.Index == 0 && (at.Pending > 0 || at.Applied < m.Applied) {
		c.out.Add(from, false, replicaReply(m.ID, at, nil))
		return
	}
	w := &replicaWaiter{core: c, node: from, id: m.ID, tablet: p}
	if o := c.readAt(p, m.Index, commands, w); o != request.Accepted {
		c.out.Add(from, false, refuse)
	}
}

func replicaReply(id uint64, at tablet.Position, replies []byte) *wire.ReplicaReply {
	return &wire.ReplicaReply{ID: id, Outcome: request.Done, Replica: at.Replica, Epoch: at.Epoch, Applied: at.Applied, Pending: at.Pending, Replies: replies}
}

// replicaWaiter is the tablet.Waiter of a ReplicaRead. It sends the replies.
type replicaWaiter struct {
	core   *Core
	node   ident.NodeID
	id     uint64
	tablet *tabletState
}

// Ended implements tablet.Waiter.
func (w *replicaWaiter) Ended(o request.Outcome, replies [][]byte) {
	m := &wire.ReplicaReply{ID: w.id, Outcome: o}
	if g := w.tablet.group; o == request.Done && g != nil {
		m = replicaReply(w.id, tablet.Position{Replica: g.Replica(), Epoch: g.Descriptor().Epoch, Applied: g.Applied()}, statemachine.AppendReplies(nil, replies))
	}
	if len(m.Replies) > maxReplies {
		m = &wire.ReplicaReply{ID: w.id, Outcome: request.NotLeader} // the leader explains the error
	}
	w.core.deferred.replyBytes += len(m.Replies)
	w.core.out.Add(w.node, false, m)
}

// handleReplicaReply handles the answer of another node's replica.
func (c *Core) handleReplicaReply(from ident.NodeID, m *wire.ReplicaReply) {
	q := c.quorums.open[m.ID]
	if q == nil {
		return
	}
	delete(c.quorums.late, from)
	switch {
	case q.executing == from && m.Outcome == request.Done && (m.Applied < q.index || len(m.Replies) == 0): // a late answer to the first question
	case q.executing == from && m.Outcome == request.Done && m.Epoch == q.epoch:
		q.reply(m.Applied, m.Replies)
	case q.executing == from:
		q.end(request.NotLeader, nil)
	case !q.executing.IsZero():
	case m.Outcome != request.Done:
		q.lose(from)
	default:
		q.read.Add(from, tablet.Position{Replica: m.Replica, Epoch: m.Epoch, Applied: m.Applied, Pending: m.Pending}, slices.Clone(m.Replies))
		q.step()
	}
}

// lose handles a replica that will not answer. Others are asked in its place.
func (q *quorumRead) lose(node ident.NodeID) {
	i := slices.Index(q.asked, node)
	switch {
	case q.executing == node:
		q.end(request.NotLeader, nil)
	case i >= 0 && q.executing.IsZero():
		q.asked = slices.Delete(q.asked, i, i+1)
		q.refused = append(q.refused, node)
		q.step()
	}
}

// loseQuorumNode handles a lost connection.
func (c *Core) loseQuorumNode(node ident.NodeID) {
	for _, q := range slices.Clone(c.quorums.order) {
		if c.quorums.open[q.id] == q {
			q.lose(node)
		}
	}
}

// tickQuorumReads asks more replicas if some are late, and ends reads that take too long.
func (c *Core) tickQuorumReads() {
	all := c.quorums.order
	c.quorums.order = nil
	for _, q := range all {
		if c.quorums.open[q.id] != q {
			continue
		}
		switch age := c.now.Mono - q.begun; {
		case age >= quorumReadTimeout:
			q.expire()
			continue
		case age >= askMoreAfter && q.executing.IsZero() && q.tablet.group != nil:
			for _, n := range q.asked {
				if !q.read.Answered(n) {
					c.quorums.late[n] = c.now.Mono
				}
			}
			q.ask(q.tablet.group.Applied(), true)
		}
		c.quorums.order = append(c.quorums.order, q)
	}
	for n, at := range c.quorums.late {
		if c.now.Mono >= at+lateFor {
			delete(c.quorums.late, n)
		}
	}
}
