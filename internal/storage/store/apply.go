package store

import (
	"fmt"

	"github.com/cockroachdb/pebble/v2"
	"github.com/quorddb/quord/internal/storage/kv"
)

const (
	// maxWriteBytes bounds the size of one Write; the technical limit of the journal and of Pebble is 2 GiB.
	maxWriteBytes = 1 << 30
	// pointDeletes is the maximum number of entries that are deleted one by one. More are deleted with a range
	// tombstone, which slows down every read until it is compacted away.
	pointDeletes = 16
)

// Apply implements kv.Store. Concurrent calls are serialised. Apply waits if a checkpoint is long overdue.
func (s *Store) Apply(w *kv.Write, sync bool) (kv.Pending, error) {
	s.throttle()
	s.applyMu.Lock()
	defer s.applyMu.Unlock()
	if s.closed || s.reads.closed() {
		return nil, kv.ErrClosed
	}
	if err := s.Err(); err != nil {
		return nil, err
	}
	if err := check(w); err != nil {
		return nil, err
	}
	defer s.unstage()
	if err := s.stage(w.Log); err != nil {
		return nil, err
	}
	number := s.journal.Last()
	if !w.Empty() {
		number = s.record(w)
		s.absorb(w, number)
	}
	if s.journal.NeedsFile() {
		s.checkpointer.trigger()
	}
	if sync {
		return &pending{store: s, number: number}, nil
	}
	if err := s.journal.Spill(); err != nil {
		return nil, s.fail("write", err)
	}
	return durable{}, nil
}

// absorb makes w visible. Its log operations have been staged, and number is its number in the journal.
func (s *Store) absorb(w *kv.Write, number uint64) {
	s.above.Apply(s.firstBytes.absorb(w.State), number)
	s.publish(w.Log)
	s.version.Store(number)
}

// check returns an error if w cannot be stored.
func check(w *kv.Write) error {
	size := 0
	for i := range w.Log {
		for j := range w.Log[i].Append {
			size += len(w.Log[i].Append[j].Data) + logKeyLen + entryOverhead
		}
	}
	for i := range w.State {
		op := &w.State[i]
		if err := op.Check(); err != nil {
			return err
		}
		size += len(op.Key) + len(op.Value)
	}
	if size > maxWriteBytes {
		return fmt.Errorf("%w: %d bytes, a Write holds at most %d", kv.ErrInvalid, size, maxWriteBytes)
	}
	return w.CheckDerived()
}

func dropEntries(b *pebble.Batch, group uint32, span kv.Span) {
	if span.Len() > pointDeletes {
		d := b.DeleteRangeDeferred(logKeyLen, logKeyLen)
		putLogKey(d.Key, group, span.Lo)
		putLogKey(d.Value, group, span.Hi)
		_ = d.Finish()
		return
	}
	for i := span.Lo; i < span.Hi; i++ {
		d := b.DeleteDeferred(logKeyLen)
		putLogKey(d.Key, group, i)
		_ = d.Finish()
	}
}

// durable is the Pending of a Write without sync: Wait returns immediately.
type durable struct{}

func (durable) Wait() error { return nil }

// pending is the Pending of a Write that is not yet synced. The first caller of Wait syncs all Writes applied so far.
type pending struct {
	store  *Store
	number uint64
}

// Wait implements kv.Pending. It returns an error if the store has failed, even if the sync of this Write succeeded. It
// also fails if the directory was removed, because then the synced file is lost when the process ends.
func (p *pending) Wait() error { return p.WaitThrough(nil) }

// Queueable implements kv.QueueablePending.
func (p *pending) Queueable() bool { return p.store.journal.Queueable() }

// WaitThrough implements kv.QueueablePending. q may be nil.
func (p *pending) WaitThrough(q kv.Queue) error {
	s := p.store
	if err := s.journal.SyncThrough(q, p.number); err != nil {
		return s.fail("sync", err)
	}
	if s.Err() == nil && s.files.Removed() {
		return s.fail("sync", ErrDirGone)
	}
	return s.Err()
}
