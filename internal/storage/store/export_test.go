package store

import (
	"context"
	"errors"
	"flag"
	"math"
	"runtime"
	"slices"
	"testing"

	"github.com/quorddb/quord/internal/storage/residence"
)

func init() {
	flag.BoolFunc("residents", "make every short pair resident, in all tests", func(string) error {
		defaultResidence = MixedResidence
		return nil
	})
}

// MixedResidence makes all keys resident, and gives neighbouring first bytes different kinds. 0x80 is kept, 0x81 passing and 0x82 timed.
func MixedResidence(first byte) residence.Kind {
	return [...]residence.Kind{residence.Passing, residence.Timed, residence.Kept}[first%3]
}

// WithoutResidents overrides -residents for a test that looks into the memtables or the cache of values.
func WithoutResidents(t *testing.T) {
	before := defaultResidence
	defaultResidence = nil
	t.Cleanup(func() { defaultResidence = before })
}

// Checkpoint takes a checkpoint immediately.
func (s *Store) Checkpoint() error { return s.checkpointNow() }

// HoldCompactions keeps a new store from compacting.
func (s *Store) HoldCompactions() { s.compactions.hold() }

// ShortRuns makes runs of two pairs and more.
func (s *Store) ShortRuns() {
	s.applyMu.Lock()
	defer s.applyMu.Unlock()
	s.above.SetMinRun(2)
}

// ShortTables makes the tables of Bulks and loads hold a few pairs.
func (s *Store) ShortTables() {
	s.checkpointer.running.Lock()
	defer s.checkpointer.running.Unlock()
	s.bulks.tableBytes = 16 << 10
}

// BeginCheckpoint captures the store for a checkpoint that never ends. The store must not take another one.
func (s *Store) BeginCheckpoint() { s.capture(s.journal.Last) }

// Backlog returns the size of the journal that a start would replay.
func (s *Store) Backlog() int64 { return s.backlog.Load() }

// NoteBytes returns the memory of the notes of withheld changes.
func (s *Store) NoteBytes() int64 { return s.derived.bytes.Load() }

// MaxEffort is the time of evaluation for which the store takes a checkpoint.
const MaxEffort = maxEffort

// Patience is the number of calls of Reclaim for which a compaction waits if the store is not quiet.
const Patience = patience

// TableBytes returns the size of the tables that are in use.
func (s *Store) TableBytes() int64 { return s.tableBytes() }

// CompactAll moves all changes and tables to the last level.
func (s *Store) CompactAll(ctx context.Context) error {
	return s.compactSpan(ctx, []byte{0}, []byte{0xff})
}

// WedgeCheckpoint makes Pebble give up during a checkpoint, which then does not end. After Close, the caller calls free, which ends
// the goroutines of the store.
func (s *Store) WedgeCheckpoint() (free func() error) {
	s.checkpointer.running.Lock()
	s.wedge()
	_ = s.fail("pebble gave up", errors.New("no manifest"))
	return func() error {
		s.checkpointer.running.Unlock()
		<-s.checkpointer.done
		defer s.blocks.Unref()
		return errors.Join(s.journal.Close(), s.db.Close(), s.timers.Close(), s.files.Close(), s.lock.Close())
	}
}

// Proved reports whether an empty record follows the last sync, and is durable.
func (s *Store) Proved() bool { return s.journal.Durable() == s.proof.upTo.Load() }

// Separates reports whether long values go to blob files now.
func (s *Store) Separates() bool { return s.separates() }

// BlobBytes returns the size of the blob files that are in use.
func (s *Store) BlobBytes() int64 { return int64(s.db.Metrics().BlobFiles.LiveSize) }

// JournalBytes returns the journal's part of Metrics.DiskBytes.
func (s *Store) JournalBytes() uint64 { return s.journal.Stats().Live }

// GetFiltered reads a key from Pebble as Get does while most keys are absent.
func (s *Store) GetFiltered(key []byte) ([]byte, error) {
	value, _, err := s.lookup.getFiltered(s.db, key, math.MaxInt, wantValue)
	return value, err
}

// OwnSizes returns the sum of ownSize for all tables, and their number.
func (s *Store) OwnSizes() (sum int64, tables int, err error) {
	levels, err := s.db.SSTables()
	for _, t := range slices.Concat(levels...) {
		sum, tables = sum+ownSize(&t), tables+1
	}
	return sum, tables, err
}

// CheckpointAsked reports whether the effort of derived changes calls for a checkpoint.
func (s *Store) CheckpointAsked() bool { return s.derived.effort.Load() >= int64(maxEffort) }

// HasGivenUp reports whether a compaction has given up for lack of room.
func (s *Store) HasGivenUp() bool {
	s.compactions.mu.Lock()
	defer s.compactions.mu.Unlock()
	return !s.compactions.restEnds.IsZero()
}

// EndBusyTime makes the store expect no further writes, as a pause would.
func (s *Store) EndBusyTime() { s.space.givingUp.busyAt.Store(nil) }

// JournalLimit returns the size of the journal that triggers a checkpoint.
func (s *Store) JournalLimit() int64 { return s.journalBytes() }

// FreeBlocks waits for the eviction that is under way, and returns the free bytes of the cache of blocks.
func (s *Store) FreeBlocks() int64 {
	for s.blockRoom.freeing.Load() {
		runtime.Gosched()
	}
	tables := s.db.Metrics().MemTable
	return s.blocks.MaxSize() - int64(tables.Size+tables.ZombieSize) - s.blocks.Size()
}
