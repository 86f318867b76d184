package store

import (
	"sort"
	"sync/atomic"

	"github.com/tidwall/btree"
)

// rangeTombstones is the set of key ranges that the DeleteRanges of a memtable delete in the memtables below and in
// Pebble. The ranges are ordered and do not overlap. A node that receives the snapshots of thousands of tablets deletes
// a range or two for each, so adding and finding a range must not take linear time.
//
// If two Writes delete the same key, the earlier Write counts, because a snapshot taken after it must not see the key.
// So a new range covers only the gaps between older ones. If no open snapshot lies between the two Writes, the
// difference cannot be seen, and ranges that touch are merged.
//
// One goroutine adds ranges. Any number of goroutines read an immutable copy, readable.
type rangeTombstones struct {
	spans    btree.Map[string, span] // ordered by lower bound
	readable atomic.Pointer[btree.Map[string, span]]
}

// span is the upper bound of a range and the number of the Write that deleted it.
type span struct {
	upper string
	write uint64
}

// keyRange is a key range and the number of the Write that deleted it.
type keyRange struct {
	lower, upper string
	write        uint64
}

func (r *keyRange) cost() int64 { return int64(len(r.lower)+len(r.upper)) + itemCost }

// add adds a range, which is not empty, and returns by how many bytes the memtable grows. snapshot is the number of the
// newest open snapshot, or 0.
func (c *rangeTombstones) add(r keyRange, snapshot uint64) (grown int64) {
	near := c.overlapping(r.lower, r.upper)
	if len(near) == 1 && near[0].lower <= r.lower && near[0].upper >= r.upper {
		return 0
	}
	kept := near[:0]
	for _, old := range near {
		if old.write <= snapshot {
			kept = append(kept, old)
			continue
		}
		c.spans.Delete(old.lower)
		grown -= old.cost()
		r.lower, r.upper = min(r.lower, old.lower), max(r.upper, old.upper)
	}
	put := func(lower, upper string) {
		if lower < upper {
			c.spans.Set(lower, span{upper, r.write})
			grown += (&keyRange{lower: lower, upper: upper}).cost()
		}
	}
	from := r.lower
	for _, old := range kept {
		put(from, old.lower)
		from = max(from, old.upper)
	}
	put(from, r.upper)
	c.readable.Store(c.spans.Copy())
	return grown
}

// overlapping returns the ranges that overlap or touch [lower, upper), in order.
func (c *rangeTombstones) overlapping(lower, upper string) (out []keyRange) {
	c.spans.Descend(lower, func(from string, s span) bool {
		if from < lower && s.upper >= lower {
			out = append(out, keyRange{from, s.upper, s.write})
		}
		return from == lower // Ascend finds this one
	})
	c.spans.Ascend(lower, func(from string, s span) bool {
		if from <= upper {
			out = append(out, keyRange{from, s.upper, s.write})
		}
		return from <= upper
	})
	return out
}

// empty reports whether there is no range.
func (c *rangeTombstones) empty() bool { return c.readable.Load() == nil }

// covers reports whether key was deleted by the Write with this number or an earlier one.
func (c *rangeTombstones) covers(key []byte, number uint64) (held bool) {
	shown := c.readable.Load()
	if shown == nil {
		return false
	}
	shown.Descend(string(key), func(_ string, s span) bool {
		held = string(key) < s.upper && s.write <= number
		return false
	})
	return held
}

// between returns the ranges that overlap [lower, upper) and were deleted by the Write with this number or an earlier
// one, in order. If bounded is false, there is no upper bound.
func (c *rangeTombstones) between(lower, upper string, bounded bool, number uint64) (out []keyRange) {
	shown := c.readable.Load()
	if shown == nil {
		return nil
	}
	shown.Descend(lower, func(from string, s span) bool {
		if from < lower && s.upper > lower && s.write <= number {
			out = append(out, keyRange{from, s.upper, s.write})
		}
		return from == lower
	})
	shown.Ascend(lower, func(from string, s span) bool {
		if bounded && from >= upper {
			return false
		}
		if s.write <= number {
			out = append(out, keyRange{from, s.upper, s.write})
		}
		return true
	})
	return out
}

// within reports whether one of the ranges contains key. The ranges are ordered and do not overlap.
func within(ranges []keyRange, key string) bool { return rangeOf(ranges, key) != nil }

// rangeOf returns the range that contains key, or nil.
func rangeOf(ranges []keyRange, key string) *keyRange {
	i := sort.Search(len(ranges), func(i int) bool { return ranges[i].lower > key }) - 1
	if i < 0 || key >= ranges[i].upper {
		return nil
	}
	return &ranges[i]
}
