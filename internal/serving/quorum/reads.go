package quorum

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
	"github.com/quorddb/quord/internal/replica/tabletime"
	"github.com/quorddb/quord/internal/serving"
	"github.com/quorddb/quord/internal/serving/longread"
)

const (
	// askMoreAfter is how long a quorum read waits for the replicas that it has asked, before it asks the others.
	askMoreAfter = 5 * time.Millisecond
	// quorumReadTimeout is how long a quorum read lasts. After it, the router tries again.
	quorumReadTimeout = 200 * time.Millisecond
	// lateFor is how long a replica that was late is asked only if the others are not enough.
	lateFor = time.Second
	// Limit bounds the quorum reads under way on this node.
	Limit = 1 << 14
)

// Host is the node that reads, or whose replicas answer.
type Host interface {
	// Read passes a read to the replica, if it leads. If it returns request.Accepted, the waiter receives the outcome.
	Read(t uint32, r tablet.Request) request.Outcome
	// Seen reports that a client is about to get the replies of another node's replica, which had applied the log up to an index.
	Seen(t uint32, applied uint64)
	// Admit reports whether the commands of another node are valid reads, and whether this turn has room for their replies.
	Admit(t uint32, commands []request.Command) bool
	// Sent reports the size of the replies that another node is sent.
	Sent(bytes int)
}

// Reads holds the quorum reads under way.
type Reads struct {
	host Host
	long *longread.Reads
	node *serving.Host

	next uint64
	open map[uint64]*quorumRead
	// order has the reads in the order of their ids. Ended ones are removed by Tick.
	order []*quorumRead
	late  map[ident.NodeID]time.Duration // when a node was last late
}

// New returns a Reads without reads.
func New(node *serving.Host, host Host, long *longread.Reads) Reads {
	return Reads{node: node, host: host, long: long, next: serving.FirstTicket(node.Boot), open: map[uint64]*quorumRead{}, late: map[ident.NodeID]time.Duration{}}
}

// Len returns the number of reads that Tick has yet to look at.
func (c *Reads) Len() int { return len(c.order) }

// quorumRead is one read under way.
type quorumRead struct {
	all      *Reads
	id       uint64
	tablet   uint32
	known    request.Known
	commands []request.Command
	encoded  []byte // the commands
	keys     statemachine.ReadSet
	waiter   tablet.Waiter
	notes    *tablet.ReadNotes // may be nil
	begun    time.Duration

	read    Read
	asked   []ident.NodeID // nodes that have not refused
	refused []ident.NodeID

	// The node that executes the read once it has applied the log up to index, or zero. Its descriptor must have this epoch then.
	executing    ident.NodeID
	index, epoch uint64
}

// Start executes reads with the answers of several replicas; 0 stands for a majority. It needs a replica on this node. If it
// returns request.Accepted, the waiter receives the outcome.
func (c *Reads) Start(t uint32, replicas uint8, r *tablet.Request) request.Outcome {
	g := c.node.Replica(t)
	if g == nil || !g.Initialized() {
		return request.NotLeader
	}
	if c.AnswersAlone(g, replicas) || !executableHere(g, r.Known, r.Commands) {
		return c.host.Read(t, *r)
	}
	if c.long.VeryLong(g, r.Commands) {
		return request.NotLeader
	}
	if len(c.order) >= Limit {
		return request.QueueFull
	}
	c.next++
	q := &quorumRead{
		all: c, id: c.next, tablet: t, known: r.Known, commands: r.Commands, keys: statemachine.NewReadSet(r.Commands),
		waiter: r.Waiter, notes: r.Notes, begun: c.node.Now, read: Read{Replicas: int(replicas)},
	}
	c.open[q.id] = q
	c.order = append(c.order, q)
	q.step()
	return request.Accepted
}

// AnswersAlone reports whether this node's replica leads with a lease, which is the answer of a majority.
func (c *Reads) AnswersAlone(g *tablet.Group, replicas uint8) bool {
	end, _ := g.Lease(c.node.Now)
	return c.node.Now < end && int(replicas) <= g.Descriptor().LeastMajority()
}

// executableHere reports whether any replica can execute these commands: it has to find the keys in the same slots as their sender,
// and the commands must not need the leader.
func executableHere(g *tablet.Group, known request.Known, commands []request.Command) bool {
	if known.Layout != request.AnyLayout && known.Layout != g.Layout().Number() || known.End != g.Slots().End || g.Moves(commands) {
		return false
	}
	for _, cmd := range commands {
		if cmd.Spec == nil || cmd.Args[0][0] == '_' {
			return false
		}
	}
	return true
}

// group returns this node's replica of the tablet, or nil.
func (q *quorumRead) group() *tablet.Group { return q.all.node.Replica(q.tablet) }

// step executes the next step.
func (q *quorumRead) step() {
	c, g := q.all, q.group()
	if g == nil {
		q.end(request.NotLeader, nil)
		return
	}
	own, ok := g.Position(&q.keys)
	if !ok {
		q.end(request.NotLeader, nil)
		return
	}
	switch d := q.read.Decide(c.node.Self, own, g.Descriptor()); d.Step {
	case Ask:
		q.ask(own.Applied, false)
	case GiveUp:
		q.end(request.NotLeader, nil)
	case Reply:
		q.reply(d.Index, d.Replies)
	case Execute:
		q.executing, q.index, q.epoch = d.Node, d.Index, g.Descriptor().Epoch
		if leader, ok := g.Leader(); ok && c.node.Live(leader) && (d.Node != c.node.Self || own.Applied < d.Index) {
			q.executing = leader // it is the first to know that an entry is committed
		}
		if q.executing != c.node.Self {
			c.node.Out.Add(q.executing, false, q.message(own.Applied, d.Index))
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
		if o := c.readAt(g, d.Index, commands, q); o != request.Accepted {
			q.end(o, nil)
		}
	}
}

// ask asks as many replicas as are needed, or all. The leader comes first, because the others learn only with its next message that an
// entry is committed. Replicas that were late recently come last.
func (q *quorumRead) ask(applied uint64, all bool) {
	c, d := q.all, q.group().Descriptor()
	var others []ident.NodeID
	needed := q.read.Replicas
	if needed == 0 {
		needed = d.CountVoters()/2 + 1
	}
	if own, _ := d.Find(c.node.Self); own.Role.Votes() {
		needed--
	}
	needed -= len(q.asked)
	for _, r := range d.Replicas {
		if r.Node != c.node.Self && r.Role.Votes() && c.node.Live(r.Node) && !slices.Contains(q.asked, r.Node) && !slices.Contains(q.refused, r.Node) {
			others = append(others, r.Node)
		}
	}
	if len(others) < needed || len(others)+len(q.asked) == 0 {
		q.fallShort(1+len(q.asked)+len(others), request.NoMajority)
		return
	}
	if len(others) > 1 {
		leader, _ := q.group().Leader()
		first := int(q.id % uint64(len(others)))
		others = append(others[first:], others[:first]...)
		lateAt := func(n ident.NodeID) time.Duration {
			at, late := c.late[n]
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
		c.node.Out.Add(n, false, q.message(applied, 0))
	}
}

// fallShort ends the read because too few replicas answer. If the client wants more than a majority, it is told their number.
// Otherwise the outcome is o, and the router tries again.
func (q *quorumRead) fallShort(answers int, o request.Outcome) {
	if g := q.group(); g == nil || q.read.Replicas <= g.Descriptor().LeastMajority() {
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

// readAt executes reads at this node's replica once it has applied the log up to an index. If the replica's time is far behind the wall
// clock, as after a start, any key may have expired. Only the leader can decide that, so the read is left to it.
func (c *Reads) readAt(g *tablet.Group, index uint64, commands []request.Command, w tablet.Waiter) request.Outcome {
	if c.node.Clock.Wall-g.Time(c.node.Now) > tabletime.StepLimit.Milliseconds() {
		w.Ended(request.NotLeader, nil)
		return request.Accepted
	}
	o := g.ReadAt(c.node.Now, index, commands, w)
	c.node.Touch(g.Tablet()) // it may have to delete an expired key first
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
	return &wire.ReplicaRead{ID: q.id, Tablet: q.tablet, Known: q.known, Applied: applied, Index: index, Commands: q.encode()}
}

// reply ends the read with the replies of another node's replica, which had applied the log up to an index.
func (q *quorumRead) reply(applied uint64, encoded []byte) {
	replies, err := statemachine.DecodeReplies(encoded)
	if err != nil || len(replies) == 0 || len(replies) > len(q.commands) {
		q.end(request.NotLeader, nil)
		return
	}
	q.all.host.Seen(q.tablet, applied)
	if q.notes != nil {
		q.notes.Applied = applied
	}
	q.end(request.Done, replies)
}

// Ended implements tablet.Waiter, for reads that this node's replica executes.
func (q *quorumRead) Ended(o request.Outcome, replies [][]byte) {
	if g := q.group(); o == request.Done && (g == nil || g.Descriptor().Epoch != q.epoch) {
		o = request.NotLeader // the members have changed, so others may have been needed
	}
	q.end(o, replies)
}

func (q *quorumRead) end(o request.Outcome, replies [][]byte) {
	if q.all.open[q.id] != q {
		return
	}
	delete(q.all.open, q.id)
	if o != request.Done {
		replies = nil
	}
	q.waiter.Ended(o, replies)
	q.commands, q.encoded, q.waiter, q.read = nil, nil, nil, Read{}
}

// Receive implements serving.Service.
func (c *Reads) Receive(from ident.NodeID, m any) {
	switch m := m.(type) {
	case *wire.ReplicaRead:
		c.handleRead(from, m)
	case *wire.ReplicaReply:
		c.handleReply(from, m)
	}
}

// handleReply handles the answer of another node's replica.
func (c *Reads) handleReply(from ident.NodeID, m *wire.ReplicaReply) {
	q := c.open[m.ID]
	if q == nil {
		return
	}
	delete(c.late, from)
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

// NodeDown handles a lost connection.
func (c *Reads) NodeDown(node ident.NodeID) {
	for _, q := range slices.Clone(c.order) {
		if c.open[q.id] == q {
			q.lose(node)
		}
	}
}

// Next implements serving.Service.
func (c *Reads) Next() time.Duration {
	if len(c.order) == 0 {
		return tablet.Never
	}
	return c.node.Now
}

// Tick asks more replicas if some are late, and ends reads that take too long.
func (c *Reads) Tick() {
	all := c.order
	c.order = nil
	for _, q := range all {
		if c.open[q.id] != q {
			continue
		}
		switch age := c.node.Now - q.begun; {
		case age >= c.node.Links.Wait(quorumReadTimeout, 4):
			q.expire()
			continue
		case age >= askMoreAfter && q.executing.IsZero() && q.group() != nil:
			for _, n := range q.asked {
				if !q.read.Answered(n) {
					c.late[n] = c.node.Now
				}
			}
			q.ask(q.group().Applied(), true)
		}
		c.order = append(c.order, q)
	}
	for n, at := range c.late {
		if c.node.Now >= at+lateFor {
			delete(c.late, n)
		}
	}
}
