// Package acks holds back the replies to writes that need more replicas than a majority.
//
// A client may want a write on more replicas than a majority (request.Request.Copies). The leader proposes and applies such a
// write like any other, and then holds the replies until enough voters have the log on disk up to that write. Every
// acknowledgement of a follower can release replies. After copiesTimeout, or when too few voters are connected, or this node stops
// leading the tablet, the replies say how many replicas have the write. It stands in any case, because a majority has it.
//
// Concurrency: One goroutine uses a Writes and its Tablets.
package acks

import (
	"fmt"
	"slices"
	"time"

	"github.com/quorddb/quord/internal/redis/command"
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/redis/resp"
	"github.com/quorddb/quord/internal/replica/tablet"
	"github.com/quorddb/quord/internal/serving"
)

const (
	// copiesTimeout is how long replies wait for replicas. It is half the time for which another node waits for this one
	// before it tries the write again, and a tenth of the time that clients wait by default.
	copiesTimeout = 500 * time.Millisecond
	// Limit bounds the writes whose replies wait, and maxHeldBytes the size of these replies. Beyond them, further replies do
	// not wait.
	Limit        = 1 << 16
	maxHeldBytes = 64 << 20
)

// Writes counts the held writes of all tablets.
type Writes struct {
	serving.Passive
	longest time.Duration // that replies wait
	node    *serving.Host

	tablets       []*Tablet // those with held writes
	writes, bytes int
	short         uint64        // writes so far whose replies said that too few replicas have them
	at            time.Duration // no held write has its timeout before
}

// New returns a Writes that holds no write. Replies wait for half of requestTimeout at most.
func New(node *serving.Host, requestTimeout time.Duration) Writes {
	return Writes{node: node, longest: requestTimeout / 2}
}

// Len returns the number of writes whose replies wait.
func (c *Writes) Len() int { return c.writes }

// Short returns the number of writes so far whose replies said that too few replicas have them.
func (c *Writes) Short() uint64 { return c.short }

// Wrap returns the waiter for a write to a tablet that g leads. It passes the replies to w when so many replicas have the write.
func (c *Writes) Wrap(p *Tablet, g *tablet.Group, copies uint8, commands []request.Command, w tablet.Waiter) tablet.Waiter {
	return &copiesWaiter{w, c, p, g, copies, commands}
}

// Tablet holds the writes to one tablet whose replies wait. The zero value holds none.
type Tablet struct {
	stored []uint64 // the latest result of Group.Stored as a leader
	queues []heldQueue
}

// heldQueue holds the writes that need the same number of replicas, in the order of the log. Their timeouts have that order, too.
type heldQueue struct {
	copies uint8
	writes []heldWrite
}

type heldWrite struct {
	*copiesWaiter
	replies [][]byte
	index   uint64 // up to which the log has to be stored; at least that of the write
	until   time.Duration
}

// copiesWaiter is the tablet.Waiter of a write that needs a number of replicas.
type copiesWaiter struct {
	tablet.Waiter
	all      *Writes
	tablet   *Tablet
	group    *tablet.Group
	copies   uint8
	commands []request.Command
}

// Ended implements tablet.Waiter.
func (w *copiesWaiter) Ended(o request.Outcome, replies [][]byte) {
	if o != request.Done || !WroteAny(w.commands, replies) {
		w.Waiter.Ended(o, replies)
		return
	}
	w.all.hold(heldWrite{copiesWaiter: w, replies: replies, index: w.group.Applied()})
}

// WroteAny reports whether one of the commands may have written something, according to its reply.
func WroteAny(commands []request.Command, replies [][]byte) bool {
	for i, reply := range replies {
		spec := commands[i].Spec
		_, refused := command.ParseMissing(reply)
		failed := isError(reply) && !spec.IsScript() // the error of a script does not undo what it has written
		noData := eval.IsNothing(reply) && (spec.Blocking != nil || spec.Flags&eval.Nested != 0)
		if !refused && !failed && !noData {
			return true
		}
	}
	return false
}

// quordPut answers with the number of replicas if its client has asked for a number.
var quordPut = command.Lookup([]byte("quord.put"))

func isError(reply []byte) bool { return len(reply) > 0 && reply[0] == '-' }

// hold sends the replies to an applied write if enough replicas have it, or if there are too few. Otherwise it keeps them.
func (c *Writes) hold(w heldWrite) {
	p := w.tablet
	p.observe(w.group)
	switch {
	case w.replicas() >= int(w.copies):
		w.Waiter.Ended(request.Done, w.replies)
		return
	case c.writes >= Limit || c.bytes >= maxHeldBytes || c.connectedVoters(w.group) < int(w.copies):
		w.fallShort()
		return
	}
	w.until = c.node.Now + min(c.node.Links.Wait(copiesTimeout, 2), c.longest)
	if len(p.queues) == 0 {
		c.tablets = append(c.tablets, p)
	}
	if c.writes == 0 {
		c.at = w.until
	}
	i := slices.IndexFunc(p.queues, func(q heldQueue) bool { return q.copies == w.copies })
	if i < 0 {
		i = len(p.queues)
		p.queues = append(p.queues, heldQueue{copies: w.copies})
	}
	p.queues[i].writes = append(p.queues[i].writes, w)
	c.writes++
	c.bytes += w.size()
}

// size is the size of the replies.
func (w *heldWrite) size() (n int) {
	for _, r := range w.replies {
		n += len(r)
	}
	return n
}

// observe asks the leader how far the voters have the log on disk. What is known stays true after the end of the leadership,
// because all held writes are committed.
func (h *Tablet) observe(g *tablet.Group) {
	if now := g.Stored(h.stored[:0]); len(now) > 0 {
		h.stored = now
	}
}

// replicas returns how many replicas have the write for certain: at least a majority, because it is committed.
func (w *heldWrite) replicas() int {
	stored, n := w.tablet.stored, w.group.Descriptor().LeastMajority()
	for n < len(stored) && stored[n] >= w.index {
		n++
	}
	return n
}

// Release sends the replies to the writes that have reached enough replicas. It is called after each event that may have
// changed which replicas have the log of a tablet.
func (c *Writes) Release(p *Tablet, g *tablet.Group) {
	if len(p.queues) == 0 {
		return
	}
	p.observe(g)
	c.endHeld(p, func(w *heldWrite) bool { return w.replicas() >= int(w.copies) })
}

// endHeld ends the writes to a tablet from the front of each queue, as long as fn returns true.
func (c *Writes) endHeld(p *Tablet, fn func(*heldWrite) bool) {
	var ended []heldWrite
	for i := range p.queues {
		q := &p.queues[i]
		for len(q.writes) > 0 && fn(&q.writes[0]) {
			ended = append(ended, q.writes[0])
			q.writes[0] = heldWrite{}
			q.writes = q.writes[1:]
		}
	}
	p.queues = slices.DeleteFunc(p.queues, func(q heldQueue) bool { return len(q.writes) == 0 })
	if len(p.queues) == 0 {
		c.tablets = slices.DeleteFunc(c.tablets, func(o *Tablet) bool { return o == p })
	}
	for i := range ended {
		w := &ended[i]
		c.writes--
		c.bytes -= w.size()
		if w.replicas() >= int(w.copies) {
			w.Waiter.Ended(request.Done, w.replies)
		} else {
			w.fallShort()
		}
	}
}

// connectedVoters returns the number of voters of a group on connected nodes.
func (c *Writes) connectedVoters(g *tablet.Group) (n int) {
	for _, r := range g.Descriptor().Replicas {
		if (r.Role == tablet.Voter || r.Role == tablet.Incoming) && c.node.Live(r.Node) {
			n++
		}
	}
	return n
}

// EndUnreachable ends the writes to a tablet that need more voters than are connected.
func (c *Writes) EndUnreachable(p *Tablet, g *tablet.Group) {
	if len(p.queues) > 0 {
		connected := c.connectedVoters(g)
		c.endHeld(p, func(w *heldWrite) bool { return int(w.copies) > connected })
	}
}

// Abandon ends all writes to a tablet that wait, because this node no longer leads it.
func (c *Writes) Abandon(p *Tablet) {
	c.endHeld(p, func(*heldWrite) bool { return true })
	*p = Tablet{} // another leader may replace entries that were not committed
}

// Tick ends the writes that have waited long enough.
func (c *Writes) Tick() {
	if c.writes == 0 || c.node.Now < c.at {
		return
	}
	for _, p := range slices.Clone(c.tablets) {
		c.endHeld(p, func(w *heldWrite) bool { return w.until <= c.node.Now })
	}
	c.at = tablet.Never
	for _, p := range c.tablets {
		for _, q := range p.queues {
			c.at = min(c.at, q.writes[0].until)
		}
	}
}

// Next returns when Tick has something to do.
func (c *Writes) Next() time.Duration {
	if c.writes == 0 {
		return tablet.Never
	}
	return c.at
}

// fallShort sends replies which say that too few replicas have the write.
func (w *heldWrite) fallShort() {
	w.all.short++
	w.Waiter.Ended(request.Done, Short(w.commands, w.replies, w.replicas(), w.copies))
}

// Have returns the number of replicas in the first reply of Short, or 1 if the replies are others.
func Have(replies [][]byte) (have int) {
	if len(replies) > 0 {
		_, _ = fmt.Sscanf(string(replies[0]), "-"+request.NoQuorum.Word()+" %d", &have) // it stays 0 otherwise
	}
	return max(have, 1)
}

// Short returns the replies to a write that fewer replicas have than it wants. full are the replies otherwise.
func Short(commands []request.Command, full [][]byte, have int, want uint8) [][]byte {
	f := request.Failure{Outcome: request.NoQuorum, Message: fmt.Sprintf("%d of %d replicas have the write; it stands", have, want)}
	replies := make([][]byte, len(full))
	for i, whole := range full {
		reply := whole
		for len(reply) > 0 && reply[0] == '>' { // the effects of a script, which come first
			_, reply = command.CutEffect(reply)
		}
		replies[i] = slices.Clip(whole[:len(whole)-len(reply)])
		switch {
		case isError(reply):
			replies[i] = whole
		case commands[i].Spec == quordPut && reply[0] == ':':
			replies[i] = resp.AppendInt(replies[i], int64(have))
		default:
			replies[i] = resp.AppendError(replies[i], f.Error())
		}
	}
	return replies
}
