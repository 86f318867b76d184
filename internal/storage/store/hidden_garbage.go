package store

import (
	"context"
	"sync/atomic"
)

// A long value that was deleted or overwritten counts as alive in its blob file until a compaction drops its reference. Pebble does not know
// of this hidden garbage: Pebble 2.1 leaves blob files out of its estimate for a deleted range, and waits for several checkpoints in any
// case. But tables of references are small, so the store compacts them as soon as that frees more than it writes.

// overwrittenShare is the part of the data that hidden garbage may reach while clients overwrite values. After deletions of collections,
// and in a quiet store, it is garbageShare. Less of it makes Pebble rewrite blob files more often.
const overwrittenShare = 2

// hiddenGarbage estimates that garbage from the difference between the stored bytes and the live data.
type hiddenGarbage struct {
	// overhead is the part of the difference that the last compaction has left, such as logs and records of deletions.
	overhead int64
	// ranges is set if a checkpoint has deleted a range of the state since then.
	ranges atomic.Bool
}

// due reports whether a compaction is worth its cost. values is the size of the referenced values in blob files, and spare that of room.
func (h *hiddenGarbage) due(data, tables, values, spare int64, quiet bool) bool {
	excess := max(tables+values-data, 0)
	h.overhead = min(h.overhead, excess)
	allowed := data / overwrittenShare
	if quiet || h.ranges.Load() {
		allowed = data / garbageShare
	}
	return excess-h.overhead > max(tables, min(max(allowed, minGarbage), max(spare/2, minFittedCheckpoint)))
}

// uncover compacts all tables if they hide much garbage. Pebble then rewrites or deletes blob files.
func (s *Store) uncover(ctx context.Context, quiet bool) error {
	p := &s.space
	if tables, values := s.storedBytes(); !s.separates() || !p.hidden.due(p.data.Load(), tables, values, p.room.spare(), quiet) {
		return nil
	}
	if quiet {
		s.separation.rewrites.reclaiming.Store(true)
	}
	p.hidden.ranges.Store(false)
	tables, values := s.storedBytes()
	before := tables + values
	err := s.compactTables(ctx, []byte{0}, []byte{0xff}, false)
	// Also after an error: a damaged table would stop the next attempt too. Checkpoints may have added data meanwhile.
	tables, values = s.storedBytes()
	p.hidden.overhead = max(min(before, tables+values)-p.data.Load(), 0)
	return err
}

// storedBytes returns the size of the tables, and that of the values that they refer to before compression.
func (s *Store) storedBytes() (tables, values int64) {
	m := s.db.Metrics()
	return m.Total().TablesSize, int64(m.BlobFiles.ReferencedValueSize)
}
