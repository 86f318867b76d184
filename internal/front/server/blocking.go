package server

import (
	"time"

	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/redis/resp"
	"github.com/quorddb/quord/internal/redis/types/stream"
	"github.com/quorddb/quord/internal/serving/fanout"
	"github.com/quorddb/quord/internal/serving/pipeline"
)

// A command that finds no data, such as BLPOP, waits in its session: see eval.Blocking. Each attempt is a request of its own,
// so a client that waits holds neither memory nor a place in a log.

// blocked is the state of a session that waits for data, or for replicas in WAIT.
type blocked struct {
	unblock chan string // receives the error of CLIENT UNBLOCK, or an empty text for a timeout
}

const (
	// askAgain bounds the time between two questions to the leader.
	askAgain = 10 * time.Second
	// tryMoving is the time between two attempts while a key is moving to another slot. No leader can tell of its data.
	tryMoving = 100 * time.Millisecond
	// firstAnswer is how long a session waits for the first answer of the leader, even if the timeout of its client is shorter. The client
	// would otherwise get nothing though there is data.
	firstAnswer = time.Second
)

// block executes a command that waits for data at most for the given time; 0 means forever.
func (c *session) block(b *batch, spec *eval.Spec, args [][]byte, timeout time.Duration) {
	k := c.finishEarlier(b)
	c.task.Leave()
	if c.caching != nil {
		c.releaseHeld()
	}
	c.last.Store(c.lastEntry)
	cmd := c.command(args...)
	if longest := longestKey(cmd); longest > c.srv.cfg.MaxKey {
		b.inline = resp.AppendError(b.inline, c.srv.cfg.longKey(longest))
		return
	}
	slots := slot.All
	if tablet, one := pipeline.TabletOf(b.slots, cmd); one {
		slots = b.slots.Range(tablet)
	}
	if b.refuses(k, slots, spec.IsWrite()) {
		return
	}
	defer b.noteReply(k, slots, spec.IsWrite())
	var until time.Time
	if timeout > 0 {
		until = c.srv.cfg.Now().Add(timeout)
	}
	since := c.srv.cfg.Now()
	if stream.WantsLastIDs(args) {
		reply, problem := c.attempt(c.command(stream.LastIDs(args)...), false)
		if problem != "" {
			b.inline = resp.AppendError(b.inline, problem)
			return
		}
		cmd.Args = stream.WithIDs(args, reply)
	}
	asked := questions{backend: c.srv.backend}
	defer asked.leave()
	for tryFirst := c.servedAtOnce; ; tryFirst = false {
		if !tryFirst {
			problem, ended := c.awaitData(&asked, cmd, since, until)
			c.pipeline.Waited()
			b.resumed = time.Now()
			if ended {
				k.muted = k.muted || c.gaveUp
				b.inline = c.appendUnblocked(b.inline, problem)
				return
			}
		}
		reply, problem, direct := c.takeData(&asked, cmd, tryFirst)
		asked.leave()
		switch {
		case problem != "":
			b.inline = resp.AppendError(b.inline, problem)
			return
		case !eval.IsNothing(reply):
			c.servedAtOnce = direct && c.srv.cfg.Now().Sub(since) < soon
			b.inline = append(b.inline, reply...)
			return
		case !tryFirst && timeout > 0 && !c.srv.cfg.Now().Before(until): // the leader has answered, so firstAnswer does not apply
			b.inline = c.appendUnblocked(b.inline, "")
			return
		}
	}
}

// soon is the time within which a command has hardly waited. The next one of the client probably will not, either, so it is
// tried at once.
const soon = 2 * time.Millisecond

// takeData makes one attempt of a command that waits for data. A first attempt yields to clients that have waited longer; only a
// leader knows these, so it does not go to the coordinator. direct reports whether the reply is that of a single tablet.
func (c *session) takeData(asked *questions, cmd request.Command, first bool) (reply []byte, problem string, direct bool) {
	slots := c.srv.backend.Slots()
	if _, one := pipeline.TabletOf(slots, cmd); one && !pipeline.Moving(slots, &cmd) || !c.srv.backend.Rules().Coordinator {
		reply, problem = c.attempt(cmd, first)
		asked.attempted(cmd)
		return reply, problem, true
	}
	if some, ok := pipeline.FirstKeys(slots, cmd); ok {
		reply, problem = c.attempt(some, !asked.toldOfFirst())
		asked.attempted(some)
		if problem != "" || !eval.IsNothing(reply) {
			return reply, problem, true
		}
	}
	if first {
		return []byte(request.NoData), "", false
	}
	reply, problem = c.attempt(cmd, false)
	return reply, problem, false
}

// attempt executes a command on the tablet of its keys, or at the coordinator. It returns the reply or the text of an error. yields
// is that of the request.Request.
func (c *session) attempt(cmd request.Command, yields bool) (reply []byte, problem string) {
	named := c.caching != nil && c.caching.noLoop && cmd.Spec.IsWrite()
	if named { // the message about the write may arrive before its origin is known
		c.srv.readers.hold(c.caching)
		defer c.releaseHeld()
	}
	r := c.srv.fanout.AskOne(func(slots *slot.Map) *request.Request {
		var r *request.Request
		switch tablet, one := pipeline.TabletOf(slots, cmd); {
		case one && !pipeline.Moving(slots, &cmd):
			r = fanout.AboutKeys(slots, tablet, cmd.Spec.IsWrite(), cmd)
			r.Yields = yields
		case c.srv.backend.Rules().Coordinator:
			r = fanout.Coordinated(slots, cmd)
		default:
			return nil
		}
		r.Named, r.Copies = named, c.copies(c.srv.backend.Policies(), cmd.Database, cmd.Spec, cmd.Args)
		return r
	})
	if r == nil {
		return nil, errCrossSlot
	}
	if named {
		c.srv.readers.noteOwn(c.caching, r.Origin)
	}
	return fanout.Answer(r)
}

// appendUnblocked appends the reply to a command that has found no data.
func (c *session) appendUnblocked(out []byte, problem string) []byte {
	switch {
	case problem != "":
		return resp.AppendError(out, problem)
	case c.proto == 3:
		return resp.AppendNull(out)
	}
	return resp.AppendNullArray(out)
}

// startBlocked shows the session as waiting in CLIENT LIST and INFO, and lets CLIENT UNBLOCK end the wait. The caller calls end after it.
func (c *session) startBlocked() (w *blocked, end func()) {
	w = &blocked{unblock: make(chan string, 1)}
	c.blocked.Store(w)
	c.srv.blocked.Add(1)
	return w, func() {
		c.blocked.Store(nil)
		c.srv.blocked.Add(-1)
	}
}

// awaitData returns when the command will probably find data. If ended is true, the command ends without: because of its
// timeout, or with an error.
func (c *session) awaitData(asked *questions, cmd request.Command, since, until time.Time) (problem string, ended bool) {
	w, end := c.startBlocked()
	defer end()
	if asked.answers == nil {
		asked.answers = make(chan struct{}, 1)
	}
	for rested := false; ; {
		if refusal := c.rights.check(c.lastEntry, cmd.Args); refusal != "" {
			return refusal, true
		}
		now := c.srv.cfg.Now()
		left := askAgain
		if !until.IsZero() {
			left = min(left, until.Sub(now))
		}
		waited := now.Sub(since)
		answered, try := asked.count()
		pause := min(max(left, firstAnswer-waited), presenceCheck)
		switch {
		case try:
			return "", false
		case pipeline.Moving(c.srv.backend.Slots(), &cmd):
			asked.leave()
			if !asked.before || rested || left <= 0 {
				asked.before = true
				return "", false
			}
			pause, rested = min(left, tryMoving), true
		case left <= 0 && (waited >= firstAnswer || answered > 0 && answered == len(asked.list)):
			return "", true
		case len(asked.list) == 0 || answered > 0 && left > 0:
			if !asked.before { // the leader reports a key of another type only to a client that has not waited
				waited, asked.before = 0, true
			}
			if !asked.ask(c.command(cmd.Spec.Blocking.Condition(cmd.Args, max(left, 0)+time.Millisecond, waited)...)) {
				return "", false // the command itself reports the error
			}
		}
		timer := time.NewTimer(pause)
		select {
		case <-asked.answers:
		case <-timer.C:
		case problem = <-w.unblock:
			ended = true
		case <-c.disconnected:
		case <-c.srv.stopping.Done():
		}
		timer.Stop()
		switch {
		case ended:
			return problem, true
		case c.abandoned():
			return c.giveUp(), true
		}
	}
}

// clientUnblock implements CLIENT UNBLOCK client-id [TIMEOUT | ERROR].
func (c *session) clientUnblock(args [][]byte, out []byte) []byte {
	problem := ""
	switch {
	case len(args) > 4:
		return resp.AppendError(out, errSyntax)
	case len(args) == 4 && is(args[3], "error"):
		problem = "UNBLOCKED client unblocked via CLIENT UNBLOCK"
	case len(args) == 4 && !is(args[3], "timeout"):
		return resp.AppendError(out, "ERR CLIENT UNBLOCK reason should be TIMEOUT or ERROR")
	}
	id, ok := resp.ParseInt(args[2])
	if !ok {
		return resp.AppendError(out, errNotInteger)
	}
	other := c.srv.sessionOf(id)
	if other == nil {
		return resp.AppendInt(out, 0)
	}
	w := other.blocked.Load()
	if w == nil {
		return resp.AppendInt(out, 0)
	}
	select {
	case w.unblock <- problem:
		return resp.AppendInt(out, 1)
	default:
		return resp.AppendInt(out, 0)
	}
}
