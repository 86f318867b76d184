package server

import (
	"fmt"
	"strings"
	"time"

	"github.com/quorddb/quord/internal/base/admin"
	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/redis/command"
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/redis/resp"
	"github.com/quorddb/quord/internal/serving/fanout"
	"github.com/quorddb/quord/internal/serving/pipeline"
)

// plan adds one command to the batch. It executes a command of the session immediately and adds a command on keys to the
// plan.
func (c *session) plan(b *batch, cmd resp.Command) {
	b.calls = append(b.calls, call{args: cmd.Args, muted: c.mute(), origin: c.trail.origin(), database: uint8(c.database.Load()), size: uint32(cmd.Size)})
	b.bytes += cmd.Size
	b.mark = len(b.inline)
	c.decide(b, &b.calls[len(b.calls)-1], cmd)
	if c.waiting == nil {
		c.planned(b, cmd.Args)
	}
}

// planned completes the last call of the batch, once its command has been executed or added to the plan.
func (c *session) planned(b *batch, args [][]byte) {
	k := &b.calls[len(b.calls)-1]
	if k.kind == inlineCall {
		k.from, k.to = b.mark, len(b.inline)
	}
	if t := c.caching; t != nil {
		t.planning = false
		if !c.transaction.open && k.entry.name != "client|caching" {
			t.next = ""
		}
	}
	if k.rejected && c.transaction.open {
		c.refuseTransaction()
	}
	if c.sampler.Picks() && !k.rejected {
		c.srv.hot.Count(uint8(c.database.Load()), k.entry.spec, args)
	}
	if !k.rejected && !k.queued && k.queue == nil && c.srv.monitors.any.Load() {
		c.show(k.entry.spec, args)
	}
}

// decide checks a command and executes it or adds it to the plan. Anything that it appends to b.inline is the reply.
func (c *session) decide(b *batch, k *call, cmd resp.Command) {
	k.entry = c.srv.unknown
	if cmd.Oversize > 0 {
		c.srv.counted.oversize.Add(1)
		k.rejected = true
		b.inline = resp.AppendError(b.inline, c.srv.cfg.limits(true).Exceeded(cmd))
		return
	}
	var spec *eval.Spec
	if c.transaction.open {
		spec, b.inline = command.CheckQueued(cmd.Args, b.inline)
	} else {
		spec, b.inline = command.Check(cmd.Args, b.inline)
	}
	if spec == nil {
		if s := c.srv.cfg.Standalone; s.isShutdown(cmd.Args) {
			s.shutdown(c, b, cmd.Args)
			return
		}
		k.rejected = true
		if named := command.Lookup(cmd.Args[0]); named != nil {
			k.entry = c.srv.table[named]
			if k.entry.name == "exec" {
				c.endTransaction()
				b.inline = resp.AppendError(b.inline[:b.mark],
					"EXECABORT Transaction discarded because of: wrong number of arguments for 'exec' command")
			}
		}
		if isHTTP(cmd.Args[0]) {
			// A malicious web page can make a browser send commands in the body of a request.
			c.srv.cfg.Log.Warn("closed a connection that speaks HTTP, possibly an attack on this node", "client", c.addr)
			c.quit = true
		}
		return
	}
	if c.lastEntry == nil || c.lastEntry.spec != spec {
		c.lastEntry = c.srv.table[spec]
	}
	k.entry = c.lastEntry
	if !c.authenticated && spec.Flags&eval.NoAuth == 0 {
		k.rejected = true
		b.inline = resp.AppendError(b.inline, c.rights.loginError())
		return
	}
	if c.place.user == nil && c.lacksPlace(b, k) {
		return
	}
	if c.rights.now().Limits.Work > 0 {
		var mayRun bool
		if k, mayRun = c.awaitTurn(b, k, cmd.Args); !mayRun {
			return
		}
	}
	if c.rights.rejects(b, k, cmd.Args) {
		return
	}
	if c.subscriptions.total > 0 && c.proto == 2 && !k.entry.forSubscribers {
		k.rejected = true
		b.inline = resp.AppendError(b.inline, "ERR Can't execute '"+k.entry.name+"': only (P|S)SUBSCRIBE / (P|S)UNSUBSCRIBE / "+
			"PING / QUIT / RESET are allowed in this context")
		return
	}
	if problem := c.srv.checkFormat(spec, cmd.Args); problem != "" {
		k.rejected = true
		b.inline = resp.AppendError(b.inline, problem)
		return
	}
	if spec.AnswersOption+spec.CopiesOption > 0 {
		if problem := c.checkReplicas(spec, cmd.Args); problem != "" {
			k.rejected = true
			b.inline = resp.AppendError(b.inline, problem)
			return
		}
	}
	k, ok := c.pass(b, k, spec, cmd.Args)
	if !ok || c.srv.cfg.Standalone.refusesWrite(c, b, k) {
		return
	}
	switch {
	case c.awaitsRestore(k.entry):
		k.rejected = true
		b.inline = resp.AppendError(b.inline, admin.ErrLoading)
		return
	case c.transaction.open && !k.entry.immediate:
		c.queueCommand(b, k, cmd)
		return
	case k.entry.name == "exec":
		c.planExec(b, k)
		return
	case k.entry.publishes:
		if !b.plan.Empty() { // a subscriber sees the writes that came before the message
			k = c.finishEarlier(b)
		}
		c.last.Store(k.entry)
		if !b.refuses(k, slot.Range{}, true) {
			b.publish(c.srv, k, cmd.Args)
		}
		return
	case c.clusterAware && k.entry.handle == nil && c.replyMoved(b, spec, cmd.Args):
		k.rejected = true
		return
	case k.entry.handle == nil:
		c.srv.cfg.Families.Note(&c.families, uint8(c.database.Load()), spec, cmd.Args)
		if c.caching != nil {
			c.noteReads(b, spec, cmd.Args)
			c.caching.noteWrite(uint8(c.database.Load()), spec, cmd.Args)
		}
		if spec.Blocking != nil {
			if timeout, waits := spec.Blocking.Timeout(cmd.Args); waits {
				if !c.planWaiting(b, k, spec, cmd) {
					c.block(b, spec, cmd.Args, c.turn.shorten(timeout))
				}
				return
			}
		}
		c.planTablet(b, k, spec, cmd)
		return
	case k.entry.barrier:
		k = c.finishEarlier(b)
		if !k.entry.staysOnLoop || c.clusterAware && spec.Where == eval.Cluster { // the topology comes from the worker
			c.task.Leave()
		}
	}
	c.last.Store(k.entry) // CLIENT LIST shows the current command
	if k.entry.asksTablets && b.refuses(k, slot.All, spec.IsWrite()) {
		return
	}
	if c.caching != nil {
		c.caching.noteWrite(uint8(c.database.Load()), spec, cmd.Args)
	}
	b.inline = k.entry.handle(c, cmd.Args, b.inline)
	if k.entry.waits {
		b.resumed = time.Now()
	}
	if k.entry.asksTablets {
		b.noteReply(k, slot.All, spec.IsWrite())
	}
	// CLIENT REPLY obeys its own setting, and subscribers always get their confirmations.
	k.muted = (c.silent || c.skip > 0) && !k.entry.confirms || c.gaveUp
}

// pass waits if CLIENT PAUSE holds the last command of the batch. It returns the command's call, and false if the client or the
// server has gone.
func (c *session) pass(b *batch, k *call, spec *eval.Spec, args [][]byte) (*call, bool) {
	if pause := c.srv.pause.Load(); pause == nil || b.plan.Tries() || !c.srv.holds(pause, spec, args) { // a command joins a try only before the pause
		return k, true
	}
	user, noLoop := c.rights.now(), b.caching
	k = c.finishEarlier(b)
	b.caching = noLoop
	c.task.Leave()
	if c.waitForPause(spec, args) {
		c.pipeline.Waited()
		return k, !c.rights.rejectsAfterPause(b, k, spec, args, user)
	}
	k.rejected, k.muted = true, true
	b.inline = resp.AppendError(b.inline, c.giveUp())
	return k, false
}

// planTablet adds a command on keys to the plan.
func (c *session) planTablet(b *batch, k *call, spec *eval.Spec, cmd resp.Command) {
	to := request.Command{Args: cmd.Args, Spec: spec, Database: uint8(c.database.Load()), RESP3: c.proto == 3}
	if cmd.Size > c.srv.cfg.MaxKey && boundsKeys(spec) {
		if n := longestKey(to); n > c.srv.cfg.MaxKey {
			k.rejected = true
			b.inline = resp.AppendError(b.inline, c.srv.cfg.longKey(n))
			return
		}
	}
	o := c.options(b, &to)
	if problem := c.trail.announceCall(k); problem != "" {
		k.rejected = true
		b.inline = resp.AppendError(b.inline, problem)
		return
	}
	if o.Level.Kind == request.Stale && b.readCopy(&to, o.Level.Age) {
		return
	}
	added := c.rights.restrict(&to)
	b.bytes += added
	planned, ok := b.plan.Add(&to, cmd.Size+added, o)
	if !ok {
		k.rejected = true
		b.inline = resp.AppendError(b.inline, errCrossSlot)
		return
	}
	k.kind, k.planned = plannedCall, planned
	if b.plan.Divided(planned) {
		c.srv.counted.splits.Add(1)
	}
}

// options returns the read level and the copies for a command.
func (c *session) options(b *batch, cmd *request.Command) (o pipeline.Options) {
	if spec := cmd.Spec; b.policies != nil || c.level.Load() != nil || spec.AnswersOption+spec.CopiesOption > 0 {
		o.Level, o.Copies = c.readLevel(b.policies, spec, cmd.Args), c.copies(b.policies, cmd.Database, spec, cmd.Args)
	}
	return o
}

// boundsKeys reports whether MaxKey applies to the keys of a command. A script can make longer keys by itself, and some programs pass
// it data in KEYS. A backup has the keys that scripts have made.
func boundsKeys(spec *eval.Spec) bool { return !spec.IsScript() && spec.Name != "quord.store" }

// longestKey returns the length of the longest key of a command.
func longestKey(cmd request.Command) (n int) {
	cmd.EachKey(func(_ uint8, key []byte) bool { n = max(n, len(key)); return true })
	return n
}

// longKey returns the error for a key of n bytes.
func (c *Config) longKey(n int) string {
	return fmt.Sprintf("ERR a key of %d bytes is over the limit of %d bytes", n, c.MaxKey)
}

// finishEarlier executes all calls of the batch except the last one, which remains in the batch, and sends their replies.
func (c *session) finishEarlier(b *batch) *call { return c.executeEarlier(b, true) }

// executeEarlier is like finishEarlier, but the replies stay in the output buffer unless send is set.
func (c *session) executeEarlier(b *batch, send bool) *call {
	n := len(b.calls) - 1
	last := b.calls[n]
	if n == 0 {
		return &b.calls[0]
	}
	start := time.Now()
	b.calls = b.calls[:n]
	b.rest.next = last.args
	b.execute()
	if c.emit(b, start) != nil || send && c.flush(b) != nil {
		c.quit = true
	}
	if send {
		c.endWriting()
	}
	b.clear()
	b.calls, b.rest = append(b.calls, last), rest{}
	b.mark = len(b.inline)
	return &b.calls[0]
}

// giveUp ends a command that waits, because the client has gone or the node stops. The connection closes without a reply,
// as with Redis, and so clients connect again and repeat the command. The result is an error for the metrics.
func (c *session) giveUp() string {
	c.quit, c.gaveUp = true, true
	return fanout.ErrGone.Error()
}

// mute reports whether the next command gets no reply.
func (c *session) mute() bool {
	if c.skip > 0 {
		c.skip--
	}
	return c.silent || c.skip > 0
}

// isHTTP reports whether a command name looks like the start of an HTTP request or its Host header. HTTP header names
// are case-insensitive and need no space after the colon.
func isHTTP(name []byte) bool {
	const post, host = "post", "host:"
	return strings.EqualFold(string(name), post) || len(name) >= len(host) && strings.EqualFold(string(name[:len(host)]), host)
}
