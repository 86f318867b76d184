package pipeline

import (
	"bytes"
	"slices"
	"time"

	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/redis/resp"
)

// A pipeline consists of the commands that a client sends before it reads their replies. The node cannot see its end,
// and takes the moment when the connection has no more input. Three rules make failures within a pipeline safe for
// clients with their default settings:
//
//   - The requests of a pipeline share one timeout, which begins anew only when a command gets its reply. go-redis waits
//     5 s for all replies, and then sends all commands again.
//   - After a failure, further writes to the same tablet are refused. So a list never gets the second element without
//     the first. After the failure of a write, so are the writes on other tablets that wait for it (order.go).
//   - A pipeline never has both an applied write and an error that asks for a retry. go-redis repeats the whole pipeline
//     if its first reply is TRYAGAIN or CLUSTERDOWN. Such a failure answers UNCERTAIN instead, which no client repeats.

const (
	// Grace is the timeout for the other tablets after a request has timed out. With the default of 4 s, both together
	// end before the 5 s of go-redis.
	Grace = 700 * time.Millisecond
	// aftermath is how long the timeout stays that short. After this time, a pipeline with a failure also ends when the
	// session has merely caught up with its client: the input of a connection that many callers share may never pause.
	aftermath = time.Second
)

// Connection holds what the earlier commands of a pipeline mean for the later ones. It outlasts the plans, because a
// pipeline may need many. The zero value is ready for use.
type Connection struct {
	// Attempt is that of the connection's writes (request.Command.Attempt), or 0. Such a connection has the zero Rules, and uses
	// the coordinator only during a move. It may change only while the plan is empty.
	Attempt uint32

	apart     int // the number of further pipelines that enclose no reads
	spreading spreading

	wrote bool // a write of the pipeline may have been applied, or is about to be

	deadline time.Duration // of the next requests; 0 lets the node set it
	step     step
	hurry    time.Duration // until then, requests have only the Grace
	spent    bool          // there was no progress since the latest Grace began

	failed     bool
	failedAt   time.Duration
	late       bool // the current plan has begun after the aftermath of the latest failure
	repeatable bool // a reply has told the client that it may send everything again
	bars       []bar

	ordered bool             // writes wait for those on other tablets
	lost    *request.Failure // for such writes, after a write has failed
}

// step sums up the requests that have ended since the plan has last offered some.
type step struct {
	progress, timedOut bool
	moved              bool          // the commands of a request have to wait again, in other tablets
	deadline           time.Duration // of a request that has brought no reply for the client
}

// bar closes slots to the writes of a pipeline, and after a timeout also to its reads.
type bar struct {
	slots slot.Range
	reads bool
	// sparesWritable is set if the failed request was one for the coordinator without always-writable keys.
	sparesWritable bool
	why            *request.Failure
}

var (
	errEarlier = &request.Failure{Outcome: request.Busy, Message: "an earlier command of the pipeline has failed, so this one was not executed"}
	errDown    = &request.Failure{Outcome: request.NoMajority, Message: errEarlier.Message}
)

// Failed reports whether a command of the pipeline has failed.
func (c *Connection) Failed() bool { return c.failed }

// NoteWrite records a write that the host has executed outside of a plan, such as PUBLISH.
func (c *Connection) NoteWrite() { c.wrote = true }

// NoteFailure records that a command outside of a plan has answered TRYAGAIN, CLUSTERDOWN or UNCERTAIN. It has needed some
// tablets within slots, and has probably waited for them.
func (c *Connection) NoteFailure(slots slot.Range, write bool, now time.Duration) {
	c.fail(now)
	c.step.timedOut = true
	if write {
		c.bars, c.lost = append(c.bars, bar{slots: slots, why: errEarlier}), errEarlier
	}
}

// Refusal returns the failure of a command that must not be executed because of an earlier one, or nil. The command
// concerns some keys within slots; these are empty for PUBLISH. A command outside of a plan has a timeout of its own, so it
// is also refused when the pipeline has no time left.
func (c *Connection) Refusal(slots slot.Range, write bool, now time.Duration) *request.Failure {
	if f := c.barred(slots, write, false); f != nil {
		return f
	}
	if write && c.ordered && c.lost != nil {
		return c.lost
	}
	if slots == slot.All && (c.step.timedOut || now < c.hurry || c.spent) {
		return errEarlier
	}
	return nil
}

// barred returns the failure of commands within slots, or nil. writable tells that they have only always-writable keys.
func (c *Connection) barred(slots slot.Range, write, writable bool) *request.Failure {
	for _, b := range c.bars {
		if (write || b.reads) && !slots.Empty() && b.slots.Overlaps(slots) && (!writable || !b.sparesWritable) {
			return b.why
		}
	}
	if write && c.repeatable {
		return errEarlier
	}
	return nil
}

// Waited records that the client has waited at its own wish, as in BLPOP, or was slow to read. That time does not count.
func (c *Connection) Waited() { c.deadline, c.step, c.spent = 0, step{}, false }

func (c *Connection) fail(now time.Duration) { c.failed, c.failedAt, c.late = true, now, false }

// failure records a run whose request has ended with a failure, and is not redirected.
func (c *Connection) failure(r *Run, now time.Duration) {
	q := &r.request
	o := q.Failure.Outcome
	if isAnswer(o) {
		c.step.progress = true
		return
	}
	c.fail(now)
	c.wrote = c.wrote || q.Write && o.Uncertain()
	timedOut := q.Deadline > 0 && now >= q.Deadline
	// A leader that has refused the writes may answer the reads that came before them.
	b := bar{slots: slotsOf(q), reads: timedOut && (o != request.Busy || !r.encloses || !isRead(r.commands[0])), why: errEarlier}
	b.sparesWritable = q.Coordinated && !r.usesWritable
	if o == request.NoMajority {
		b.why = errDown
	}
	c.bars = append(c.bars, b)
	c.step.timedOut = c.step.timedOut || timedOut
	c.waitedFor(q)
	c.lose(r, b.why)
}

// isAnswer reports whether a failure is an answer like any other, which does not affect later commands: DEL after OOM must work.
func isAnswer(o request.Outcome) bool {
	return o == request.Invalid || o == request.DiskFull || o == request.OutOfMemory
}

// lose refuses the writes that wait for a run which has failed.
func (c *Connection) lose(r *Run, why *request.Failure) {
	if !r.changes() {
		return
	}
	c.lost = why
	if all := (bar{slots: slot.All, why: why, sparesWritable: r.request.Coordinated && !r.usesWritable}); r.anywhere && !slices.Contains(c.bars, all) {
		c.bars = append(c.bars, all)
	}
}

// waitedFor records a request that has brought no reply for the client.
func (c *Connection) waitedFor(q *request.Request) {
	c.step.deadline = max(c.step.deadline, q.Deadline)
}

// endStep sets the deadline of the next requests.
func (c *Connection) endStep(host Host) {
	s := c.step
	c.step, c.spent = step{}, c.spent && !s.progress
	switch {
	case s.timedOut && !c.spent:
		now := host.Now()
		c.deadline, c.hurry, c.spent = now+Grace, now+aftermath, true
	case s.progress && !s.moved:
		c.deadline = 0
		if c.hurry > 0 {
			if now := host.Now(); now < c.hurry {
				c.deadline = now + Grace
			}
		}
	case c.deadline == 0:
		c.deadline = s.deadline
	}
}

func slotsOf(q *request.Request) slot.Range {
	return slot.Range{First: uint16(q.Tablet), End: q.TabletEnd}
}

// admit fails a run that is about to be sent if an earlier failure forbids it.
func (p *Plan) admit(r *Run) {
	q := &r.request
	if !q.Write && q.Level.Kind != request.Leader { // these reads need no leader
		return
	}
	write := q.Write && (!q.Coordinated || r.changes())
	writable := !slices.ContainsFunc(r.commands, func(cmd request.Command) bool { return !AlwaysWritable(p.slots, &cmd) })
	f := p.conn.barred(slotsOf(q), write, writable)
	if f == nil && write && r.follows {
		f = p.conn.lost
	}
	if f != nil {
		q.Failure, r.supply, p.begun = f, nil, true
		p.conn.lose(r, f)
	}
}

// Repeatable reports whether a reply is an error after which clients send the command again.
func Repeatable(reply []byte) bool {
	return bytes.HasPrefix(reply, []byte("-TRYAGAIN ")) || bytes.HasPrefix(reply, []byte("-CLUSTERDOWN "))
}

// AppendFailure appends the error reply to a command of the pipeline that was not executed. It turns a Repeatable one into
// UNCERTAIN if other commands may have changed something, or may still do so in other tablets.
func (p *Plan) AppendFailure(out, reply []byte) []byte {
	c := p.conn
	if !Repeatable(reply) {
		return append(out, reply...)
	}
	c.wrote = c.wrote || !c.repeatable && p.willWrite()
	if c.wrote {
		return resp.AppendError(out, request.Unknown.Word()+" other commands of the pipeline may take effect, but not this one: "+
			string(reply[1:len(reply)-2]))
	}
	c.repeatable = true
	return append(out, reply...)
}

// willWrite reports whether a command that follows the plan writes to a tablet without a failure. A wrong answer does no
// harm: after a reply that asks for a retry, all writes are refused.
func (p *Plan) willWrite() bool {
	for cmd := range p.host.Following() {
		if cmd.Spec == nil || cmd.Spec.Where != eval.Tablet || !cmd.Spec.IsWrite() {
			continue
		}
		if p.ordering && p.conn.lost != nil && (p.isStrict(&cmd) || cmd.Spec.Flags&eval.PlainStore == 0) {
			continue
		}
		if tablet, _ := TabletOf(p.slots, cmd); p.conn.barred(p.slots.Range(tablet), true, AlwaysWritable(p.slots, &cmd)) == nil {
			return true
		}
	}
	return false
}

// End ends the pipeline unless further input belongs to it. The host calls End before it sends the last replies of a plan.
// caughtUp means that the plan has the last commands that had arrived when the host last read its input.
func (p *Plan) End(caughtUp bool) {
	c := p.conn
	if caughtUp && (!c.failed || c.late) || c.failed && !p.host.More() {
		*c = Connection{Attempt: c.Attempt, apart: max(c.apart-1, 0), spreading: c.spreading}
	}
}
