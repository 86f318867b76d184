package store

import (
	"bytes"
	"context"
	"sync"

	"github.com/cockroachdb/pebble/v2"
	"github.com/quorddb/quord/internal/storage/store/memkey"
)

// A scan steps over the deleted keys in its range until a compaction has removed them. Two things keep their number low:
//
//   - A key that is created and deleted between two checkpoints leaves nothing behind (package overlay).
//   - Scans report the deleted keys that they step over. Once these steps have cost about as much as a compaction of their range,
//     Reclaim compacts it. So the store spends at most twice of what the better choice would have cost.

const (
	// fewDeleted is the number of deleted keys that a scan may step over in addition to one for each live key, without a report.
	fewDeleted = 16
	// minWasted is the number of steps that are worth a checkpoint, and bytesPerStep the size of the tables whose compaction is worth one more.
	minWasted    = 10_000
	bytesPerStep = 128
)

// wastedSteps counts the steps of scans over deleted keys, for each first byte of keys: it names their kind and their database.
type wastedSteps struct {
	mu     sync.Mutex
	ranges map[byte]*wastedRange // guarded by mu
}

// wastedRange is the smallest range that contains all reported scans. An empty upper means no bound.
type wastedRange struct {
	lower, upper []byte
	steps        int64
}

// steps counts the keys that a scan meets.
type steps struct{ live, deleted int }

// addDeleted adds the deleted and overwritten values that an iterator has stepped over.
func (s *steps) addDeleted(it *pebble.Iterator) {
	n := it.Stats()
	s.deleted += max(0, n.ForwardStepCount[pebble.InternalIterCall]+n.ReverseStepCount[pebble.InternalIterCall]-
		n.ForwardStepCount[pebble.InterfaceCall]-n.ReverseStepCount[pebble.InterfaceCall])
}

// note reports a scan of [lower, upper).
func (w *wastedSteps) note(lower, upper []byte, s *steps) {
	// A descending iterator of Pebble takes two steps for each key.
	if s.deleted <= 2*s.live+fewDeleted {
		return
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	r := w.ranges[memkey.FirstByte(lower)]
	if r == nil {
		if w.ranges == nil {
			w.ranges = map[byte]*wastedRange{}
		}
		r = &wastedRange{lower: bytes.Clone(lower), upper: bytes.Clone(upper)}
		w.ranges[memkey.FirstByte(lower)] = r
	}
	if bytes.Compare(lower, r.lower) < 0 {
		r.lower = bytes.Clone(lower)
	}
	if len(r.upper) > 0 && (len(upper) == 0 || bytes.Compare(upper, r.upper) > 0) {
		r.upper = bytes.Clone(upper)
	}
	r.steps += int64(s.deleted)
}

// take returns and forgets the ranges whose steps have cost more than a compaction. size returns the bytes that one would write.
func (w *wastedSteps) take(size func(lower, upper []byte) int64) (due []wastedRange) {
	w.mu.Lock()
	var all []wastedRange
	for _, r := range w.ranges {
		all = append(all, *r)
	}
	w.mu.Unlock()
	for _, r := range all {
		if r.steps >= minWasted && r.steps >= size(r.lower, r.upper)/bytesPerStep {
			due = append(due, r)
		}
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, r := range due {
		delete(w.ranges, memkey.FirstByte(r.lower))
	}
	return due
}

// compactWasted compacts the ranges in which scans step over many deleted keys. The caller must have entered s.reads.
func (s *Store) compactWasted(ctx context.Context) error {
	for _, r := range s.wasted.take(s.compactionBytes) {
		if err := s.compact(ctx, r.lower, r.upper); err != nil {
			return err
		}
	}
	return nil
}

// compactionBytes estimates what compact writes for a range.
func (s *Store) compactionBytes(lower, upper []byte) int64 {
	end := []byte{stateEnd}
	if len(upper) > 0 {
		end = stateKey(upper)
	}
	tables, err := s.db.EstimateDiskUsage(stateKey(lower), end)
	if err != nil { // the compaction reports the damage
		tables = 0
	}
	return int64(tables) + s.above.BatchBytes()
}
