package store

import (
	"bytes"
	"context"
	"fmt"
	"time"

	"github.com/cockroachdb/pebble/v2"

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
	// sliceBytes is about the size of the tables that are compacted at a time. They need their space twice meanwhile.
	sliceBytes = 128 << 20
)

// space is what Reclaim remembers between its calls.
type space struct {
	peak      int64  // the largest size of the data since the last compaction
	compacted int64  // the size of the tables after it
	written   uint64 // by the journal, at the last call
	waited    int    // number of calls in a row that have found a compaction due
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

// roomToCompact reports whether a disk has room for the output of one slice. A compaction that fills the disk would end the node.
func roomToCompact(data int64, free uint64) bool { return free >= uint64(min(data, 2*sliceBytes)) }

// Reclaim frees the disk space of deleted data, and that of the journal if there are hardly any writes. It also renews the
// filter of keys. data is about the size of the live keys and values in bytes. Reclaim may take as long as it takes to rewrite the
// tables, unless ctx ends. Blob files shrink afterwards, in the background. Only one goroutine at a time may call it.
func (s *Store) Reclaim(ctx context.Context, data int64) error {
	if !s.reads.enter() {
		return kv.ErrClosed
	}
	defer s.reads.leave()
	if err := s.Err(); err != nil {
		return err
	}
	p, written := &s.space, s.journal.Stats().Written
	quiet := written-p.written <= quietBytes
	p.written = written
	free, _, unknown := s.DiskSpace()
	if blobGarbage(s.db.Metrics()) <= reclaimedBlobGarbage {
		s.separation.rewrites.reclaiming.Store(false)
	}
	if p.due(data, s.tableBytes(), quiet) && (unknown != nil || roomToCompact(data, free)) {
		s.separation.rewrites.reclaiming.Store(true)
		err := s.compactSpan(ctx, []byte{0}, []byte{0xff})
		p.peak, p.compacted, p.waited = data, s.tableBytes(), 0 // also after an error: a damaged table would stop the next one too
		if err != nil {
			return err
		}
	}
	if err := s.compactWasted(ctx); err != nil {
		return err
	}
	if err := s.evacuate(ctx); err != nil {
		return err
	}
	s.renewFilter(ctx)
	if !quiet {
		return nil
	}
	if s.backlog.Load() >= quietBacklog || s.memtables.Load().bytes() >= memoryFactor*quietBacklog {
		if err := s.checkpointAside(); err != nil {
			return err
		}
	}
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

// sizeWithValues returns about the size of a table and of its values in blob files, which a compaction may copy too.
func (s *Store) sizeWithValues(t *pebble.SSTableInfo) uint64 {
	size, err := s.db.EstimateDiskUsage(t.Smallest.UserKey, t.Largest.UserKey)
	if err != nil { // the compaction reports the damage
		return t.Size
	}
	return size
}

// compact takes a checkpoint, and removes deleted and overwritten values of the state in [lower, upper) from the tables. An empty upper
// means no bound. The caller must have entered s.reads.
func (s *Store) compact(ctx context.Context, lower, upper []byte) error {
	if len(upper) == 0 {
		return s.compactSpan(ctx, stateKey(lower), []byte{stateEnd})
	}
	return s.compactSpan(ctx, stateKey(lower), stateKey(upper))
}

// compactSpan is like compact for a range of Pebble's keys.
func (s *Store) compactSpan(ctx context.Context, lower, upper []byte) error {
	if err := s.checkpointAside(); err != nil {
		return err
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	go func() { // Pebble would retry for ever on a disk that has failed
		select {
		case <-s.failed:
			cancel()
		case <-ctx.Done():
		}
	}()
	levels, err := s.db.SSTables(pebble.WithKeyRangeFilter(lower, upper))
	if err != nil {
		return readError("list the tables", err)
	}
	var ends [][]byte
	size := uint64(0)
	for _, t := range levels[len(levels)-1] {
		if size += s.sizeWithValues(&t); size >= sliceBytes {
			ends, size = append(ends, t.Largest.UserKey), 0
		}
	}
	for _, end := range append(ends, upper) {
		if bytes.Compare(lower, end) >= 0 || bytes.Compare(end, upper) > 0 {
			continue
		}
		if err := s.db.Compact(ctx, lower, end, false); err != nil {
			return fmt.Errorf("store: compact the tables: %w", err)
		}
		lower = end
	}
	return nil
}
