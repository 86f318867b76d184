package pipeline

import (
	"slices"
	"time"

	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/request"
)

// A write that waits for data, such as BLPOP, often finds some at once. With Rules.Tries it can share a log entry with the writes around
// it. The whole plan is then a try: one request to one tablet, which ends at the first such command that finds nothing. The plan gives up
// that command and all later ones. The host begins with them anew, and this time the command waits (package blocking).

// PopGiveUp is request.Request.GiveUp for an attempt to take data. The router does not see clients go, so a command waits for a leader in
// package blocking. Otherwise it could take a job for a worker that has long given up.
const PopGiveUp = 50 * time.Millisecond

// Fits reports whether the plan would be a valid try after Add of a command.
func (p *Plan) Fits(cmd *request.Command, size int, o Options) bool {
	if !p.rules.Tries || p.conn.failed || p.conn.Attempt != 0 || !p.isPlainWrite(cmd) {
		return false
	}
	tablet, one := TabletOf(p.slots, *cmd)
	if !one || p.Empty() {
		return one
	}
	r := p.runs[0]
	return p.used == 1 && r.request.Tablet == tablet && !r.request.Coordinated && r.takes(true, size, o) &&
		(p.Tries() || !slices.ContainsFunc(r.commands, func(c request.Command) bool { return !p.isPlainWrite(&c) }))
}

// isPlainWrite reports whether a command is a write that needs nothing but the leader of the keys that it names, and
// whose reply is kept for a retry.
func (p *Plan) isPlainWrite(cmd *request.Command) bool {
	s := cmd.Spec
	first, last, _ := s.KeyRange(cmd.Args) // without a key, Add would give the command a run of its own
	return first <= last && s.Where == eval.Tablet && s.IsWrite() && s.Flags&(eval.Internal|eval.Nested|eval.StaysAtTablet) == 0 &&
		!cmd.UsesOtherKeys() && !cmd.RepliesWithValue() && !p.hasWritableKey(cmd) && !Moving(p.slots, cmd)
}

// Try makes the plan a try. The host has added a command that waits for data and Fits, and adds no more commands that do not fit.
func (p *Plan) Try() { p.runs[0].request.Yields, p.runs[0].request.GiveUp = true, PopGiveUp }

// Tries reports whether the plan is a try.
func (p *Plan) Tries() bool { return p.used > 0 && p.runs[0].request.Yields }

// Len returns the number of commands. After the end of a try, these are the first ones that were added.
func (p *Plan) Len() int { return len(p.calls) }

// endTry gives up the commands that the ended request of a try has not executed, and reports whether any others are left.
func (p *Plan) endTry(r *Run) (left bool) {
	q := &r.request
	n := len(q.Replies)
	switch f := q.Failure; {
	case f == nil && q.Commands[n-1].FoundNothing(q.Replies[n-1]):
		n--
	case f == nil:
	case q.Deadline > 0 && p.host.Now() >= q.Deadline:
		return true
	case f == request.NoLeader, f.Outcome == request.Busy, f.Outcome == request.Moved, isAnswer(f.Outcome): // a pop alone works when LPUSH gets OOM
		n = 0
		p.conn.waitedFor(q)
	default:
		return true
	}
	clear(r.commands[n:])
	clear(p.calls[n:])
	r.commands, p.calls, q.Replies = r.commands[:n], p.calls[:n], q.Replies[:n]
	return n > 0
}
