package leaves

import (
	"bytes"
	"math"
	"runtime"
	"unsafe"
)

// Sweep evicts keys with the CLOCK algorithm, until the table takes at most keep bytes or the hand has passed about so many. It evicts only
// versions that are on disk.
func (t *Table) Sweep(keep, passed int64) {
	const yieldAfter = 256 << 10
	for sinceYield := int64(0); passed > 0 && t.Bytes() > keep && t.Len() > 0; {
		rank, b := t.pages.next(t.hand, lastRank, 0)
		if b == nil {
			t.hand = 0
			continue
		}
		b.mu.Lock()
		l := b.leafAt(uint32(rank))
		size := l.bytes() + int64(unsafe.Sizeof(*b))
		t.hand = (rank&^math.MaxUint32 | uint64(l.last()) + 1) & lastRank
		t.drop(b, l, rank, func(c *cell) bool {
			used := *c&usedBit != 0
			*c &^= usedBit
			return !used && l.at(c.place()).write() <= t.floor
		})
		b.mu.Unlock()
		if passed, sinceYield = passed-size, sinceYield+size; sinceYield > yieldAfter {
			sinceYield = 0
			runtime.Gosched()
		}
	}
}

// Shed removes the deletions and the passing keys that a checkpoint has written. before is the floor before that checkpoint.
func (t *Table) Shed(before uint64) {
	const yieldEvery = 64 // leaves
	for n, from := 1, uint64(0); from <= lastRank; n++ {
		rank, b := t.pages.next(from, lastRank, before+1)
		if b == nil {
			return
		}
		b.mu.Lock()
		l := b.leafAt(uint32(rank))
		from = rank&^math.MaxUint32 | uint64(l.last()) + 1
		t.drop(b, l, rank, func(c *cell) bool { return *c&passingBit != 0 && l.at(c.place()).write() <= t.floor })
		b.mu.Unlock()
		if n%yieldEvery == 0 {
			runtime.Gosched()
		}
	}
}

// Floor returns the last Write that is on disk.
func (t *Table) Floor() uint64 { return t.floor }

// Clear removes the keys in [lower, upper) whose versions are not later than a Write. Its time does not depend on the number of keys,
// unless a bound lies within a branch.
func (t *Table) Clear(lower, upper []byte, upTo uint64) {
	if bytes.Compare(lower, upper) >= 0 {
		return
	}
	first, last := t.ranksOf(lower, upper)
	for rank, b := t.pages.next(first, last, 0); b != nil; rank, b = t.pages.next(rank+1, last, 0) {
		b.mu.Lock()
		if (rank>>32 > first>>32 || uint32(first) == 0 && b.beginsAt(lower)) && rank>>32 < last>>32 && b.written.Load() <= upTo {
			t.clearBranch(b, rank)
			rank |= math.MaxUint32
		} else {
			l := b.leafAt(uint32(rank))
			end := rank&^math.MaxUint32 | uint64(l.last())
			t.drop(b, l, rank, func(c *cell) bool {
				v := l.at(c.place())
				return v.write() <= upTo && bytes.Compare(lower, v.key()) <= 0 && bytes.Compare(v.key(), upper) < 0
			})
			rank = end
		}
		b.mu.Unlock()
		if rank >= last {
			return
		}
	}
}

// beginsAt reports whether a key with the first position of the branch is known to be a lower bound of its keys.
func (c *crown) beginsAt(key []byte) bool {
	i, _ := c.leafAt(0).find(0, key)
	return i == 0
}

// clearBranch removes all keys of the branch of a rank, whose lock the caller holds. The windows that need its leaves keep them.
func (t *Table) clearBranch(b *branch, rank uint64) {
	keys, size := b.size()
	if size == 0 {
		return
	}
	var old *crown
	for _, w := range *t.windows.Load() {
		if keys > 0 && b.written.Load() > w.floor {
			if old == nil {
				old = new(b.crown)
			}
			w.inherit(rank, old, size)
		}
	}
	b.crown = crown{}
	t.keys.Add(-keys)
	t.bytes.Add(-size)
}

// drop removes the keys of a leaf that goes accepts, and frees its garbage. rank is one of its branch, whose lock the caller holds.
func (t *Table) drop(b *branch, l *leaf, rank uint64, goes func(c *cell) bool) {
	before, keys := l.bytes(), l.len
	for i := range l.cells {
		if c := &l.cells[i]; *c != 0 && goes(c) {
			v := l.at(c.place())
			t.save(rank&^math.MaxUint32|uint64(c.position()), v)
			*c, l.len, l.garbage = 0, l.len-1, l.garbage+int32(v.size())
		}
	}
	switch {
	case l.garbage > l.size/8: // also if no key goes now, because the room of vanished keys would stay for good
		*l = l.part(l.below, l.last())
	case l.len == keys:
		return
	default:
		l.resize(l.homes)
	}
	t.keys.Add(int64(l.len - keys))
	t.bytes.Add(l.bytes() - before)
}
