package server

import (
	"slices"

	"github.com/quorddb/quord/internal/base/admin"
	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/redis/command"
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/resp"
	"github.com/quorddb/quord/internal/serving/pipeline"
	"github.com/quorddb/quord/internal/serving/watching"
)

// EXEC sends the queued commands to their tablet, or to the coordinator, as one internal command (eval.Transaction). If all of them are for
// tablets, that command is part of a run like any other, and the pipeline goes on. Otherwise EXEC waits for its reply, and
// then the session executes its own commands, such as PING, and puts each reply in its place. So they have no
// effect if a watched key has changed. PUBLISH is one of them unless the transaction takes it (watching.Exec.TakesMessages).

const (
	errDiscarded = "EXECABORT Transaction discarded because of previous errors."
	errCrossSlot = pipeline.CrossSlot
)

// planExec plans EXEC. Like decide, it adds the command to the plan or appends the reply to b.inline.
func (c *session) planExec(b *batch, k *call) {
	t := c.transaction
	if !t.open { // the watched keys stay watched
		b.inline = resp.AppendError(b.inline, "ERR EXEC without MULTI")
		return
	}
	c.endTransaction()
	switch {
	case t.refused:
		b.inline = resp.AppendError(b.inline, errDiscarded)
		return
	case len(t.queue)+t.watched.Len() == 0:
		b.inline = resp.AppendArray(b.inline, 0)
		return
	}
	c.rights.recheck(t.queue)
	if needsCheck(c, t.queue) {
		k = c.finishBeforeExec(b)
		if err := checkQueuedChanges(c, t.queue); err != nil {
			b.inline = resp.AppendError(b.inline, err.Error())
			return
		}
	}
	p := execPlan{Exec: watching.NewExec(b.slots, len(t.queue)), database: uint8(c.database.Load())}
	var o pipeline.Options // the leader executes transactions
	for i := range t.queue {
		p.add(&t.queue[i])
		o.Copies = max(o.Copies, c.copies(b.policies, p.database, t.queue[i].entry.spec, t.queue[i].args)) // the commands are one write
		if c.caching != nil {
			if t.queue[i].entry.name == "client|caching" { // concerns the rest of the transaction
				c.clientCaching(t.queue[i].args, nil)
			}
			c.noteReads(b, t.queue[i].entry.spec, t.queue[i].args)
			c.caching.noteWrite(p.database, t.queue[i].entry.spec, t.queue[i].args)
		}
	}
	if f := c.srv.backend.Format(); p.publishes && p.TakesMessages(f) || p.asksTime && p.TakesTime(f) {
		p = execPlan{Exec: watching.NewExec(b.slots, len(t.queue)), database: uint8(c.database.Load()), takesMessages: true, takesTime: p.TakesTime(f)}
		for i := range t.queue {
			p.add(&t.queue[i])
		}
	}
	p.Watch(&t.watched, c.srv.backend.Slots().Layout())
	if p.Tablet() == pipeline.Several && !b.plan.Rules().Coordinator {
		b.inline = resp.AppendError(b.inline, errCrossSlot)
		return
	}
	if problem := c.rights.restrictAll(p.Content.Commands, &t.size); problem != "" {
		b.inline = resp.AppendError(b.inline, problem)
		return
	}
	cmd := c.command(p.Args()...)
	k, ok := c.pass(b, k, cmd.Spec, cmd.Args)
	if !ok {
		return
	}
	if slices.ContainsFunc(t.queue, func(q queuedCommand) bool { return c.awaitsRestore(q.entry) }) {
		b.inline = resp.AppendError(b.inline, "EXECABORT Transaction discarded because of: "+admin.ErrLoading)
		return
	}
	if problem := c.trail.announceQueue(k, t.queue); problem != "" {
		b.inline = resp.AppendError(b.inline, problem)
		return
	}
	c.srv.cfg.Families.Note(&c.families, cmd.Database, cmd.Spec, cmd.Args)
	k.queue = t.queue
	if len(t.queue) > 0 {
		k.args = t.queue[0].args // SLOWLOG shows no EXEC, as in Redis
	}
	if !p.own {
		k.kind, k.planned = plannedCall, b.plan.AddTransaction(p.Tablet(), cmd, p.Content.Commands, t.size, o)
		return
	}
	k = c.finishBeforeExec(b)
	if p.publishes && b.refuses(k, slot.Range{}, true) {
		return
	}
	if t.searches.searches && b.refuses(k, slot.All, t.searches.deletes) {
		return
	}
	var reply []byte
	if len(cmd.Args) > emptyTransaction {
		reply = b.answer(b.plan.AddTransaction(p.Tablet(), cmd, p.Content.Commands, t.size, o), nil)
	}
	if p.flushes {
		noteQueuedChanges(c, t.queue, reply)
	}
	b.inline = c.execMixed(b, t.queue, reply, b.inline)
	if whole := b.inline[b.mark:]; !isError(whole) && !resp.IsNullArray(whole) {
		k.partlyMuted = slices.ContainsFunc(t.queue, func(q queuedCommand) bool { return q.muted != k.muted })
	}
}

// finishBeforeExec is finishEarlier for EXEC. If all earlier replies are QUEUED, they leave in one write with the reply to EXEC, as in
// Redis. Redisson relies on that: it ends a batch without results after its first read, and cannot place a reply that comes later.
func (c *session) finishBeforeExec(b *batch) *call {
	noLoop := b.caching
	send := slices.ContainsFunc(b.calls[:len(b.calls)-1], func(k call) bool { return !k.queued })
	k := c.executeEarlier(b, send)
	b.caching = noLoop
	return k
}

// execPlan divides the commands of a transaction between their tablet and the session.
type execPlan struct {
	watching.Exec
	database      uint8 // of the next command
	own           bool  // the session executes a command itself, or waits for the reply because of flushes
	flushes       bool  // a command changes a whole database
	publishes     bool  // a command is PUBLISH or SPUBLISH
	takesMessages bool  // the tablet executes these
	asksTime      bool  // a command is TIME
	takesTime     bool  // the tablet executes that
}

// add adds a queued command.
func (p *execPlan) add(q *queuedCommand) {
	spec := q.entry.spec
	isTime := spec.Name == "time"
	q.own, p.publishes, p.asksTime = false, p.publishes || q.entry.publishes, p.asksTime || isTime
	switch {
	case spec.Where == eval.Tablet, q.entry.publishes && p.takesMessages, isTime && p.takesTime:
	case spec.Where != eval.Cluster || spec.Inside == nil || isSearch(spec, q.args):
		q.own, p.own = true, true
		if n, selects := q.selects(); selects {
			p.database = n
		}
		return
	case spec.IsWrite():
		p.flushes, p.own = true, true
	}
	p.Add(spec, p.database, q.args)
}

// emitQueue counts the commands of a transaction and shows them to the monitors. reply is the reply to EXEC.
func (c *session) emitQueue(queue []queuedCommand, reply []byte, counting *callCount) {
	shown := c.srv.monitors.any.Load()
	if n, replies, err := resp.Elements(reply); err == nil && n == len(queue) {
		for _, q := range queue {
			size, err := resp.Len(replies)
			if err != nil {
				break
			}
			counting.add(q.entry, replies[:size])
			replies = replies[size:]
			if shown {
				c.show(q.entry.spec, q.args)
			}
		}
	}
	if shown {
		c.show(c.srv.table[command.Lookup([]byte("exec"))].spec, [][]byte{[]byte("EXEC")})
	}
}

// publishAll executes the session's PUBLISH and SPUBLISH commands in a transaction, and returns the number of clients that each message
// has reached.
func (b *batch) publishAll(s *Server, queue []queuedCommand) (clients []int64) {
	first := b.published.used // scripts of the transaction may have published, too
	for _, q := range queue {
		if q.own && q.entry.publishes {
			b.publish(s, &call{entry: q.entry}, q.args)
		}
	}
	b.published.await()
	for _, p := range b.published.list[first:b.published.used] {
		clients = append(clients, p.Clients+int64(p.clients))
	}
	b.published.clear()
	return clients
}

// execMixed executes the commands of the session in a transaction. reply is the tablet's reply to the other commands, or nil
// if there are none.
func (c *session) execMixed(b *batch, queue []queuedCommand, reply, out []byte) []byte {
	var replies []byte // of the tablet
	if reply != nil {
		if isError(reply) || resp.IsNullArray(reply) {
			return append(out, reply...)
		}
		var err error
		if _, replies, err = resp.Elements(reply); err != nil {
			return appendInternal(out, reply)
		}
	}
	clients := b.publishAll(c.srv, queue)
	start, room := len(out), c.srv.mergeBound()
	out = resp.AppendArray(out, len(queue))
	c.transaction.executing = true
	defer func() { c.transaction.executing = false }()
	for i, q := range queue {
		before := len(out)
		switch {
		case q.own && q.entry.publishes:
			out, clients = resp.AppendInt(out, clients[0]), clients[1:]
		case q.own:
			if q.entry.barrier {
				c.task.Leave()
			}
			out = c.execOwn(&q, &room, out)
		default:
			n, err := resp.Len(replies)
			if err != nil {
				return appendInternal(out[:start], replies)
			}
			out, replies = append(out, replies[:n]...), replies[n:]
		}
		queue[i].muted = c.silent || len(out) == before
		if len(out) == before { // CLIENT REPLY OFF and SKIP have no reply, but the metrics and the audit log need a whole array
			out = resp.AppendOK(out)
		}
	}
	return out
}

// putUnmuted is put for an EXEC with a CLIENT REPLY. As in Redis, the length of the array also counts the elements that are left out.
// Redisson relies on that: it takes the reply to its next CLIENT REPLY ON as the last element.
func (c *session) putUnmuted(b *batch, k *call, reply []byte) error {
	_, elements, err := resp.Elements(reply)
	if err != nil {
		return err
	}
	if !k.muted {
		b.out = resp.AppendArray(b.out, len(k.queue))
	}
	for _, q := range k.queue {
		size, err := resp.Len(elements)
		if err == nil && !q.muted {
			err = c.put(b, elements[:size], false)
		}
		if err != nil {
			return err
		}
		elements = elements[size:]
	}
	return nil
}

const errLongReplies = "ERR the command was executed, but the replies of its transaction are too long (CONFIG SET " + eval.MemoryLimit + ")"

// execOwn executes a command of the session in a transaction, and takes its reply from room. A short command such as COMMAND has a long
// reply, so an error replaces those that do not fit.
func (c *session) execOwn(q *queuedCommand, room *int, out []byte) []byte {
	start := len(out)
	out = q.entry.handle(c, q.args, out)
	if len(out)-start > max(*room, len(errLongReplies)) {
		out = resp.AppendError(out[:start], errLongReplies)
	}
	*room -= len(out) - start
	return out
}

// emptyTransaction is the number of arguments of a eval.Transaction without keys and commands.
const emptyTransaction = 2
