package statemachine

import (
	"cmp"
	"errors"
	"math"

	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/redis/record"
	"github.com/quorddb/quord/internal/redis/watch"
	"github.com/quorddb/quord/internal/replica/deletions"
	"github.com/quorddb/quord/internal/replica/txn"
	"github.com/quorddb/quord/internal/storage/kv"
)

// The views answer the queries of package watch.

const (
	// searchWork is the work of looking at one remembered deletion.
	searchWork = 8
	// No search of deletions takes the work of an entry or a read beyond maxSearchWork, so each command may use maxEntryWork.
	maxSearchWork = 2 * maxEntryWork
)

// enterSlot makes the view look for a key in a slot, until leave is called. A slot that the key has left does not count as used, because
// that would keep the tablet from being split.
func (v *view) enterSlot(key []byte, s uint16) (leave func()) {
	stranded, used, left := v.stranded, v.slots, s != v.slotOf(key)
	v.stranded = s + 1
	return func() {
		v.stranded = stranded
		if left {
			v.slots = used
		}
	}
}

// flushed returns watch.Place.Flushed. Flushes and swaps leave the keys of ledgers alone.
func (v *view) flushed(key []byte, s *Swaps) uint64 {
	if v.data.layout.LedgerOf(key) != nil {
		return 0
	}
	return s.at(v.selected)
}

// needsDeletions reports whether a query depends on the ring. f describes a key without a live record.
func needsDeletions(q *watch.Query, f *watch.Finding) bool {
	if q.Kind == watch.SinceWatch {
		return q.Then.Expired || f.Shared != q.Then.Shared
	}
	return q.Kind != watch.Existing
}

// searchDeletions completes a finding from the ring, and from the deletions of the current entry.
func (v *view) searchDeletions(store deletions.Reader, current []deletions.ID, key []byte, q *watch.Query, f *watch.Finding) error {
	ring, err := deletions.Open(store, hintPrefix(v.data.first, storedDeletions))
	if err != nil {
		return err
	}
	count, from, known := ring.Count()+uint64(len(current)), q.Then.Deletions, true
	switch q.Kind {
	case watch.Begin:
		f.Deletions = count
		return nil
	case watch.SinceMove:
		from, known = ring.CountAtMove(q.Move)
	}
	work := searchWork * int(count-from)
	if !known || !ring.Remembers(from) || v.work+work > maxSearchWork {
		f.Incomplete = true
		return nil
	}
	v.Spend(work)
	wanted, unlisted := deletions.Of(v.selected, q.Then.Slot, record.HashOf(key)), deletions.Unlisted(v.selected)
	compare := func(id deletions.ID) {
		switch id {
		case wanted:
			f.Deleted++
		case unlisted:
			f.Incomplete = true
		}
	}
	for _, id := range current {
		compare(id)
	}
	return ring.Since(store, from, compare)
}

// withoutDeletions completes a finding if the ring is damaged. No ring ever has that count, so EXEC relies on the shared version alone.
func withoutDeletions(f *watch.Finding) { f.Deletions, f.Incomplete = math.MaxUint64, true }

// Inspect implements watch.View.
func (v *writeView) Inspect(key []byte, q watch.Query) (f watch.Finding, ok bool) {
	if !v.data.Slots().Contains(q.Then.Slot) {
		return f, false
	}
	defer v.enterSlot(key, q.Then.Slot)()
	defer func() { v.latest.valid = false }()
	v.latest.valid = false
	f.Slot, f.Flushed = q.Then.Slot, v.flushed(key, v.m.Swaps)
	switch r, found := v.stored(key); {
	case !found:
		f.Shared = v.Version(key)
	case r.Expired(v.now):
		f.Expired = true
	default:
		f.Record = &r
		return f, true
	}
	if tx := v.m.Tx; needsDeletions(&q, &f) && tx.err == nil {
		if err := v.searchDeletions(tx, v.m.deleted, key, &q, &f); err != nil {
			tx.fail(err)
		}
		if v.m.OnlyReplica && errors.Is(tx.err, kv.ErrCorrupt) {
			tx.err = nil
			v.m.CorruptCount++
			withoutDeletions(&f)
		}
	}
	return f, true
}

// Inspect implements watch.View.
func (v *readView) Inspect(key []byte, q watch.Query) (f watch.Finding, ok bool) {
	if !v.data.Slots().Contains(q.Then.Slot) {
		return f, false
	}
	defer v.enterSlot(key, q.Then.Slot)()
	v.expiredVersion = 0
	if r, found := v.peek(key); found {
		return watch.Finding{Place: watch.Place{Slot: q.Then.Slot, Flushed: v.flushed(key, v.r.Swaps)}, Record: &r}, true
	}
	return v.inspectAbsent(key, &q, v.expiredVersion != 0), true
}

// inspectAbsent answers a query about the key that was just looked up, and has no live record.
func (v *readView) inspectAbsent(key []byte, q *watch.Query, expired bool) (f watch.Finding) {
	f.Slot, f.Flushed, f.Expired = q.Then.Slot, v.flushed(key, v.r.Swaps), expired
	if !expired {
		f.Shared = v.absentVersion()
	}
	if needsDeletions(q, &f) {
		f.Incomplete = !v.r.Format.Has(format.RememberedDeletions) // the tablet is about to follow the cluster's format
		store := ringReader{state: v.r.State}
		err := v.searchDeletions(&store, nil, key, q, &f)
		err = cmp.Or(store.err, err)
		switch {
		case errors.Is(err, kv.ErrCorrupt): // the reply counts only if there is no other replica
			v.r.Corruption = err
			withoutDeletions(&f)
		case err != nil:
			v.fail(err)
		}
	}
	return f
}

// ringReader implements deletions.Reader for a read, and keeps the error of the store.
type ringReader struct {
	state kv.Reader
	err   error
}

// Get implements deletions.Reader.
func (r *ringReader) Get(key []byte) []byte {
	b, err := r.state.Get(key)
	if err != nil && !errors.Is(err, kv.ErrNotFound) {
		r.err = err
	}
	return b
}

// findWatched returns the elements that answer a want of the kind txn.Watch. It treats a stored record as expired, because only the
// coordinator knows the time of its batch.
func (v *readView) findWatched(w *txn.Want, stored bool) []txn.Element {
	q, ok := w.Query()
	if !ok {
		v.fail(txn.ErrDamaged)
	}
	f := v.inspectAbsent([]byte(w.Key.Name), &q, stored)
	return []txn.Element{{Value: f.Append(nil)}}
}

// Inspect implements watch.View. WATCH sees the state before the batch, because the log positions of its changes are not known yet. That
// is a valid order: no command of the batch has its reply, and a session sends WATCH only after the replies to its earlier commands.
func (v *draftView) Inspect(key []byte, q watch.Query) (f watch.Finding, ok bool) {
	v.Spend(0)
	source, k := v.draft.cfg.Source, txn.KeyIn(v.data.layout, v.selected, key, q.Then.Slot)
	now := min(source.Use(k), v.now)
	f = source.Inspect(k, q)
	if q.Kind == watch.Begin || v.data.layout.LedgerOf(key) != nil {
		return f, true
	}
	f.Flushed = max(f.Flushed, v.m.Swaps.at(v.selected))
	if v.m.swapped.once&(1<<v.selected) != 0 {
		f.Incomplete = true
		return f, true
	}
	stored := record.AppendKey(nil, v.db, q.Then.Slot, key)
	change := v.m.Tx.find(stored)
	if change == nil {
		return f, true
	}
	f.Existed, f.Record = f.Record != nil || v.m.Tx.findKey(stored) >= 0, nil
	if change.Kind == kv.Set {
		if r, err := record.DecodeOwn(change.Value); err == nil && !r.Expired(now) {
			f.Record = &r
		}
	}
	return f, true
}
