package store

import (
	"bytes"
	"context"
	"fmt"
	"reflect"

	"github.com/cockroachdb/pebble/v2"

	"github.com/quorddb/quord/internal/storage/kv"
)

// sliceBytes is about the size of the tables that are compacted at a time, if the disk has room. They need their space twice meanwhile.
const sliceBytes = 128 << 20

// slicesPerRoom is the number of slices that fit into the free space. A slice also takes in the tables above it.
const slicesPerRoom = 4

// compact takes a checkpoint, and removes deleted and overwritten values of the state in [lower, upper) from the tables. An empty upper
// means no bound. The caller must have entered s.reads.
func (s *Store) compact(ctx context.Context, lower, upper []byte) error {
	if len(upper) == 0 {
		return s.compactSpan(ctx, stateKey(lower), []byte{stateEnd})
	}
	return s.compactSpan(ctx, stateKey(lower), stateKey(upper))
}

// compactSpan is like compact for a range of Pebble's keys. It leaves out the steps for which the disk has no room.
func (s *Store) compactSpan(ctx context.Context, lower, upper []byte) error {
	current, err := s.checkpointIfRoom()
	if err != nil {
		return err
	}
	return s.compactTables(ctx, lower, upper, current)
}

// compactTables compacts a range slice by slice. current tells that Pebble knows of all deletions.
func (s *Store) compactTables(ctx context.Context, lower, upper []byte, current bool) error {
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
	size, most := int64(0), min(sliceBytes, s.measure()/slicesPerRoom)
	if most < sliceBytes {
		ends = append(ends, []byte{statePrefix}) // a truncated log needs no room, and gives some to the other slices
	}
	for _, t := range levels[len(levels)-1] {
		if size += int64(s.sizeWithValues(&t)); size >= most {
			ends, size = append(ends, t.Largest.UserKey), 0
		}
	}
	for _, end := range append(ends, upper) {
		if bytes.Compare(lower, end) >= 0 || bytes.Compare(end, upper) > 0 {
			continue
		}
		switch fits, err := s.sliceFits(lower, end, current); {
		case err != nil:
			return err
		case fits:
			if err := s.compactSlice(ctx, lower, end); err != nil {
				return fmt.Errorf("store: compact the tables: %w", err)
			}
		}
		lower = end
	}
	return nil
}

// sliceFits reports whether the disk has room for the compaction of a range. If not, the compaction is noted as postponed.
func (s *Store) sliceFits(lower, upper []byte, current bool) (bool, error) {
	usable := s.measure()
	if s.tableBytes() <= usable {
		return true, nil
	}
	levels, err := s.db.SSTables()
	if err != nil {
		return false, readError("list the tables", err)
	}
	size := func(t *pebble.SSTableInfo) int64 { return int64(t.Size) }
	if s.copiesValues() {
		size = ownSize
	}
	needs := largestStep(levels, bounds{lower, upper}, size)
	if current && needs > usable { // a compaction writes only the live data, and what snapshots keep
		live, truncated := s.logBytes()
		pinned := s.hasSnapshots()
		if !pinned && bytes.Compare(upper, []byte{statePrefix}) <= 0 {
			needs = min(needs, max(needs-truncated, live))
		}
		if !pinned && !s.space.uncounted {
			needs = min(needs, s.space.data.Load()+live)
		} else if needs > usable {
			s.space.awaitsCount = true
		}
	}
	if needs > usable {
		s.space.postpone(needs)
	}
	return needs <= usable, nil
}

func (s *Store) hasSnapshots() bool {
	s.snapMu.Lock()
	defer s.snapMu.Unlock()
	return len(s.snapshots) > 0
}

// bounds is a range of Pebble's keys, with both ends.
type bounds struct{ first, last []byte }

// cover returns the size of the tables that overlap b, and the smallest range that contains b and them.
func (b bounds) cover(tables []pebble.SSTableInfo, size func(*pebble.SSTableInfo) int64) (total int64, wider bounds) {
	wider = b
	for i := range tables {
		t := &tables[i]
		if bytes.Compare(t.Smallest.UserKey, b.last) > 0 || bytes.Compare(t.Largest.UserKey, b.first) < 0 {
			continue
		}
		total += size(t)
		if bytes.Compare(t.Smallest.UserKey, wider.first) < 0 {
			wider.first = t.Smallest.UserKey
		}
		if bytes.Compare(t.Largest.UserKey, wider.last) > 0 {
			wider.last = t.Largest.UserKey
		}
	}
	return total, wider
}

// largestStep returns about the size of the largest input while Pebble compacts a range, level by level. A step takes the tables of one
// level in the range, and all of the next level that those overlap.
func largestStep(levels [][]pebble.SSTableInfo, slice bounds, size func(*pebble.SSTableInfo) int64) (largest int64) {
	above, reach := slice.cover(levels[0], size)
	for before := int64(0); above > before; { // the tables of the first level overlap each other
		before = above
		above, reach = reach.cover(levels[0], size)
	}
	for _, level := range levels[1:] {
		below, _ := reach.cover(level, size)
		if below == 0 {
			continue
		}
		if above > 0 {
			largest = max(largest, above+below)
		}
		own, wider := slice.cover(level, size)
		above, reach = max(own, min(above, sliceBytes)), wider
	}
	return max(largest, above)
}

// logBytes returns about the size of the live and of the truncated log entries in the tables.
func (s *Store) logBytes() (live, truncated int64) {
	estimate := func(lower, upper []byte) int64 {
		n, _ := s.db.EstimateDiskUsage(lower, upper) // 0 for a damaged table, which a compaction reports
		return int64(n)
	}
	all := estimate([]byte{logPrefix}, []byte{logEnd})
	if all == 0 {
		return 0, 0
	}
	_ = s.Groups(func(g kv.Group) error { // fails only if the store is closed
		if g.Last > g.Start.Index {
			live += estimate(logKey(g.ID, g.Start.Index+1), logKey(g.ID, g.Last))
		}
		return nil
	})
	return live, max(all-live, 0)
}

// ownSize returns about the size of a table and of its values in blob files, which a compaction may copy too. Pebble 2.1 lists the
// sizes of these values, but does not export them.
func ownSize(t *pebble.SSTableInfo) int64 {
	size, references := t.Size, reflect.ValueOf(&t.TableInfo).Elem().FieldByName("blobReferences")
	for i := range references.Len() {
		size += references.Index(i).FieldByName("EstimatedPhysicalSize").Uint()
	}
	return int64(size)
}

// sizeWithValues is like ownSize, but includes the parts of other tables in the same range of keys.
func (s *Store) sizeWithValues(t *pebble.SSTableInfo) uint64 {
	size, err := s.db.EstimateDiskUsage(t.Smallest.UserKey, t.Largest.UserKey)
	if err != nil { // the compaction reports the damage
		return t.Size
	}
	return size
}
