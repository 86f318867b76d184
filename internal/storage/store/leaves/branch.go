package leaves

import (
	"slices"
	"sync"
	"sync/atomic"
	"unsafe"
)

// branch holds the keys with the same first three bytes.
type branch struct {
	mu sync.Mutex
	// crown is guarded by mu.
	crown
	// written is the last Write that has put a version. It stays when the branch is cleared.
	written atomic.Uint64
	// vanished is the last Write that has deleted a key and left no version. It stays too, and is guarded by mu.
	vanished uint64
}

// crown holds the leaves of a branch. The zero value is empty.
type crown struct {
	only  leaf // unless there has been a split
	split *splitLeaves
}

// splitLeaves holds several leaves in order, each with its first position.
type splitLeaves struct {
	firsts []uint32
	leaves []*leaf
}

// maxLeaves bounds the leaves of a branch. So many hold about 8 GiB.
const maxLeaves = 1 << 16

const leafBytes = int64(unsafe.Sizeof(leaf{}))

// leafAt returns the leaf with a position.
func (c *crown) leafAt(position uint32) *leaf {
	if c.split == nil {
		return &c.only
	}
	i, found := slices.BinarySearch(c.split.firsts, position)
	if !found {
		i--
	}
	return c.split.leaves[i]
}

// size returns the number of keys, and the memory that the crown refers to.
func (c *crown) size() (keys, bytes int64) {
	if c.split == nil {
		return int64(c.only.len), c.only.bytes()
	}
	for _, l := range c.split.leaves {
		keys, bytes = keys+int64(l.len), bytes+l.bytes()+leafBytes
	}
	return keys, bytes - leafBytes
}

// tidy frees the garbage of a leaf or splits it, if that is due. It returns the memory of the leaves that take its place.
func (c *crown) tidy(l *leaf) (bytes int64) {
	if l.wasteful() {
		*l = l.part(l.below, l.last())
	}
	if len(l.chunks) <= splitChunks {
		return l.bytes()
	}
	return c.divide(l)
}

// divide splits a leaf, if that is possible. Its result is like that of tidy.
func (c *crown) divide(l *leaf) (bytes int64) {
	median, ok := l.median()
	if !ok || c.split != nil && len(c.split.leaves) >= maxLeaves {
		return l.bytes()
	}
	lower, upper := l.part(l.below, median-1), l.part(median, l.last())
	if c.split == nil {
		c.only, c.split = leaf{}, &splitLeaves{firsts: []uint32{0}, leaves: []*leaf{nil}}
	}
	s := c.split
	i, _ := slices.BinarySearch(s.firsts, median)
	s.leaves[i-1] = &lower
	s.firsts, s.leaves = slices.Insert(s.firsts, i, median), slices.Insert(s.leaves, i, &upper)
	return lower.bytes() + upper.bytes() + leafBytes
}

// page holds the branches that differ in their third byte. It is never freed.
type page struct {
	branches [256]branch
	written  atomic.Uint64 // the latest of its branches
	hits     atomic.Uint64
}

// directory finds the pages by the first two bytes of their keys.
type directory [256]atomic.Pointer[[256]atomic.Pointer[page]]

// page returns the page of a rank, or nil.
func (d *directory) page(rank uint64) *page {
	if pages := d[byte(rank>>48)].Load(); pages != nil {
		return pages[byte(rank>>40)].Load()
	}
	return nil
}

// add adds the page of a rank. Only one goroutine at a time may add that page.
func (d *directory) add(rank uint64) *page {
	pages, p := &d[byte(rank>>48)], new(page)
	pages.CompareAndSwap(nil, new([256]atomic.Pointer[page]))
	pages.Load()[byte(rank>>40)].Store(p)
	return p
}

func (p *page) branch(rank uint64) *branch { return &p.branches[byte(rank>>32)] }

// next returns the first branch between two ranks that has a version of a Write from since on, or may have had one. It also returns the first
// rank at which it has arrived there. If to is below from, it looks downwards. It returns nil if there is no such branch.
func (d *directory) next(from, to, since uint64) (uint64, *branch) {
	for rank := from; ; {
		passed := uint64(1<<32 - 1) // the low bits of the ranks that are left out
		if d[byte(rank>>48)].Load() == nil {
			passed = 1<<48 - 1
		} else if p := d.page(rank); p == nil || p.written.Load() < since {
			passed = 1<<40 - 1
		} else if b := p.branch(rank); b.written.Load() >= since {
			return rank, b
		}
		switch {
		case rank|passed < to:
			rank = rank | passed + 1
		case rank&^passed > to:
			rank = rank&^passed - 1
		default:
			return 0, nil
		}
	}
}
