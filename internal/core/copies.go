package core

import (
	"fmt"
	"slices"
	"time"

	"github.com/quorddb/quord/internal/redis/command"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/redis/resp"
	"github.com/quorddb/quord/internal/replica/tablet"
)

// A client may want a write on more replicas than a majority (request.Request.Copies). The leader proposes and applies such a
// write like any other, and then holds the replies until enough voters have the log on disk up to that write. Every
// acknowledgement of a follower can release replies. After copiesTimeout, or when too few voters are connected, or this node stops
// leading the tablet, the replies say how many replicas have the write. It stands in any case, because a majority has it.

const (
	// copiesTimeout is how long replies wait for replicas. It is half the time for which another node waits for this one
	// before it tries the write again, and a tenth of the time that clients wait by default.
	copiesTimeout = 500 * time.Millisecond
	// maxHeld bounds the writes whose replies wait, and maxHeldBytes the size of these replies. Beyond them, further replies do
	// not wait.
	maxHeld      = 1 << 16
	maxHeldBytes = 64 << 20
)

// copies counts the held writes of all tablets.
type copies struct {
	tablets       []*tabletState // those with held writes
	writes, bytes int
	short         uint64        // writes so far whose replies said that too few replicas have them
	at            time.Duration // no held write has its timeout before
}

// heldWrites are the writes to one tablet whose replies wait.
type heldWrites struct {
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
	core     *Core
	tablet   *tabletState
	group    *tablet.Group
	copies   uint8
	commands []request.Command
}

// Ended implements tablet.Waiter.
func (w *copiesWaiter) Ended(o request.Outcome, replies [][]byte) {
	if o != request.Done || !w.wroteAny(replies) {
		w.Waiter.Ended(o, replies)
		return
	}
	w.core.hold(heldWrite{copiesWaiter: w, replies: replies, index: w.group.Applied()})
}

// wroteAny reports whether one of the commands may have written something, according to its reply.
func (w *copiesWaiter) wroteAny(replies [][]byte) bool {
	for i, reply := range replies {
		spec := w.commands[i].Spec
		_, refused := command.ParseMissing(reply)
		failed := isError(reply) && !spec.IsScript() // the error of a script does not undo what it has written
		noData := command.IsNothing(reply) && (spec.Blocking != nil || spec.Flags&command.Nested != 0)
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
func (c *Core) hold(w heldWrite) {
	p, all := w.tablet, &c.copies
	p.held.observe(w.group)
	switch {
	case w.replicas() >= int(w.copies):
		w.Waiter.Ended(request.Done, w.replies)
		return
	case all.writes >= maxHeld || all.bytes >= maxHeldBytes || c.connectedVoters(w.group) < int(w.copies):
		w.fallShort()
		return
	}
	w.until = c.now.Mono + min(copiesTimeout, c.cfg.RequestTimeout/2)
	if len(p.held.queues) == 0 {
		all.tablets = append(all.tablets, p)
	}
	if all.writes == 0 {
		all.at = w.until
	}
	i := slices.IndexFunc(p.held.queues, func(q heldQueue) bool { return q.copies == w.copies })
	if i < 0 {
		i = len(p.held.queues)
		p.held.queues = append(p.held.queues, heldQueue{copies: w.copies})
	}
	p.held.queues[i].writes = append(p.held.queues[i].writes, w)
	all.writes++
	all.bytes += w.size()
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
func (h *heldWrites) observe(g *tablet.Group) {
	if now := g.Stored(h.stored[:0]); len(now) > 0 {
		h.stored = now
	}
}

// replicas returns how many replicas have the write for certain: at least a majority, because it is committed.
func (w *heldWrite) replicas() int {
	stored, n := w.tablet.held.stored, w.group.Descriptor().LeastMajority()
	for n < len(stored) && stored[n] >= w.index {
		n++
	}
	return n
}

// releaseHeld sends the replies to the writes that have reached enough replicas. It is called after each event that may have
// changed which replicas have the log of a tablet.
func (c *Core) releaseHeld(p *tabletState) {
	if len(p.held.queues) == 0 {
		return
	}
	p.held.observe(p.group)
	c.endHeld(p, func(w *heldWrite) bool { return w.replicas() >= int(w.copies) })
}

// endHeld ends the writes to a tablet from the front of each queue, as long as fn returns true.
func (c *Core) endHeld(p *tabletState, fn func(*heldWrite) bool) {
	var ended []heldWrite
	for i := range p.held.queues {
		q := &p.held.queues[i]
		for len(q.writes) > 0 && fn(&q.writes[0]) {
			ended = append(ended, q.writes[0])
			q.writes[0] = heldWrite{}
			q.writes = q.writes[1:]
		}
	}
	p.held.queues = slices.DeleteFunc(p.held.queues, func(q heldQueue) bool { return len(q.writes) == 0 })
	if len(p.held.queues) == 0 {
		c.copies.tablets = slices.DeleteFunc(c.copies.tablets, func(o *tabletState) bool { return o == p })
	}
	for i := range ended {
		w := &ended[i]
		c.copies.writes--
		c.copies.bytes -= w.size()
		if w.replicas() >= int(w.copies) {
			w.Waiter.Ended(request.Done, w.replies)
		} else {
			w.fallShort()
		}
	}
}

// connectedVoters returns the number of voters of a group on connected nodes.
func (c *Core) connectedVoters(g *tablet.Group) (n int) {
	for _, r := range g.Descriptor().Replicas {
		if (r.Role == tablet.Voter || r.Role == tablet.Incoming) && c.members.Live(r.Node) {
			n++
		}
	}
	return n
}

// endUnreachable ends the writes to a tablet that need more voters than are connected.
func (c *Core) endUnreachable(p *tabletState) {
	if len(p.held.queues) > 0 {
		connected := c.connectedVoters(p.group)
		c.endHeld(p, func(w *heldWrite) bool { return int(w.copies) > connected })
	}
}

// abandonHeld ends all writes to a tablet that wait, because this node no longer leads it.
func (c *Core) abandonHeld(p *tabletState) {
	c.endHeld(p, func(*heldWrite) bool { return true })
	p.held = heldWrites{} // another leader may replace entries that were not committed
}

// tickCopies ends the writes that have waited long enough.
func (c *Core) tickCopies() {
	if c.copies.writes == 0 || c.now.Mono < c.copies.at {
		return
	}
	for _, p := range slices.Clone(c.copies.tablets) {
		c.endHeld(p, func(w *heldWrite) bool { return w.until <= c.now.Mono })
	}
	c.copies.at = tablet.Never
	for _, p := range c.copies.tablets {
		for _, q := range p.held.queues {
			c.copies.at = min(c.copies.at, q.writes[0].until)
		}
	}
}

// nextCopies returns when tickCopies has something to do.
func (c *Core) nextCopies() time.Duration {
	if c.copies.writes == 0 {
		return tablet.Never
	}
	return c.copies.at
}

// fallShort sends replies which say that too few replicas have the write.
func (w *heldWrite) fallShort() {
	have := w.replicas()
	w.core.copies.short++
	f := request.Failure{Outcome: request.NoQuorum, Message: fmt.Sprintf("%d of %d replicas have the write; it stands", have, w.copies)}
	replies := make([][]byte, len(w.replies))
	for i, whole := range w.replies {
		reply := whole
		for len(reply) > 0 && reply[0] == '>' { // the effects of a script, which come first
			_, reply = command.CutEffect(reply)
		}
		replies[i] = slices.Clip(whole[:len(whole)-len(reply)])
		switch {
		case isError(reply):
			replies[i] = whole
		case w.commands[i].Spec == quordPut && reply[0] == ':':
			replies[i] = resp.AppendInt(replies[i], int64(have))
		default:
			replies[i] = resp.AppendError(replies[i], f.Error())
		}
	}
	w.Waiter.Ended(request.Done, replies)
}
