package server

import (
	"bytes"
	"sync/atomic"
	"time"

	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/front/fanout"
	"github.com/quorddb/quord/internal/redis/command"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/redis/resp"
	"github.com/quorddb/quord/internal/serving/pipeline"
)

// A command that finds no data, such as BLPOP, waits in its session: see command.Blocking. Each attempt is a request of its own,
// so a client that waits holds neither memory nor a place in a log.

// blocked is the state of a session that waits for data, or for replicas in WAIT.
type blocked struct {
	unblock chan string // receives the error of CLIENT UNBLOCK, or an empty text for a timeout
}

const (
	// askAgain bounds the time between two questions to the leader.
	askAgain = 10 * time.Second
	// presenceCheck is how often a session that waits checks whether its client is still there.
	presenceCheck = time.Second
	// firstAnswer is how long a session waits for the first answer of the leader, even if the timeout of its client is shorter. The client
	// would otherwise get nothing though there is data.
	firstAnswer = time.Second
)

// block executes a command that waits for data at most for the given time; 0 means forever.
func (c *session) block(b *batch, spec *command.Spec, args [][]byte, timeout time.Duration) {
	k := c.finishEarlier(b)
	if c.caching != nil {
		c.releaseHeld()
	}
	c.last.Store(c.lastEntry)
	cmd := c.command(args...)
	if longest := longestKey(cmd); longest > c.srv.cfg.MaxKey {
		b.inline = resp.AppendError(b.inline, c.srv.cfg.longKey(longest))
		return
	}
	tablet, _ := pipeline.TabletOf(b.slots, cmd)
	slots := b.slots.Range(tablet)
	if b.refuses(k, slots, spec.IsWrite()) {
		return
	}
	defer b.noteReply(k, slots, spec.IsWrite())
	var until time.Time
	if timeout > 0 {
		until = c.srv.cfg.Now().Add(timeout)
	}
	since := c.srv.cfg.Now()
	if command.WantsLastIDs(args) {
		reply, problem := c.inOneTablet(c.command(command.LastIDs(args)...), false)
		if problem != "" {
			b.inline = resp.AppendError(b.inline, problem)
			return
		}
		cmd.Args = command.WithIDs(args, reply)
	}
	for tryFirst := c.servedAtOnce; ; tryFirst = false {
		if !tryFirst {
			problem, ended := c.awaitData(spec.Blocking, cmd.Args, since, until)
			c.pipeline.Waited()
			if ended {
				k.muted = k.muted || c.gaveUp
				b.inline = c.appendUnblocked(b.inline, problem)
				return
			}
		}
		reply, problem := c.inOneTablet(cmd, tryFirst)
		switch {
		case problem != "":
			b.inline = resp.AppendError(b.inline, problem)
			return
		case !command.IsNothing(reply):
			c.servedAtOnce = c.srv.cfg.Now().Sub(since) < soon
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

// inOneTablet executes a command on the tablet of its keys, and returns the reply or the text of an error. yields is that of the
// request.Request.
func (c *session) inOneTablet(cmd request.Command, yields bool) (reply []byte, problem string) {
	named := c.caching != nil && c.caching.noLoop && cmd.Spec.IsWrite()
	if named { // the message about the write may arrive before its origin is known
		c.srv.readers.hold(c.caching)
		defer c.releaseHeld()
	}
	r := c.srv.fanout.AskOne(func(slots *slot.Map) *request.Request {
		tablet, ok := pipeline.TabletOf(slots, cmd)
		if !ok {
			return nil
		}
		r := fanout.AboutKeys(slots, tablet, cmd.Spec.IsWrite(), cmd)
		r.Yields, r.Copies = yields, c.copies(c.srv.backend.Policies(), cmd.Database, cmd.Spec, cmd.Args)
		r.Named = named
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
func (c *session) awaitData(how *command.Blocking, args [][]byte, since, until time.Time) (problem string, ended bool) {
	w, end := c.startBlocked()
	defer end()
	var q *condition
	defer func() {
		if ended && q != nil {
			q.leave()
		}
	}()
	for {
		now := c.srv.cfg.Now()
		left := askAgain
		if !until.IsZero() {
			left = min(left, until.Sub(now))
		}
		waited := now.Sub(since)
		if left <= 0 && (waited >= firstAnswer || q != nil && q.answered()) {
			return "", true
		}
		if q == nil || q.answered() {
			q = c.askCondition(how.Condition(args, max(left, 0)+time.Millisecond, waited))
		}
		timer := time.NewTimer(min(max(left, firstAnswer-waited), presenceCheck))
		select {
		case <-q.done:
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
		case q.answered() && q.holds():
			return "", false
		}
	}
}

// condition is a question to the leader of a tablet. The session may stop waiting for the answer.
type condition struct {
	request.Request
	srv  *Server
	done chan struct{}
	// left is set when the session has stopped waiting.
	left, declined atomic.Bool
}

// Ended implements request.Owner.
func (q *condition) Ended(*request.Request) {
	close(q.done)
	if q.left.Load() {
		q.decline()
	}
}

// leave stops waiting for the answer.
func (q *condition) leave() {
	q.left.Store(true)
	if q.answered() {
		q.decline()
	}
}

// decline passes an element on to the next client, if the leader has told the session of one.
func (q *condition) decline() {
	told := q.Failure == nil && len(q.Replies) == 1 && q.holds()
	if !told || q.declined.Swap(true) {
		return
	}
	cmd := q.Commands[0]
	cmd.Args = command.Decline(cmd.Args)
	no := &condition{Request: q.Request, srv: q.srv, done: make(chan struct{})}
	no.Commands, no.Owner, no.Deadline = []request.Command{cmd}, no, 0
	q.srv.backend.Submit([]*request.Request{&no.Request})
}

// askCondition asks whether a command will find data. The leader answers when it will, or after a while.
func (c *session) askCondition(args [][]byte) *condition {
	for i := range args {
		args[i] = bytes.Clone(args[i]) // the leader may still look at them when the session has moved on
	}
	cmd := c.command(args...)
	q := &condition{srv: c.srv, done: make(chan struct{})}
	slots := c.srv.backend.Slots()
	tablet, ok := pipeline.TabletOf(slots, cmd)
	if !ok {
		close(q.done) // the command itself reports the error
		return q
	}
	q.Request = *fanout.AboutKeys(slots, tablet, false, cmd)
	q.Owner = q
	c.srv.backend.Submit([]*request.Request{&q.Request})
	return q
}

func (q *condition) answered() bool {
	select {
	case <-q.done:
		return true
	default:
		return false
	}
}

// holds reports whether the command should be tried, once the question is answered. A failure also means that: the command
// reports it, if it persists.
func (q *condition) holds() bool {
	return q.Failure != nil || len(q.Replies) != 1 || string(q.Replies[0]) != ":0\r\n"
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
