package store

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/cockroachdb/pebble/v2"
	"github.com/quorddb/quord/internal/storage/kv"
)

// A damaged blob file blocks all rewrites for as long as a table refers to it. After the repair of a replica, these are often tables of
// its neighbours, which no write would ever compact. So Reclaim compacts them, which moves their values out of the file.

// evacuationPause is the number of calls of Reclaim that pass after an error, so that a repair can replace damaged values.
const evacuationPause = 120

// evacuate compacts the tables that refer to the blob file which blocks the rewrites. The caller must have entered s.reads.
func (s *Store) evacuate(ctx context.Context) error {
	blocker := s.separation.rewrites.blockedBy.Load()
	if blocker == nil || blocker.blob == 0 {
		return nil
	}
	if blocker.pause > 0 {
		blocker.pause--
		return nil
	}
	levels, err := s.db.SSTables()
	if err != nil {
		return readError("list the tables", err)
	}
	for _, t := range slices.Concat(levels...) {
		if !refersTo(&t, blocker.blob) {
			continue
		}
		err := s.rewriteTable(ctx, &t)
		if err != nil {
			blocker.pause = evacuationPause
		}
		if err != nil && !errors.Is(err, kv.ErrCorrupt) {
			return err
		}
	}
	return nil
}

func refersTo(t *pebble.SSTableInfo, blob uint64) bool {
	for _, id := range t.GetBlobReferenceFiles() {
		if uint64(id) == blob {
			return true
		}
	}
	return false
}

// rewriteTable compacts a table, even one of the last level. It leaves one with a damaged value alone, because Pebble would try that
// compaction again and again.
func (s *Store) rewriteTable(ctx context.Context, t *pebble.SSTableInfo) error {
	after := func(key []byte) []byte { return append(slices.Clone(key), 0) }
	first := t.Smallest.UserKey
	if err := s.readSpan(ctx, first, after(t.Largest.UserKey)); err != nil {
		return err
	}
	if err := s.overlap(first, after(first)); err != nil {
		return s.fail("checkpoint", err)
	}
	return s.compactSpan(ctx, first, after(first))
}

// readSpan reads all values in a range of Pebble's keys.
func (s *Store) readSpan(ctx context.Context, lower, upper []byte) error {
	it, err := s.db.NewIter(&pebble.IterOptions{LowerBound: lower, UpperBound: upper})
	if err != nil {
		return readError("scan", err)
	}
	for ok := it.First(); ok && err == nil && ctx.Err() == nil; ok = it.Next() {
		_, err = it.ValueAndErr()
	}
	if err = errors.Join(err, it.Close()); err != nil {
		return readError("scan", err)
	}
	return ctx.Err()
}

// overlap writes a table that covers a span and changes nothing, because Pebble rewrites only the tables that a newer one overlaps. It
// deletes the range keys there, a feature of Pebble that the store does not use.
func (s *Store) overlap(lower, upper []byte) error {
	s.checkpointer.running.Lock() // only a checkpoint may flush its own batch
	defer s.checkpointer.running.Unlock()
	return guard(func() error {
		if err := s.db.RangeKeyDelete(lower, upper, pebble.NoSync); err != nil {
			return fmt.Errorf("mark tables for a compaction: %w", err)
		}
		return s.flush()
	})
}
