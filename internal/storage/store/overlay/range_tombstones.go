package overlay

import (
	"sync/atomic"

	"github.com/quorddb/quord/internal/storage/store/memkey"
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

func rangeCost(lower, upper string) int64 { return int64(len(lower)+len(upper)) + ItemCost }

// add adds a range, which is not empty, and returns by how many bytes the memtable grows. snapshot is the number of the
// newest open snapshot, or 0.
func (c *rangeTombstones) add(r memkey.Range, snapshot uint64) (grown int64) {
	near := c.overlapping(r.Lower, r.Upper)
	if len(near) == 1 && near[0].Lower <= r.Lower && near[0].Upper >= r.Upper {
		return 0
	}
	kept := near[:0]
	for _, old := range near {
		if old.Write <= snapshot {
			kept = append(kept, old)
			continue
		}
		c.spans.Delete(old.Lower)
		grown -= rangeCost(old.Lower, old.Upper)
		r.Lower, r.Upper = min(r.Lower, old.Lower), max(r.Upper, old.Upper)
	}
	put := func(lower, upper string) {
		if lower < upper {
			c.spans.Set(lower, span{upper, r.Write})
			grown += rangeCost(lower, upper)
		}
	}
	from := r.Lower
	for _, old := range kept {
		put(from, old.Lower)
		from = max(from, old.Upper)
	}
	put(from, r.Upper)
	c.readable.Store(c.spans.Copy())
	return grown
}

// overlapping returns the ranges that overlap or touch [lower, upper), in order.
func (c *rangeTombstones) overlapping(lower, upper string) (out []memkey.Range) {
	c.spans.Descend(lower, func(from string, s span) bool {
		if from < lower && s.upper >= lower {
			out = append(out, memkey.Range{Lower: from, Upper: s.upper, Write: s.write})
		}
		return from == lower // Ascend finds this one
	})
	c.spans.Ascend(lower, func(from string, s span) bool {
		if from <= upper {
			out = append(out, memkey.Range{Lower: from, Upper: s.upper, Write: s.write})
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
func (c *rangeTombstones) between(lower, upper string, bounded bool, number uint64) (out []memkey.Range) {
	shown := c.readable.Load()
	if shown == nil {
		return nil
	}
	shown.Descend(lower, func(from string, s span) bool {
		if from < lower && s.upper > lower && s.write <= number {
			out = append(out, memkey.Range{Lower: from, Upper: s.upper, Write: s.write})
		}
		return from == lower
	})
	shown.Ascend(lower, func(from string, s span) bool {
		if bounded && from >= upper {
			return false
		}
		if s.write <= number {
			out = append(out, memkey.Range{Lower: from, Upper: s.upper, Write: s.write})
		}
		return true
	})
	return out
}

// Disjoint returns ordered ranges that do not overlap, and have the same keys as these.
func Disjoint(ranges []memkey.Range) []memkey.Range {
	var all rangeTombstones
	for _, r := range ranges {
		if r.Lower < r.Upper {
			all.add(memkey.Range{Lower: r.Lower, Upper: r.Upper}, 0)
		}
	}
	return all.between("", "", false, now)
}
