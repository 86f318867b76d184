package store

import (
	"context"
	"errors"
	iofs "io/fs"
	"slices"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/sstable"
	"github.com/quorddb/quord/internal/storage/kv"
	"github.com/quorddb/quord/internal/storage/store/memkey"
)

// maxListings bounds how often Traces begins again because a compaction has replaced a table.
const maxListings = 20

// Traces implements kv.Salvager. An iterator of Pebble ends at the first damaged block of any table, so each table is read alone.
func (s *Store) Traces(lower, upper []byte, fn func(key []byte)) (err error) {
	if !s.reads.enter() {
		return kv.ErrClosed
	}
	defer s.reads.leave()
	// The memtables come first: a checkpoint drops them only when its tables are listed.
	s.applyMu.Lock()
	o := s.above.View(lower, upper, s.journal.Last())
	changed := o.Between(memkey.Ascending, lower, upper)
	for key, value, ok := changed.Next(); ok; key, value, ok = changed.Next() {
		if value != nil {
			fn(memkey.Bytes(key))
		}
	}
	o.Close()
	s.applyMu.Unlock()
	for range maxListings {
		if err = s.traceTables(stateKey(lower), stateKey(upper), fn); !errors.Is(err, iofs.ErrNotExist) {
			break
		}
	}
	return err
}

func (s *Store) traceTables(lower, upper []byte, fn func(key []byte)) error {
	levels, err := s.db.SSTables()
	if err != nil {
		return readError("list the tables", err)
	}
	for _, t := range slices.Concat(levels...) {
		if !overlaps(&t, lower, upper) {
			continue
		}
		if err := s.traceTable(s.tablePath(&t), lower, upper, fn); err != nil && !pebble.IsCorruptionError(err) {
			return readError("read a table", err)
		}
	}
	return nil
}

// traceTable reads a table up to its first damaged block, and from the end down to its last one.
func (s *Store) traceTable(path string, lower, upper []byte, fn func(key []byte)) error {
	f, err := s.cfg.FS.Open(path)
	if err != nil {
		return err
	}
	readable, err := sstable.NewSimpleReadable(f)
	if err != nil {
		return errors.Join(err, f.Close())
	}
	var options pebble.Options
	options.EnsureDefaults()
	r, err := sstable.NewReader(context.Background(), readable, options.MakeReaderOptions())
	if err != nil {
		return errors.Join(err, readable.Close())
	}
	defer r.Close() // read only
	for _, d := range []memkey.Direction{memkey.Ascending, memkey.Descending} {
		it, err := r.NewIter(sstable.NoTransforms, lower, upper, sstable.DebugHandlesBlobContext) // reads no blob file
		if err != nil {
			return err
		}
		if d == memkey.Ascending {
			for e := it.SeekGE(lower, 0); e != nil; e = it.Next() {
				fn(e.K.UserKey[1:])
			}
		} else {
			for e := it.SeekLT(upper, 0); e != nil; e = it.Prev() {
				fn(e.K.UserKey[1:])
			}
		}
		if err := errors.Join(it.Error(), it.Close()); !pebble.IsCorruptionError(err) {
			return err
		}
	}
	return nil
}
