package server

import (
	"slices"

	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/redis/command"
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/redis/resp"
	"github.com/quorddb/quord/internal/serving/pipeline"
)

// EXEC sends the queued commands to their tablet, or to the coordinator, as one internal command (eval.Transaction). If all of them are for
// tablets, that command is part of a run like any other, and the pipeline goes on. Otherwise EXEC waits for its reply, and
// then the session executes its own commands, such as PING or PUBLISH, and puts each reply in its place. So they have no
// effect if a watched key has changed.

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
	case len(t.queue)+len(t.watched) == 0:
		b.inline = resp.AppendArray(b.inline, 0)
		return
	}
	c.rights.recheck(t.queue)
	if needsCheck(c, t.queue) {
		noLoop := b.caching
		k = c.finishEarlier(b)
		b.caching = noLoop
		if err := checkQueuedChanges(c, t.queue); err != nil {
			b.inline = resp.AppendError(b.inline, err.Error())
			return
		}
	}
	p := execPlan{slots: b.slots, database: uint8(c.database.Load())}
	p.content.Commands = make([]eval.Command, 0, len(t.queue))
	var o pipeline.Options // the leader executes transactions
	for i := range t.queue {
		p.add(&t.queue[i])
		o.Copies = max(o.Copies, c.copies(b.policies, p.database, t.queue[i].entry.spec, t.queue[i].args)) // the commands are one write
		if c.caching != nil {
			if t.queue[i].entry.name == "client|caching" { // concerns the rest of the transaction
				c.clientCaching(t.queue[i].args, nil)
			}
			c.noteReads(b, t.queue[i].entry.spec, t.queue[i].args)
		}
	}
	for w, then := range t.watched {
		key := []byte(w.key)
		if c.srv.backend.Slots().Layout().MovesBegun() == 0 {
			then.mark = 0
		}
		p.content.Watched = append(p.content.Watched, eval.WatchedKey{Key: key, Database: w.database, Token: then.token, Version: then.version, Mark: then.mark})
		p.needs(w.database, key)
	}
	if p.scattered {
		if !b.plan.Rules().Coordinator {
			b.inline = resp.AppendError(b.inline, errCrossSlot)
			return
		}
		p.tablet = pipeline.Several
	}
	if problem := c.rights.restrictAll(p.content.Commands, &t.size); problem != "" {
		b.inline = resp.AppendError(b.inline, problem)
		return
	}
	cmd := c.command(p.content.Encode(p.write)...)
	k, ok := c.pass(b, k, cmd.Spec, cmd.Args)
	if !ok {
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
		k.kind, k.planned = plannedCall, b.plan.AddTransaction(p.tablet, cmd, p.content.Commands, t.size, o)
		return
	}
	noLoop := b.caching
	k = c.finishEarlier(b)
	b.caching = noLoop
	if slices.ContainsFunc(t.queue, func(q queuedCommand) bool { return q.entry.publishes }) && b.refuses(k, slot.Range{}, true) {
		return
	}
	if t.searches.searches && b.refuses(k, slot.All, t.searches.deletes) {
		return
	}
	var reply []byte
	if len(cmd.Args) > emptyTransaction {
		reply = b.answer(b.plan.AddTransaction(p.tablet, cmd, p.content.Commands, t.size, o), nil)
	}
	if p.flushes {
		noteQueuedChanges(c, t.queue, reply)
	}
	b.inline = c.execMixed(b, t.queue, reply, b.inline)
}

// execPlan collects the commands of a transaction for their tablet.
type execPlan struct {
	slots    *slot.Map
	content  eval.Transaction
	database uint8 // of the next command
	write    bool  // a command writes
	own      bool  // the session executes a command itself, or waits for the reply because of flushes
	flushes  bool  // a command changes a whole database

	tablet    uint32 // of all keys
	known     bool   // there was a key
	scattered bool   // the keys lie in several tablets
}

// add adds a queued command. A command on the whole keyspace concerns all tablets.
func (p *execPlan) add(q *queuedCommand) {
	spec := q.entry.spec
	switch {
	case spec.Where == eval.Tablet:
	case spec.Where != eval.Cluster || spec.Inside == nil || isSearch(spec, q.args):
		q.own, p.own = true, true
		if n, selects := q.selects(); selects {
			p.database = n
		}
		return
	case spec.IsWrite():
		p.flushes, p.own = true, true
	}
	p.content.Commands = append(p.content.Commands, eval.Command{Args: q.args, Database: p.database})
	p.write = p.write || spec.IsWrite()
	if p.slots.Len() == 1 {
		return
	}
	p.scattered = p.scattered || spec.Where == eval.Cluster
	spec.EachKey(p.database, q.args, func(database uint8, key []byte) bool { p.needs(database, key); return true })
	if !p.known { // a script, which may use any keys of its tablet
		p.tablet = pipeline.TabletWithoutKeys(p.slots, request.Command{Args: q.args, Spec: spec, Database: p.database})
	}
}

func (p *execPlan) needs(database uint8, key []byte) {
	tablet := p.slots.TabletOf(database, key)
	p.scattered = p.scattered || p.known && tablet != p.tablet
	p.tablet, p.known = tablet, true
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

// publishAll executes the PUBLISH and SPUBLISH commands of a transaction, and returns the number of clients that each message
// has reached.
func (b *batch) publishAll(s *Server, queue []queuedCommand) (clients []int64) {
	first := b.published.used // scripts of the transaction may have published, too
	for _, q := range queue {
		if q.entry.publishes {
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
	for _, q := range queue {
		switch {
		case q.entry.publishes:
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
	}
	return out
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
