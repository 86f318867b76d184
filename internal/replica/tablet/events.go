package tablet

import (
	"bytes"
	"slices"
	"time"

	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/replica/statemachine"
)

// EntryEvents holds the keyspace notifications and the messages of one applied entry.
type EntryEvents struct {
	Events statemachine.Events
	// Batch holds the encoded messages of a batch that the entry has committed, or is nil.
	Batch []byte
	// Own is set if this replica has proposed the entry, even if it leads no longer. Other replicas collect only messages, and only if
	// the entry is Repeatable.
	Own, Repeatable bool

	ID          statemachine.RequestID
	Term, Index uint64
	// Slots and Time are those of the tablet at this entry.
	Slots slot.Range
	Time  int64
	// Unlocked is the latest index at which this replica has seen the tablet without locks.
	Unlocked uint64
}

// TakeEvents returns the events of the entries that were applied since the last call. A snapshot has none, nor has the replay at a start.
func (g *Group) TakeEvents() []EntryEvents {
	events := g.events
	g.events = nil
	return events
}

// TookOver reports whether a leader was elected without a handover. Its predecessor may then have left events unpublished.
func TookOver(g *Group) bool {
	const firstElection = 2 // a new tablet begins in term 1
	return g.term > firstElection && g.term != g.elect.handedTerm
}

// wantedEvents returns the classes of events to collect for an entry of a term.
func (g *Group) wantedEvents(term uint64) eval.EventClasses {
	switch classes := g.cfg.Events.Classes(); {
	case slices.Contains(g.led[:], term):
		return classes
	case g.Format().Has(format.RepeatedMessages):
		return classes & eval.MessageEvent
	}
	return 0
}

// noteEvents keeps the events of the entry that has just been applied.
func (g *Group) noteEvents(e *statemachine.Entry, r *statemachine.Result) {
	at := g.head.applied
	if g.Locks() == nil {
		g.locking.unlocked = at.Index
	}
	var batch []byte
	if e.Publishing.Messages != nil && g.applier.Notify != 0 && len(r.Replies) == 1 && string(r.Replies[0]) == ":1\r\n" { // the batch is committed
		batch = bytes.Clone(e.Publishing.Messages)
	}
	if len(r.Events) > 0 || batch != nil {
		g.events = append(g.events, EntryEvents{
			Events: r.Events, Batch: batch, Own: slices.Contains(g.led[:], at.Term), Repeatable: g.Format().Has(format.RepeatedMessages),
			ID: e.ID, Term: at.Term, Index: at.Index, Slots: g.Slots(), Time: g.head.state.Time, Unlocked: min(g.locking.unlocked, at.Index),
		})
	}
}

// ReadPrograms calls read with a view of the scripts and libraries in the applied state.
func ReadPrograms(g *Group, now time.Duration, read func(eval.View)) {
	if d, ok := g.cfg.Machine.(*statemachine.Data); ok {
		r := g.readContext(now)
		d.ReadPrograms(&r, read)
	}
}
