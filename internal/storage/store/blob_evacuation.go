package store

import (
	"context"
	"errors"
	"slices"

	"github.com/cockroachdb/pebble/v2"
	"github.com/quorddb/quord/internal/storage/kv"
)

// A damaged blob file blocks all rewrites for as long as a table refers to it. After the repair of a replica, these are often tables of
// its neighbours, which no write would ever compact. So Reclaim compacts them, which moves their values out of the file.

const (
	// evacuationPause is the number of calls of Reclaim between two attempts. Meanwhile a repair can replace damaged values.
	evacuationPause = 120
	// An evacuation leaves this share of the disk free.
	evacuationReserveShare = 8
)

// evacuate compacts the tables that refer to the blob file which blocks the rewrites. A compacted table also takes in its values from
// all other blob files, which shrink only when the rewrites go on. So an evacuation needs room, and begins only if it can finish.
// The caller must have entered s.reads.
func (s *Store) evacuate(ctx context.Context) error {
	blocker := s.separation.rewrites.blockedBy.Load()
	if blocker == nil || blocker.blob == 0 {
		return nil
	}
	if blocker.pause--; blocker.pause > 0 {
		return nil
	}
	blocker.pause = evacuationPause
	if err := s.files.VerifyBlob(blocker.path); err == nil { // the disk's error has passed
		s.files.ForgetDamage(blocker.path)
		s.separation.rewrites.blockedBy.CompareAndSwap(blocker, nil)
		s.cfg.Logger.Info("a damaged file can be read again", "path", blocker.path)
		return nil
	}
	levels, err := s.db.SSTables()
	if err != nil {
		return readError("list the tables", err)
	}
	tables := slices.DeleteFunc(slices.Concat(levels...), func(t pebble.SSTableInfo) bool { return !refersTo(&t, blocker.blob) })
	var needed uint64
	for _, t := range tables {
		needed += s.sizeWithValues(&t)
	}
	if !s.hasRoomBesidesReserve(needed) {
		return nil
	}
	for _, t := range tables { // Pebble would try a compaction of a damaged value again and again
		if err := s.readSpan(ctx, t.Smallest.UserKey, keyAfter(t.Largest.UserKey)); errors.Is(err, kv.ErrCorrupt) {
			return nil
		} else if err != nil {
			return err
		}
	}
	for _, t := range tables {
		if !s.hasRoomBesidesReserve(s.sizeWithValues(&t)) {
			break
		}
		if err := s.overlap(t.Smallest.UserKey); err != nil {
			return err
		}
		if err := s.compactSpan(ctx, t.Smallest.UserKey, keyAfter(t.Largest.UserKey)); err != nil {
			return err
		}
	}
	return nil
}

// hasRoomBesidesReserve is also true on a disk that does not tell its size.
func (s *Store) hasRoomBesidesReserve(bytes uint64) bool {
	free, total, err := s.DiskSpace()
	return err == nil && (total == 0 || free >= bytes+total/evacuationReserveShare)
}

func keyAfter(key []byte) []byte { return append(slices.Clone(key), 0) }

func refersTo(t *pebble.SSTableInfo, blob uint64) bool {
	for _, id := range t.GetBlobReferenceFiles() {
		if uint64(id) == blob {
			return true
		}
	}
	return false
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

// overlap writes a table that covers a key and changes nothing, because Pebble rewrites only the tables that a newer one overlaps. It
// deletes the range keys there, a feature of Pebble that the store does not use.
func (s *Store) overlap(key []byte) error {
	s.checkpointer.running.Lock() // only a checkpoint may flush its own batch
	defer s.checkpointer.running.Unlock()
	if err := s.Err(); err != nil {
		return err
	}
	err := guard(func() error {
		if err := s.db.RangeKeyDelete(key, keyAfter(key), pebble.NoSync); err != nil {
			return err
		}
		return s.flush()
	})
	if err != nil {
		return s.fail("mark a table for a compaction", err)
	}
	return nil
}
