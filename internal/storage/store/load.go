package store

import (
	"bytes"
	"context"
	"errors"
	"runtime"
	"slices"

	"github.com/cockroachdb/pebble/v2"
	"github.com/quorddb/quord/internal/storage/kv"
	"github.com/quorddb/quord/internal/storage/store/overlay"
)

// A checkpoint whose changes are mostly a load (kv.Op.Loaded) writes its tables itself, and Pebble ingests them in one record of its
// manifest, as it would add those of a flush. That needs no batch. Tables that overlap no others go to the last level at once, so no
// compaction rewrites them. A large checkpoint of short values is written in the same way, because its batch would be a second copy in memory.
//
// In any checkpoint, the cache of values takes no new keys of a kind that has loaded ones. Each would cost fresh memory.

// loadTables is the number of tables of a load that are together as large as one of a Bulk. They are small, because the first one of a
// checkpoint usually overlaps the last one of the checkpoint before.
const loadTables = 4

// manyShortChanges reports whether a capture is large, and its values mostly short. Only a batch puts long values into blob files.
func (s *Store) manyShortChanges(c *capture) bool {
	const large = 16 // times Config.MemTableBytes
	return c.state.Bytes() > large*s.cfg.MemTableBytes && c.state.BatchBytes() < c.state.Len()*minSeparatedValue/2
}

// writeLoad is like writeBatch, with tables.
func (s *Store) writeLoad(c *capture, changed *overlay.Changes, each func(key string, value []byte)) error {
	w := loadWriter{store: s}
	defer func() { s.removeTables(w.tables) }()
	if err := w.addOwn(s.ownBatch(c, 0)); err != nil {
		return err
	}
	if err := w.addState(changed, each); err != nil {
		return err
	}
	if err := w.tables[len(w.tables)-1].close(); err != nil {
		return err
	}
	var paths []string
	for _, t := range w.tables {
		paths = append(paths, t.path)
	}
	err := s.unlessWedged(func() error {
		return guard(func() error { return s.db.Ingest(context.Background(), paths) })
	})
	switch {
	case err == nil:
		s.valueCache.End()
	case errors.As(err, new(*panicked)): // Pebble may still hold its locks
	case s.Err() == nil && pebble.IsCorruptionError(err):
		// Pebble reads the tables that the new ones overlap, before it changes anything. A batch can write over their damage.
		s.removeTables(w.tables)
		w.tables = nil
		return s.writeBatch(c, c.state.Changes(), func(string, []byte) {})
	}
	return err
}

// loadWriter writes changes with ascending keys of Pebble to tables that do not overlap. Each has one kind of keys, because a compaction
// rewrites all data between the keys of a table. A deleted range does not cover the keys of its own table.
type loadWriter struct {
	store  *Store
	tables []*looseTable // the last one is being written
	bytes  int           // of the changes in that
	first  []byte        // its first key
	end    []byte        // of the last deleted range
}

// add adds a change. A range comes before the keys in it, and overlaps no other.
func (w *loadWriter) add(kind kv.OpKind, key, value []byte) error {
	full := w.bytes >= w.store.bulks.tableBytes/loadTables
	if len(w.tables) == 0 || (full || !sameKind(w.first, key)) && bytes.Compare(key, w.end) >= 0 {
		if err := w.beginTable(key); err != nil {
			return err
		}
	}
	w.bytes += len(key) + len(value) + kv.OpCost
	writer := w.tables[len(w.tables)-1].writer
	switch kind {
	case kv.Set:
		return writer.Set(key, value)
	case kv.Delete:
		return writer.Delete(key)
	}
	w.end = value
	return writer.DeleteRange(key, value)
}

func (w *loadWriter) beginTable(first []byte) error {
	if len(w.tables) > 0 {
		if err := w.tables[len(w.tables)-1].close(); err != nil {
			return err
		}
	}
	t, err := w.store.newLooseTable()
	if err == nil {
		w.tables, w.bytes, w.first = append(w.tables, t), 0, bytes.Clone(first)
	}
	return err
}

// addOwn adds the changes of a result of ownBatch, and closes that. No two of them have a key in common.
func (w *loadWriter) addOwn(b *pebble.Batch) error {
	kinds := map[pebble.InternalKeyKind]kv.OpKind{
		pebble.InternalKeyKindSet: kv.Set, pebble.InternalKeyKindDelete: kv.Delete, pebble.InternalKeyKindRangeDelete: kv.DeleteRange,
	}
	var ops []kv.Op
	r := b.Reader()
	kind, key, value, ok, err := r.Next()
	for ; ok; kind, key, value, ok, err = r.Next() {
		ops = append(ops, kv.Op{Kind: kinds[kind], Key: key, Value: value})
	}
	slices.SortFunc(ops, func(a, b kv.Op) int { return bytes.Compare(a.Key, b.Key) })
	for i := 0; i < len(ops) && err == nil; i++ {
		err = w.add(ops[i].Kind, ops[i].Key, ops[i].Value)
	}
	w.end = bytes.Clone(w.end)
	return errors.Join(err, b.Close())
}

// addState is like fillState.
func (w *loadWriter) addState(c *overlay.Changes, each func(key string, value []byte)) error {
	deleted := overlay.Disjoint(slices.Concat(c.DeletedRanges()...))
	var stored []byte
	for n := 1; ; n++ {
		key, value, ok := c.Next()
		for ; len(deleted) > 0 && (!ok || deleted[0].Lower <= key); deleted = deleted[1:] {
			if err := w.add(kv.DeleteRange, stateKey([]byte(deleted[0].Lower)), stateKey([]byte(deleted[0].Upper))); err != nil {
				return err
			}
		}
		if !ok {
			return nil
		}
		kind := kv.Set
		if value == nil {
			kind = kv.Delete
		}
		stored = append(append(stored[:0], statePrefix), key...)
		if err := w.add(kind, stored, value); err != nil {
			return err
		}
		each(key, value)
		if n%yieldEvery == 0 {
			runtime.Gosched()
		}
	}
}
