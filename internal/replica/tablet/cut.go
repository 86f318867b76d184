package tablet

import (
	"encoding/binary"
	"fmt"
	"time"

	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/replica/statemachine"
)

// An entry Cut marks the state of a tablet that goes into a backup. It ends the group's part of a Write, so a snapshot of the store
// after that Write shows exactly this state. Package cut describes how the Cuts of all tablets become one moment.

// cut is the part of a Group that concerns backups.
type cut struct {
	held bool // see ProposeCut
	last *Cut // the latest Cut, unless an entry that may change data was applied since
}

// Cut is an applied entry Cut.
type Cut struct {
	Backup uint64
	Tablet uint32
	Index  uint64
	*statemachine.Frozen
}

// ProposeCut proposes a Cut, and holds the tablet: until Release, every proposal that may change data is Busy. Reads go on. If it
// returns request.Accepted, w receives the outcome; with request.Done, the reply is the entry's index (8 bytes, big endian). attempt
// tells the Cuts of one backup apart.
func (g *Group) ProposeCut(now time.Duration, backup, attempt uint64, w Waiter) request.Outcome {
	g.locking.awaited = true
	switch {
	case !g.leading:
		return request.NotLeader
	case !g.Format().Has(format.Backups):
		return request.FormatRising
	case len(g.waiting) >= maxWaiting:
		return request.QueueFull
	case g.corruption.stuck:
		return request.Damaged
	case g.Locks() != nil:
		return request.Locked
	}
	id := statemachine.RequestID{Boot: backup, Number: attempt} // no node has the zero identity
	key := waitKey{id.Node, id.Boot, id.Number}
	if _, proposed := g.waiting[key]; !proposed {
		o := g.propose(&statemachine.Entry{Kind: statemachine.Cut, ID: id, Time: g.clock.Now(now), Commands: statemachine.CutCommands(backup)})
		if o != request.Accepted {
			return o
		}
	}
	g.touch(now)
	g.waiting[key], g.cut.held = w, true
	return request.Accepted
}

// Release ends the hold of ProposeCut.
func (g *Group) Release() { g.cut.held = false }

// LastCut returns the Cut at an index if this replica has applied no change since. Otherwise it returns nil.
func (g *Group) LastCut(index uint64) *Cut {
	if c := g.cut.last; c != nil && c.Index == index {
		return c
	}
	return nil
}

// holdsBack reports whether an entry has to wait for the release. A batch that was prepared before the hold has to end first.
func (g *Group) holdsBack(e *statemachine.Entry) bool {
	if !g.cut.held || e.Kind == statemachine.Cut || e.Kind == statemachine.Dismissal {
		return false
	}
	return g.Locks() == nil || !statemachine.IsStep(e.Commands)
}

// applyCut notes a Cut, and sets the result for its waiter. It has no effect while a batch is prepared, because other tablets may
// have finished the batch already.
func (g *Group) applyCut(e *statemachine.Entry, r *statemachine.Result) error {
	backup, err := e.Backup()
	if err != nil {
		return fmt.Errorf("tablet %d: cut at entry %d: %w", g.cfg.Tablet, g.head.applied.Index, err)
	}
	r.Outcome = request.Locked
	if frozen := g.applier.Freeze(); frozen != nil && g.Locks() == nil {
		g.cut.last = &Cut{Backup: backup, Tablet: g.cfg.Tablet, Index: g.head.applied.Index, Frozen: frozen}
		r.Outcome, r.Replies = request.Done, [][]byte{binary.BigEndian.AppendUint64(nil, g.head.applied.Index)}
	}
	return nil
}
