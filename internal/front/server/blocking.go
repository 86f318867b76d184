package server

import (
	"cmp"
	"errors"
	"time"

	"github.com/quorddb/quord/internal/base/admin"
	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/redis/resp"
	"github.com/quorddb/quord/internal/serving/blocking"
	"github.com/quorddb/quord/internal/serving/fanout"
	"github.com/quorddb/quord/internal/serving/pipeline"
)

// Package blocking executes the commands that wait for data or replicas. This file is the session's part in them.

// blocked is the state of a session that waits for data, or for replicas in WAIT.
type blocked struct {
	unblock chan error // receives the error of CLIENT UNBLOCK, which may be blocking.ErrTimeout
}

// maxCopied is the size of the longest command that is copied, so that its session needs no input buffer while it waits.
const maxCopied = 1 << 10

// block begins a command that waits for data at most for the given time; 0 means forever. If it has to wait, block sets session.waiting. The
// command is then the only call of its batch, and the session rests until resume has ended it.
func (c *session) block(b *batch, spec *eval.Spec, args [][]byte, timeout time.Duration) {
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
	slots := slot.All
	if tablet, one := pipeline.TabletOf(b.slots, cmd); one {
		slots = b.slots.Range(tablet)
	}
	if b.refuses(k, slots, spec.IsWrite()) {
		return
	}
	s := &waitingSession{c: c, batch: b, slots: slots}
	if s.copied = k.size <= maxCopied && !c.moreBuffered(); s.copied {
		own, _ := request.Clone([]request.Command{cmd})
		k.args = own[0].Args
	}
	c.taker.Consumers = &c.srv.consumers
	s.take = c.taker.Begin(c.onLoop(), s, k.args, timeout)
	if s.take.Step(nil) {
		s.reply()
	} else {
		c.waiting = s
	}
}

// waitingSession is a session as a blocking.Session.
type waitingSession struct {
	c       *session
	batch   *batch
	resumed time.Time // the end of the latest wait

	// These are for a command that waits for data.
	take   *blocking.Take
	slots  slot.Range  // of its keys
	copied bool        // its arguments do not lie in the input buffer, and no further command does
	start  time.Time   // of the batch
	timer  *time.Timer // wakes the session; nil before its first rest
}

// rest prepares the session for a wait without a stack, after which it calls resume.
func (s *waitingSession) rest(start time.Time) {
	c, left := s.c, s.take.WakeAt-s.take.Now()
	c.asked.take(nil) // they would add up while the command asks again and again
	if s.timer != nil {
		s.timer.Reset(left)
	} else {
		s.start, s.timer = start, time.AfterFunc(left, c.task.Wake)
		s.releaseBuffer()
	}
	if len(c.blocked.Load().unblock) > 0 || c.killed.Load() || c.isDraining() {
		c.task.Wake() // an earlier Park may have taken that call
	}
}

// releaseBuffer lets other sessions use the input buffer, if this one does not need it.
func (s *waitingSession) releaseBuffer() {
	if !s.copied {
		return
	}
	if s.batch.failed { // the node may still read an earlier command
		s.c.rd.Abandon()
	}
	_ = s.c.rd.Fill() // readsLater puts off the read; the next Fill repeats any other error
}

// resume goes on with the command after a rest. If it ends, its call is complete, and session.waiting is nil.
func (s *waitingSession) resume() {
	c := s.c
	if !s.take.Step(c.interruption()) {
		return
	}
	s.timer.Stop()
	c.waiting = nil
	s.reply()
	c.planned(s.batch, s.batch.calls[0].args)
}

// reply puts the result of the command into the batch.
func (s *waitingSession) reply() {
	c, b, k := s.c, s.batch, &s.batch.calls[0]
	if !s.resumed.IsZero() {
		c.pipeline.Waited()
		b.resumed = s.resumed
	}
	switch err := s.take.Err; {
	case err == nil:
		b.inline = append(b.inline, s.take.Reply...)
	case !errors.Is(err, blocking.ErrTimeout):
		b.inline = c.appendError(b.inline, err)
		k.muted = k.muted || c.gaveUp
	default:
		b.inline = c.appendTimeout(b.inline)
	}
	b.noteReply(k, s.slots, k.entry.spec.IsWrite())
}

// appendTimeout appends the reply to a command whose wait for data has timed out.
func (c *session) appendTimeout(out []byte) []byte {
	if c.proto == 3 {
		return resp.AppendNull(out)
	}
	return resp.AppendNullArray(out)
}

// Allow implements blocking.Session.
func (s *waitingSession) Allow(cmd request.Command) error {
	if refusal := s.c.rights.check(s.c.lastEntry, cmd.Args); refusal != "" {
		return fanout.Refusal(refusal)
	}
	if s.c.awaitsRestore(s.c.lastEntry) {
		return fanout.Refusal(admin.ErrLoading)
	}
	return nil
}

// SetBlocked implements blocking.Session. It shows the session as waiting in CLIENT LIST and INFO, and lets CLIENT UNBLOCK end the wait.
func (s *waitingSession) SetBlocked(waits bool) {
	c := s.c
	c.srv.input.SetBlocked(&c.receiving, waits)
	if waits {
		if c.caching != nil {
			c.releaseHeld()
		}
		c.blocked.Store(&blocked{unblock: make(chan error, 1)})
		c.srv.blocked.Add(1)
		return
	}
	c.blocked.Store(nil)
	c.srv.blocked.Add(-1)
	s.resumed = time.Now()
}

// BeforeAttempt implements blocking.Session.
func (s *waitingSession) BeforeAttempt(r *request.Request) {
	c, cmd := s.c, &r.Commands[0]
	r.Named = c.caching != nil && c.caching.noLoop && cmd.Spec.IsWrite()
	r.Copies = c.copies(c.srv.backend.Policies(), cmd.Database, cmd.Spec, cmd.Args)
	if c.caching != nil { // a message may overtake the reply, and the change that has ended the wait has used up the note of the read
		c.srv.readers.hold(c.caching)
		c.noteReads(s.batch, cmd.Spec, cmd.Args)
	}
}

// AfterAttempt implements blocking.Session.
func (s *waitingSession) AfterAttempt(r *request.Request) {
	if r.Failure != nil {
		s.batch.failed = true // the request refers to the input buffer, also if a later attempt succeeds
	}
	s.c.caching.noteRequest(r)
	if r.Named {
		s.c.srv.readers.noteOwn(s.c.caching, r.Origin)
	}
}

// HasHints implements blocking.Session.
func (s *waitingSession) HasHints() bool { return s.c.srv.backend.HintWaits(s.c.hint) }

// wakeIfBlocked makes a session that waits for data or replicas check its connection. Any goroutine may call it.
func (c *session) wakeIfBlocked() {
	if c.blocked.Load() != nil {
		c.task.Wake()
	}
}

// interruption returns the error that ends the session's wait early, or nil.
func (c *session) interruption() error {
	err := c.unblocked()
	if err == nil && c.abandoned() {
		return fanout.ErrGone
	}
	return err
}

// unblocked returns the error with which CLIENT UNBLOCK has ended the session's wait, or nil.
func (c *session) unblocked() error {
	w := c.blocked.Load()
	if w == nil {
		return nil
	}
	select {
	case err := <-w.unblock:
		return err
	default:
		return nil
	}
}

// clientUnblock implements CLIENT UNBLOCK client-id [TIMEOUT | ERROR].
func (c *session) clientUnblock(args [][]byte, out []byte) []byte {
	switch {
	case len(args) > 4:
		return resp.AppendError(out, errSyntax)
	case len(args) == 4 && !is(args[3], "error") && !is(args[3], "timeout"):
		return resp.AppendError(out, "ERR CLIENT UNBLOCK reason should be TIMEOUT or ERROR")
	}
	id, ok := resp.ParseInt(args[2])
	if !ok {
		return resp.AppendError(out, errNotInteger)
	}
	if c.srv.isForeign(id) {
		return resp.AppendInt(out, c.srv.askForClients(unblockQuestion, args[2:]))
	}
	return resp.AppendInt(out, c.srv.unblock(args[2:]))
}

// unblock executes CLIENT UNBLOCK with valid arguments for a client of this node, and returns its reply.
func (s *Server) unblock(args [][]byte) int64 {
	reason := blocking.ErrTimeout
	if len(args) > 1 && is(args[1], "error") {
		reason = fanout.Refusal("UNBLOCKED client unblocked via CLIENT UNBLOCK")
	}
	id, _ := resp.ParseInt(args[0])
	other := cmp.Or(s.sessionOf(id), s.sessionOf(s.shortID(id)))
	if other == nil {
		return 0
	}
	w := other.blocked.Load()
	if w == nil {
		return 0
	}
	select {
	case w.unblock <- reason:
		other.task.Wake()
		return 1
	default:
		return 0
	}
}
