package statemachine

import (
	"github.com/quorddb/quord/internal/redis/eviction"
	"github.com/quorddb/quord/internal/redis/record"
	"github.com/quorddb/quord/internal/redis/worklog"
)

// A dry run gives up beyond dryWork, plus dryWorkEach for each command, and beyond maxDryWork in any case. Work is about nanoseconds, and also
// stands for memory (see Allowance). The first figure has room for the compilation of a script of 16 kB, which counts at each call.
const dryWork, dryWorkEach, maxDryWork = 1 << 20, 64 << 10, 4 << 20

// DryRun evaluates a write like Applier.Apply, with the same view and the same context, but over a Tx of its own. It gives up at the first
// thing that only a log entry may do, so its replies are those of an entry that has no effect. It never changes the state.
//
// One DryRun may serve all tablets of a node, one write at a time. The zero value is ready to use.
type DryRun struct {
	state     *State
	tx        Tx
	context   ApplyContext
	allowance Allowance // refused once the run has given up
	last      int       // see DryResult
	work      int
	runs      uint64
	changed   ChangeFunc // gives up
	workLog   *worklog.Log
}

// DryResult is the result of a dry run.
type DryResult struct {
	// Replies is nil if the write needs a log entry. Otherwise it is that of Result, like Found and Missed.
	Replies       [][]byte
	Found, Missed uint64
	// CrossSlot is that of ApplyContext.
	CrossSlot bool
	// Last is the position of the last command that was evaluated, and Work about the time until its end, in nanoseconds.
	Last, Work int
}

// Run evaluates the entry of a write as if a applied it next, at a log index. a must have no pending changes.
func (d *DryRun) Run(a *Applier, index uint64, e *Entry) (r DryResult) {
	if s := a.state; s.Excludes(e.Commands) || s.Moves(e.Commands) {
		return r
	}
	if r = d.evaluate(a, index, e, a.Lookups, nil); r.Replies == nil {
		return r
	}
	a.Lookups.add(r.Found, r.Missed)
	a.Lookups.AddOfWrites(d.context.writeHits)
	if a.Accesses != nil { // accesses cannot be taken back, and the entry of a run that gives up would count them again
		d.evaluate(a, index, e, nil, a.Accesses)
	}
	return r
}

// evaluate evaluates the commands once. lookups and accesses are those of ApplyContext.
func (d *DryRun) evaluate(a *Applier, index uint64, e *Entry, lookups *Lookups, accesses *eviction.Accesses) (r DryResult) {
	if d.changed == nil {
		d.changed = func(Change) { d.giveUp() }
	}
	d.runs++
	d.state, d.tx, d.last, d.work = a.state, Tx{store: a.tx.store}, 0, 0
	d.workLog = a.long.workLog()
	d.allowance = Allowance{Bytes: min(dryWork+dryWorkEach*len(e.Commands), maxDryWork), Claim: func() bool { return false }}
	m := &d.context
	a.begin(m, &d.tx, index, e, false)
	m.Time, m.Lookups, m.Accesses = max(a.state.Time, e.Time), lookups, accesses
	m.dry, m.salt, m.allowance, m.Changed = d, d.runs<<20, &d.allowance, d.changed
	m.kept, m.hints, m.tally, m.Expiries, m.Long = nil, nil, nil, nil, nil // commands change these in place
	defer func() {
		if d.allowance.refused {
			_ = recover() // of the panic in giveUp or Allowance.Need, unless a command has turned it into a reply
			r = DryResult{}
		}
		if m.history != nil {
			m.history.Release()
		}
		r.Last, r.Work = d.last, d.work
		d.state, d.tx, m.history, m.ID, m.Events = nil, Tx{}, nil, nil, nil
	}()
	replies := a.machine.Apply(m, e.Commands)
	return DryResult{Replies: replies, Found: m.readHits.Found, Missed: m.readHits.Missed, CrossSlot: m.CrossSlot}
}

// giveUp ends the evaluation with a panic.
func (d *DryRun) giveUp() {
	d.allowance.refused = true
	panic(errTooMuch)
}

// endsAt is like needsLog for the end of the command at a position of the entry.
func (d *DryRun) endsAt(position int, v *writeView) bool {
	d.last, d.work = position, v.work+v.besidesWork
	return d.needsLog(v)
}

// needsLog reports whether the run has to give up. The view asks after each command, also within a script or a transaction.
func (d *DryRun) needsLog(v *writeView) bool {
	m, s := v.m, d.state
	switch {
	case d.allowance.refused:
	case len(m.Tx.ops) > 0, m.Tx.pages.journal.Changed > 0, m.Collections != s.Collections:
	case len(v.emitted) > 0, len(m.Events) > 0, m.history.Size() > 0:
	case m.micros != s.Micros: // the next answer to TIME has to be later, also at another leader
	case v.locked: // a transaction across tablets may have been acknowledged
	case v.missing != nil, m.Tx.err != nil, m.Failure != nil:
	default:
		return false
	}
	return true
}

// checkKey gives up at an always-writable key, because no replica shows its hints. It also gives up at expired data: unless the log records
// the time, the data could live again for the next leader. r is zero if the key does not exist.
func (d *DryRun) checkKey(v *writeView, key []byte, r *record.Record) {
	if v.stamps.on && v.data.layout.Stamps(v.selected, key) {
		d.giveUp()
	}
	if due := r.DueAt(); due != 0 && due <= v.now {
		d.giveUp()
	}
}

// interrupt returns lua.Limits.Interrupt for a script, whose steps otherwise count only at its end. The first call precedes all steps.
func (d *DryRun) interrupt(v *writeView) func() bool {
	work := -sliceWork
	return func() bool {
		work += sliceWork
		return !d.allowance.allows(v.work + v.besidesWork + work)
	}
}
