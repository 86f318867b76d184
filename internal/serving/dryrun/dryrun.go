// Package dryrun answers a write that changes nothing like a read: without a log entry, and so without a sync. Idle workers and the
// clients of a contended lock send little else.
//
// The leader evaluates the write over its applied state (statemachine.DryRun), just before it would propose it. At the first change it gives
// up, and proposes the write. Otherwise it replies as soon as its read lease, or else a majority, has confirmed that it still leads.
//
// # Invariants
//
//   - A write has passed all checks of a proposal before its dry run, and the run has the view, the format and the limits of its entry.
//     So it gets the replies that the log would give it in that state, errors included.
//   - Anything that the entry would have done is a change: a stored pair, even an equal one, a message, a notification, an answer to TIME.
//     A run also gives up at a lock, an always-writable key, expired data, and after a few milliseconds of work.
//   - A request is answered as a whole or proposed as a whole. A connection sends its next request only after the end of the last one.
//     If that was uncertain, its node allows no dry run until the log has settled it. So no write overtakes an earlier one.
//   - A dry run answers only a write of which no other attempt may be executed. A repeated RPOP would miss the element that it has taken.
//     So the sender marks its first attempt, and ignores the dry run of an attempt that it has given up (package router).
//   - The run precedes the confirmation, and the leader has applied every acknowledged write. So the write is linearizable at the time of its run.
//
// Only speed depends on which writes get a dry run; budget.go chooses them.
//
// Concurrency: One goroutine uses a Runs. The package is pure.
package dryrun

import (
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/replica/statemachine"
	"github.com/quorddb/quord/internal/replica/tablet"
	"github.com/quorddb/quord/internal/serving"
)

// Runs makes the dry runs of a node.
type Runs struct {
	Node *serving.Host
	// Unchanged counts the runs that have found no change.
	Unchanged uint64

	run    statemachine.DryRun
	budget budget
}

// Answer reports whether a dry run answers a write to a tablet that g leads. If so, the waiter receives the outcome, perhaps before Answer
// returns. Otherwise the caller has to propose the write.
func (d *Runs) Answer(g *tablet.Group, r *tablet.Request, full tablet.Fullness) bool {
	now := d.Node.Now
	if !r.First || r.Copies > 0 { // a write that asks for replicas has to learn how many there are
		return false
	}
	for i := range r.Commands {
		if c := &r.Commands[i]; !mayChangeNothing(c) || !d.budget.allows(c, now) {
			return false
		}
	}
	if !tablet.CanDryRun(g, r.Commands) || hasColdKeys(g, r.Commands) {
		return false
	}
	result := tablet.DryRun(g, &d.run, now, r, full)
	if result.Replies == nil {
		d.budget.charge(&r.Commands[result.Last], result.Work, now)
		return false
	}
	for i := range r.Commands {
		d.budget.reward(&r.Commands[i])
	}
	d.Unchanged++
	return g.Read(now, &tablet.Request{Waiter: &answer{r.Waiter, r.Notes, result}}) == request.Accepted
}

// mayChangeNothing reports whether a command is one of a client, on keys, and does not always store them. It must not wait for data, because
// the leader has then promised it some, which may still be in the log. The writes of restores and imports hardly ever change nothing.
func mayChangeNothing(c *request.Command) bool {
	s := c.Spec
	switch {
	case s == nil, s.Route != eval.ToData, c.Attempt != 0:
		return false
	case s.Flags&eval.Internal != 0 && s.Flags&eval.Nested == 0 && !s.IsScript():
		return false
	case s.Replaces != nil && s.Replaces(c.Args):
		return false
	}
	return !c.Waits() && !c.ConcernsAllKeys()
}

// hasColdKeys reports whether a dry run would make the node wait for its disk. The keys of an entry are fetched beside other work.
func hasColdKeys(g *tablet.Group, commands []request.Command) bool {
	keys := g.ColdKeys()
	if keys == nil {
		return false
	}
	keys.Add(commands)
	return keys.Len() > 0
}

// answer is the tablet.Waiter of the read without commands that confirms the leader after a dry run.
type answer struct {
	write  tablet.Waiter
	notes  *tablet.ReadNotes // may be nil
	result statemachine.DryResult
}

// Ended implements tablet.Waiter.
func (a *answer) Ended(o request.Outcome, _ [][]byte) {
	if o == request.Unknown {
		o = request.NotLeader // nothing was proposed
	}
	if o != request.Done {
		a.write.Ended(o, nil)
		return
	}
	if counter, ok := a.write.(tablet.LookupCounter); ok {
		counter.CountLookups(a.result.Found, a.result.Missed)
	}
	if a.notes != nil {
		a.notes.Dry = true
	}
	a.write.Ended(o, a.result.Replies)
}
