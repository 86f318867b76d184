package tablet

import (
	"errors"
	"fmt"

	pb "go.etcd.io/raft/v3/raftpb"

	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/replica/statemachine"
	"github.com/quorddb/quord/internal/storage/kv"
)

// apply applies as many committed entries as fit into one Write and into the turn (see lane.full). It adds their changes and the new head to
// the lane's state, and returns the size of these changes.
func (g *Group) apply(l *lane, maxTurn int) (size int, err error) {
	g.work.waited, g.work.postponed = 0, false
	start, allowance, maxPending := g.beforeEntries(l), l.allowanceOf(g), maxStateBytes
	if allowance != nil {
		maxPending = min(maxPending, allowance.Bytes)
	}
	from := g.head.applied.Index
	databases, layout := g.head.state.Databases, g.Layout()
	derived := g.Format().Has(format.DerivedChanges)
	for len(g.work.applying) > 0 && g.applier.PendingBytes() <= maxPending && !l.full(maxTurn, g.applier.PendingChanges()) && len(l.splits) == 0 {
		g.fetchNow()
		e := g.work.applying[0]
		g.work.applying = g.work.applying[1:]
		derived = derived && g.derives(e)
		g.head.applied = kv.Position{Index: e.GetIndex(), Term: e.GetTerm()}
		g.retention.applied += len(e.GetData()) + entryOverhead
		g.retention.bytes += uint64(len(e.GetData()) + entryOverhead)
		switch e.GetType() {
		case pb.EntryNormal:
			if len(e.GetData()) > 0 {
				err := g.applyNormal(l, e, allowance)
				if errors.Is(err, statemachine.ErrPostponed) {
					return 0, g.postpone(l, &start)
				}
				if err != nil {
					return 0, err
				}
			}
		case pb.EntryConfChangeV2:
			if err := g.applyMembership(e); err != nil {
				return 0, err
			}
		default:
			return 0, fmt.Errorf("tablet %d: entry %d has the unknown type %s", g.cfg.Tablet, e.GetIndex(), e.GetType())
		}
		g.noteSum()
		l.late = !g.leading && l.clock != nil && l.clock() > l.until
		if g.LastCut(e.GetIndex()) != nil {
			break // the snapshot must not have the next entry
		}
		if allowance != nil && !repeatable(e) {
			break // the next entry may be postponed
		}
	}
	g.clock.follow(&g.head.state, l.now)
	before := len(l.state.State)
	ops, err := g.applier.Flush(l.state.State)
	if errors.Is(err, kv.ErrCorrupt) {
		l.splits, g.events, g.cut.last = l.splits[:0], g.events[:start.events], nil
		return 0, g.stopApplying(l, start.done, err)
	}
	if err != nil {
		return 0, fmt.Errorf("tablet %d: apply up to entry %d: %w", g.cfg.Tablet, g.head.applied.Index, err)
	}
	if g.cfg.Flushed != nil {
		g.cfg.Flushed(ops[before:])
	}
	if c := g.LastCut(g.head.applied.Index); c != nil && c.Index > from {
		l.cuts = append(l.cuts, c)
	}
	if g.head.state.Databases != databases || g.Layout() != layout {
		l.swapped = append(l.swapped, g)
	}
	encoded := g.head.append(make([]byte, 0, g.work.headBytes+headSlack))
	g.work.headBytes = len(encoded)
	ops = append(ops, kv.Op{Kind: kv.Set, Key: g.headKey, Value: encoded})
	l.state.State = ops
	if derived && g.corruptCount == start.corruptCount && g.failure == nil { // the disk may answer differently the next time
		g.noteDerived(l, before)
	}
	for _, s := range l.splits {
		if err := g.finishSplit(l, s); err != nil {
			return 0, err
		}
	}
	l.changes += len(l.state.State) - before
	for _, op := range l.state.State[before:] {
		size += len(op.Key) + len(op.Value)
	}
	if g.fastPath.on {
		g.log.forget(g.head.applied.Index, 0) // no other replica needs them
	} else {
		g.log.forget(g.head.applied.Index, tailEntries)
	}
	g.truncate(l)
	return size, nil
}

// prepareApplier sets the fields of the Applier for an entry of a term.
func prepareApplier(g *Group, term uint64) {
	g.applier.Notify, g.applier.Lookups = g.wantedEvents(term), g.cfg.Lookups
	g.applier.Accesses, g.applier.Leads = g.cfg.Accesses.Accesses(), g.leading
	g.applier.Term = term
}

// applyNormal applies an entry of the state machine, and notes its result for the waiter.
func (g *Group) applyNormal(l *lane, raw *pb.Entry, allowance *statemachine.Allowance) error {
	l.commands.Allowance = allowance
	e, err := statemachine.DecodeEntry(raw.GetData(), &l.commands)
	if err != nil {
		return fmt.Errorf("tablet %d: entry %d: %w", g.cfg.Tablet, raw.GetIndex(), err)
	}
	prepareApplier(g, raw.GetTerm())
	r, err := g.applier.ApplyWithin(allowance, raw.GetIndex(), &e, g.OnlyReplica())
	if err != nil {
		return fmt.Errorf("tablet %d: entry %d: %w", g.cfg.Tablet, raw.GetIndex(), err)
	}
	if locks := g.Locks(); locks != g.locking.latest {
		g.locking.latest, g.locking.since = locks, g.head.state.Time
	}
	g.corruptCount += r.Corrupt
	g.noteEvents(&e, &r)
	if r.Failure != nil {
		g.failure = r.Failure
	}
	if g.leading {
		l.expired += r.Expired + r.FoundExpired
	}
	if e.Kind != statemachine.Dismissal {
		g.cut.last = nil
	}
	switch e.Kind {
	case statemachine.Cut:
		if err := g.applyCut(&e, &r); err != nil {
			return err
		}
	case statemachine.Dismissal:
		return g.applyDismissal(&e)
	case statemachine.CountSplit, statemachine.CrossSlot, statemachine.MoveElements, statemachine.SetFormat, statemachine.CountKeyspaces, statemachine.SetHistory:
		return nil
	case statemachine.SetLayout:
		g.cfg.Machine = g.head.state.MachineFor(g.cfg.Machine)
		return nil
	case statemachine.Split:
		return g.applySplit(l, &e)
	case statemachine.Expiry:
		g.clock.moreExpired = r.MoreExpired
		return nil
	case statemachine.Eviction:
		g.freed += r.Freed
		if g.leading {
			l.evicted += r.Evicted
		}
		return nil
	}
	for _, reply := range r.Replies {
		l.bytes += len(reply)
	}
	key := waitKey{e.ID.Node, e.ID.Boot, e.ID.Number}
	if w, ok := g.waiting[key]; ok {
		delete(g.waiting, key)
		if counter, ok := w.(LookupCounter); ok {
			counter.CountLookups(r.Found, r.Missed)
		}
		l.done = append(l.done, finished{key, w, g.explain(r.Outcome), r.Replies})
	}
	return nil
}
