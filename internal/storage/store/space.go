package store

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/quorddb/quord/internal/storage/kv"
)

// Checkpoints and Pebble's compactions are driven by new writes. Without those, deleted data would stay on disk for ever. Reclaim
// finds that case from the size of the live data, which only the caller knows.

// ReclaimEvery is the interval at which the caller is to call Reclaim.
const ReclaimEvery = 5 * time.Second

const (
	// minGarbage is the size of deleted data that is worth a compaction, if it is also one garbageShare of the data before. So
	// compactions write at most three bytes for each one that they free.
	minGarbage   = 16 << 20
	garbageShare = 4
	// maxBloat is the factor by which the tables may exceed the data. It finds deletions that no call of Reclaim has seen, such
	// as those before a restart.
	maxBloat = 3
	// patience is the number of calls for which a compaction waits for the store to become quiet.
	patience = 6
	// quietBytes is how much the journal of a quiet store grows at most between two calls.
	quietBytes = 64 << 10
	// quietBacklog is the size of the journal for which a quiet store takes a checkpoint.
	quietBacklog = 4 << 20
	// helpfulShare is the part of the floor that is worth a compaction on a low disk.
	helpfulShare = 8
)

// space is what Reclaim remembers between its calls.
type space struct {
	givingUp givingUp // any goroutine may use it

	room        room // for any goroutine
	hidden      hiddenGarbage
	data        atomic.Int64 // the size of the data at the last call; for any goroutine
	awaited     int64        // the least room that a postponed step needs, or 0
	journaled   uint64       // written by the journal, at the last compaction
	peak        int64        // the largest size of the data since the last compaction
	compacted   int64        // the size of the tables after it
	written     uint64       // by the journal, at the last call
	waited      int          // number of calls in a row that have found a compaction due
	uncounted   bool         // see SetUncounted
	awaitsCount bool         // a postponed step may fit once no data is uncounted, and no snapshot is open
}

// due reports whether a compaction is worth its cost now.
func (p *space) due(data, tables int64, quiet bool) bool {
	p.peak = max(p.peak, data)
	shrunk := p.peak-data >= max(minGarbage, p.peak/garbageShare)
	bloated := tables >= max(maxBloat*data, p.compacted*3/2)+minGarbage
	if !shrunk && !bloated {
		p.waited = 0
		return false
	}
	p.waited++
	return quiet || p.waited >= patience
}

// postpone notes that a step waits until the disk has room for so many bytes.
func (p *space) postpone(needs int64) {
	if p.awaited == 0 || needs < p.awaited {
		p.awaited = needs
	}
}

// Reclaim frees the disk space of deleted data, and that of the journal if there are hardly any writes. It also renews the
// filter of keys, and divides the memory for values anew. data is about the size of the live keys and values in bytes. Reclaim may take as long as it takes to rewrite the
// tables, unless ctx ends. Blob files shrink afterwards, in the background. Only one goroutine at a time may call it or Tidy.
func (s *Store) Reclaim(ctx context.Context, data int64) error {
	if !s.reads.enter() {
		return kv.ErrClosed
	}
	defer s.reads.leave()
	if err := s.Err(); err != nil {
		return err
	}
	if err := s.weighTableFilters(); err != nil {
		return err
	}
	s.balanceAside()
	p, written := &s.space, s.journal.Stats().Written
	quiet := written-p.written <= quietBytes
	p.written = written
	if blobGarbage(s.db.Metrics()) <= reclaimedBlobGarbage {
		s.separation.rewrites.reclaiming.Store(false)
	}
	if err := s.freeGarbage(ctx, data, quiet, p.due(data, s.tableBytes(), quiet)); err != nil {
		return err
	}
	if err := s.compactWasted(ctx); err != nil {
		return err
	}
	if err := s.evacuate(ctx); err != nil {
		return err
	}
	if err := s.resumeRewrites(); err != nil {
		return err
	}
	s.renewFilter(ctx)
	if !quiet {
		return nil
	}
	if s.backlog.Load() >= quietBacklog || s.above.Bytes() >= memoryFactor*quietBacklog {
		if _, err := s.checkpointIfRoom(); err != nil {
			return err
		}
	}
	return s.trimJournal()
}

// SetUncounted tells whether the store holds live data that the size for Reclaim and Tidy leaves out. Only their goroutine may call it.
func (s *Store) SetUncounted(uncounted bool) { s.space.uncounted = uncounted }

// Checkpointed returns a channel that has a value after writes have caused a checkpoint. The caller should then call Tidy.
func (s *Store) Checkpointed() <-chan struct{} { return s.checkpointer.taken }

// Tidy is the part of Reclaim that cannot wait for its next call, because heavy writes leave hundreds of megabytes in that time.
func (s *Store) Tidy(ctx context.Context, data int64) error {
	if !s.reads.enter() {
		return kv.ErrClosed
	}
	defer s.reads.leave()
	if err := s.Err(); err != nil {
		return err
	}
	return s.freeGarbage(ctx, data, false, false)
}

// freeGarbage compacts all tables if that is due, if the disk needs it, or if a postponed step has room now.
func (s *Store) freeGarbage(ctx context.Context, data int64, quiet, due bool) error {
	p := &s.space
	p.data.Store(data)
	p.peak = max(p.peak, data)
	usable := s.measure()
	low := p.room.spare() == 0
	if low {
		if err := s.trimJournal(); err != nil {
			return err
		}
	}
	due = due || p.awaitsCount && !p.uncounted && !s.hasSnapshots()
	if !due && (p.awaited == 0 || usable < p.awaited) && (!low || !s.mayHaveGarbage()) {
		return s.uncover(ctx, quiet)
	}
	s.separation.rewrites.reclaiming.Store(true)
	s.separation.rewrites.awaited.Store(0) // Pebble may choose a smaller file next
	p.awaited, p.awaitsCount, p.journaled = 0, false, s.journal.Stats().Written
	err := s.compactSpan(ctx, []byte{0}, []byte{0xff})
	p.peak, p.compacted, p.waited = data, s.tableBytes(), 0 // also after an error: a damaged table would stop the next one too
	if err != nil || !low {
		return err
	}
	return s.trimJournal()
}

// mayHaveGarbage reports whether a compaction may free enough to help a low disk.
func (s *Store) mayHaveGarbage() bool {
	p := &s.space
	if p.compacted == 0 { // nothing is known of the time before Open
		return true
	}
	_, truncated := s.logBytes()
	return int64(s.journal.Stats().Written-p.journaled)+p.peak-p.data.Load()+truncated >= p.room.floor.Load()/helpfulShare
}

func (s *Store) trimJournal() error {
	if err := s.journal.Trim(); err != nil {
		return s.fail("journal", err)
	}
	return nil
}

// checkpointAside takes a checkpoint on another goroutine than that of the checkpointer.
func (s *Store) checkpointAside() error {
	defer s.checkpointer.signalEnd()
	return s.checkpointNow()
}

// tableBytes returns the size of the tables that Pebble still needs, with the values that they refer to in blob files.
func (s *Store) tableBytes() int64 {
	m := s.db.Metrics()
	return m.Total().TablesSize + int64(float64(m.BlobFiles.LiveSize)*(1-blobGarbage(m)))
}
