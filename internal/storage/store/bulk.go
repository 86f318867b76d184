package store

import (
	"bytes"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"runtime"
	"sync"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/sstable"
	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/quorddb/quord/internal/storage/kv"
	"github.com/quorddb/quord/internal/storage/store/fileguard"
	"github.com/quorddb/quord/internal/storage/store/memkey"
)

// A Bulk writes its pairs straight into tables, past the journal, the memtables and the compactions. Each table also deletes the part of
// its range that it stands for. Until they are ingested (ingest.go), the tables have the names of Pebble's temporary files, which the
// next Open of any release removes.

const (
	// bulkTableBytes is the size of the pairs in one table, with kv.OpCost for each. Its index and filter are in memory until it is complete.
	bulkTableBytes = 32 << 20
	// maxStretch is how many times as large a table may become to cover a damaged one.
	maxStretch = 16
	// bulkStepBytes is the number of bytes after which a Bulk has the disk begin to write, so that a sync of the journal does not wait for
	// much of it, and looks at the free space.
	bulkStepBytes = 1 << 20
	// firstTemporary is above the numbers that Pebble gives its own files.
	firstTemporary = 1 << 50
)

// bulks holds what the Bulks of a store share.
type bulks struct {
	options    sstable.WriterOptions // set by Open
	tableBytes int                   // bulkTableBytes; tests lower it

	mu    sync.Mutex
	open  map[*bulk]struct{} // guarded by mu
	files uint64             // guarded by mu
}

// bulk is a kv.Bulk.
type bulk struct {
	store   *Store
	order   kv.BulkOrder
	reserve uint64
	// filter has got all keys. It is the store's filter at the beginning, or nil.
	filter *keyFilter

	tables    []*looseTable // the last one is being written, unless the Bulk is finished
	filled    [][2][]byte   // the ranges with pairs
	index     int           // of the current range
	bytes     int           // of the pairs in the current table
	checkIn   int           // bytes until the next look at the free space
	damageEnd []byte        // the last key in Pebble of the damaged table that the current one covers
	key       []byte        // scratch
	err       error         // why it takes no more pairs; errFinished if it may be ingested
}

var (
	errFinished   = fmt.Errorf("store: %w: the Bulk is finished", kv.ErrInvalid)
	errDiscarded  = fmt.Errorf("store: %w: the Bulk was discarded", kv.ErrInvalid)
	errUnfinished = fmt.Errorf("store: %w: the Bulk is not finished", kv.ErrInvalid)
)

// NewBulk implements kv.Store.
func (s *Store) NewBulk(ranges [][2][]byte, reserve uint64) kv.Bulk {
	b := &bulk{store: s, order: kv.BulkOrder{Ranges: ranges}, reserve: reserve, filter: s.keys.filter.Load()}
	s.bulks.mu.Lock()
	defer s.bulks.mu.Unlock()
	if s.bulks.open == nil {
		s.bulks.open = map[*bulk]struct{}{}
	}
	s.bulks.open[b] = struct{}{}
	return b
}

// step runs fn unless the Bulk or the store has ended, and keeps its error.
func (b *bulk) step(fn func() error) error {
	if !b.store.reads.enter() {
		return kv.ErrClosed
	}
	defer b.store.reads.leave()
	if b.err == nil {
		b.err = b.store.Err()
	}
	if b.err != nil {
		return b.err
	}
	if b.err = fn(); b.err != nil && b.store.Err() != nil {
		b.err = b.store.Err()
	}
	return b.err
}

// Add implements kv.Bulk.
func (b *bulk) Add(key, value []byte) error { return b.step(func() error { return b.add(key, value) }) }

func (b *bulk) add(key, value []byte) error {
	s, size := b.store, len(key)+len(value)
	index, err := b.order.Next(key)
	if err != nil {
		return err
	}
	if b.checkIn -= size; b.checkIn < 0 {
		b.checkIn = bulkStepBytes
		if free, total, err := s.DiskSpace(); err == nil && total > 0 && free < b.reserve+uint64(size) {
			return kv.ErrNoRoom
		}
	}
	switch {
	case len(b.tables) == 0 || index != b.index:
		if err = b.endRange(); err == nil {
			b.index, b.filled = index, append(b.filled, b.order.Ranges[index])
			err = b.beginTable(b.order.Ranges[index][0])
		}
	case b.bytes >= s.bulks.tableBytes && (b.bytes >= maxStretch*s.bulks.tableBytes || !b.withinDamage(key)):
		if err = b.endTable(key); err == nil {
			err = b.beginTable(key)
		}
	}
	if err != nil {
		return err
	}
	hash := memkey.Hash(key)
	if b.filter != nil && !b.filter.add(hash) {
		s.keys.filter.CompareAndSwap(b.filter, nil)
		b.filter = nil
	}
	s.valueCache.NoteLength(hash, len(value))
	s.firstBytes.add(key)
	b.bytes += size + kv.OpCost
	b.key = append(append(b.key[:0], statePrefix), key...)
	return b.tables[len(b.tables)-1].writer.Set(b.key, value)
}

// withinDamage reports whether a table that is known to be damaged spans a key. A new table should not end there. Pebble drops a table unread
// only if one deletion covers all of it, and until then scans seek in it to the end of each deletion.
func (b *bulk) withinDamage(key []byte) bool {
	s, at := b.store, stateKey(key)
	if bytes.Compare(at, b.damageEnd) <= 0 {
		return true
	}
	if s.files.Counts().Corruptions == 0 {
		return false
	}
	levels, err := s.db.SSTables(pebble.WithKeyRangeFilter(at, append(stateKey(key), 0)))
	if err != nil {
		return false // the new table is right wherever it ends
	}
	for _, level := range levels {
		for _, t := range level {
			if s.files.Damaged(s.tablePath(&t)) {
				b.damageEnd = t.Largest.UserKey
				return true
			}
		}
	}
	return false
}

func (b *bulk) beginTable(lower []byte) error {
	t, err := b.store.newLooseTable()
	if err == nil {
		t.lower = stateKey(lower)
		b.tables, b.bytes = append(b.tables, t), 0
	}
	return err
}

// endTable completes the current table, which stands for the keys before upper.
func (b *bulk) endTable(upper []byte) error {
	t := b.tables[len(b.tables)-1]
	return errors.Join(t.writer.DeleteRange(t.lower, stateKey(upper)), t.close())
}

func (b *bulk) endRange() error {
	if len(b.tables) == 0 {
		return nil
	}
	return b.endTable(b.order.Ranges[b.index][1])
}

// Finish implements kv.Bulk.
func (b *bulk) Finish() error {
	err := b.step(func() error {
		if err := b.endRange(); err != nil {
			return err
		}
		return b.store.verifyTables(b.tables)
	})
	if err == nil {
		b.err = errFinished
	}
	return err
}

// Discard implements kv.Bulk.
func (b *bulk) Discard() {
	if b.store.reads.enter() { // otherwise Close does it
		defer b.store.reads.leave()
		b.discard()
	}
}

func (b *bulk) discard() {
	b.store.removeTables(b.tables)
	b.tables, b.err = nil, errDiscarded
	b.store.bulks.mu.Lock()
	defer b.store.bulks.mu.Unlock()
	delete(b.store.bulks.open, b)
}

// discardAll discards all Bulks, when no read runs any more.
func (k *bulks) discardAll() {
	k.mu.Lock()
	open := k.open
	k.open = nil
	k.mu.Unlock()
	for b := range open {
		b.discard()
	}
}

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// looseTable is a table that Pebble does not have yet. It is the destination of its writer.
type looseTable struct {
	path   string
	lower  []byte          // the first key of Pebble that it stands for, if it belongs to a Bulk
	writer *sstable.Writer // nil after close
	file   vfs.File
	sum    uint32 // of all bytes
	unused bool   // it is about to be removed, and needs no sync
}

func (s *Store) newLooseTable() (*looseTable, error) {
	s.bulks.mu.Lock()
	s.bulks.files++
	name := fmt.Sprintf("temporary.%d.dbtmp", firstTemporary+s.bulks.files)
	s.bulks.mu.Unlock()
	t := &looseTable{path: s.bareFS.PathJoin(s.cfg.Dir, name)}
	f, err := s.timedFS.Create(t.path, vfs.WriteCategoryUnspecified)
	if err != nil {
		return nil, err
	}
	t.file = s.files.NewTable(vfs.NewSyncingFile(f, vfs.SyncingFileOptions{BytesPerSync: bulkStepBytes}), t.path)
	t.writer = sstable.NewWriter(t, s.bulks.options)
	return t, nil
}

// Write, Finish and Abort implement Pebble's objstorage.Writable.
func (t *looseTable) Write(p []byte) error {
	t.sum = crc32.Update(t.sum, castagnoli, p)
	_, err := t.file.Write(p)
	return err
}

func (t *looseTable) Finish() error {
	if t.unused {
		return t.file.Close()
	}
	return errors.Join(t.file.Sync(), t.file.Close())
}

func (t *looseTable) Abort() { _ = t.file.Close() } // the writer has an error already

// close completes the table and makes its content durable.
func (t *looseTable) close() error {
	w := t.writer
	if t.writer = nil; w == nil {
		return nil
	}
	return w.Close()
}

// removeTables removes what Pebble has not taken of the tables. The next Open removes what is left after an error.
func (s *Store) removeTables(tables []*looseTable) {
	for _, t := range tables {
		t.unused = true
		_ = t.close() // its content is not needed
		s.files.RemoveTable(t.path)
	}
}

// verifyTables reads complete tables again, so that none that is damaged replaces intact data.
func (s *Store) verifyTables(tables []*looseTable) error {
	buffer := make([]byte, fileguard.TableBufferBytes)
	for _, t := range tables {
		sum, err := s.sumOf(t.path, buffer)
		if err == nil && sum != t.sum {
			err = errors.New("its checksum is wrong")
		}
		if err != nil {
			s.files.CountCorruption()
			return fmt.Errorf("store: read the new table %s again: %w: %w", t.path, kv.ErrCorrupt, err)
		}
	}
	return nil
}

func (s *Store) sumOf(path string, buffer []byte) (sum uint32, err error) {
	f, err := s.bareFS.Open(path)
	if err != nil {
		return 0, err
	}
	defer f.Close() // read only
	for at := int64(0); err == nil; runtime.Gosched() {
		var n int
		n, err = f.ReadAt(buffer, at)
		sum, at = crc32.Update(sum, castagnoli, buffer[:n]), at+int64(n)
	}
	if errors.Is(err, io.EOF) {
		err = nil
	}
	return sum, err
}
