package leaves

import (
	"bytes"
	"math"
	"slices"
)

// Cursor iterates over the versions that a Window shows in a range. It copies some of them at a time under the lock of their branch.
type Cursor struct {
	window       *Window
	descending   bool
	lower, upper []byte
	// The ranks from first up to last are still to be read, if more is set.
	first, last uint64
	more        bool

	limit    int // of the cells that read looks at next
	pairs    []pair
	next     int // index in pairs
	cells    []cell
	versions []savedVersion
}

type pair struct{ key, value []byte }

// Most scans end early, so a cursor looks at minCells first, and then at more and more.
const minCells, maxCells = 32, 1024

// Cursor returns a cursor for [lower, upper), which must not change while it is used. An empty upper means no bound.
func (w *Window) Cursor(lower, upper []byte, descending bool) *Cursor {
	c := &Cursor{window: w, descending: descending, lower: lower, upper: upper, limit: minCells}
	c.first, c.last = w.table.ranksOf(lower, upper)
	c.more = c.first <= c.last
	return c
}

// Next returns the next pair. Its bytes never change, and the value is nil only for a deletion.
func (c *Cursor) Next() (key, value []byte, ok bool) {
	for c.next == len(c.pairs) {
		if !c.more {
			return nil, nil, false
		}
		c.read()
	}
	p := c.pairs[c.next]
	c.next++
	return p.key, p.value, true
}

// read replaces the pairs with those of the next ranks.
func (c *Cursor) read() {
	w, from, to := c.window, c.first, c.last
	if c.descending {
		from, to = to, from
	}
	c.pairs, c.next = c.pairs[:0], 0
	rank, b := w.table.pages.next(from, to, w.floor+1)
	if b == nil {
		c.more = false
		return
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	l, branch := w.leafAt(b, rank), rank&^math.MaxUint32
	first, last := c.chooseCells(l, uint32(rank))
	c.versions = c.versions[:0]
	for _, cell := range c.cells {
		if v := l.at(cell.place()); w.shows(v) {
			c.versions = append(c.versions, savedVersion{branch | uint64(cell.position()), v})
		}
	}
	live := len(c.versions)
	if c.versions = w.appendSaved(c.versions, branch|uint64(first), branch|uint64(last)); len(c.versions) > live && live > 0 {
		slices.SortFunc(c.versions, savedVersion.compare)
	}
	c.copyVersions()
	if c.descending {
		slices.Reverse(c.pairs)
		c.more, c.last = branch|uint64(first) > c.first, branch|uint64(first)-1
	} else {
		c.more, c.first = branch|uint64(last) < c.last, branch|uint64(last)+1
	}
}

// chooseCells chooses the next positions of a leaf, beginning with from. It sets c.cells to those of their cells that the window may show.
func (c *Cursor) chooseCells(l *leaf, from uint32) (first, last uint32) {
	c.cells = c.cells[:0]
	if first, last = from, l.last(); c.descending {
		first, last = l.below, from
	}
	if l.written <= c.window.floor || l.len == 0 {
		return first, last
	}
	left, previous := c.limit, first
	c.limit = min(2*c.limit, maxCells)
	if width := uint64(left) << 32 / l.scale; c.descending && uint64(last-first) > width { // the positions of about so many cells
		first = last - uint32(width)
	}
	for _, cell := range l.cells[l.seek(first):] {
		if cell == 0 {
			continue
		}
		if cell.position() > last {
			break
		}
		if left <= 0 && !c.descending && cell.position() > previous { // no width would divide timed keys
			return first, cell.position() - 1
		}
		if left, previous = left-1, cell.position(); c.window.mayShow(cell) {
			l.prefetchVersion(cell.place())
			c.cells = append(c.cells, cell)
		}
	}
	return first, last
}

// copyVersions sets the pairs to copies of the versions within the bounds.
func (c *Cursor) copyVersions() {
	size := 0
	for _, v := range c.versions {
		size += v.pairLen()
	}
	copies := make([]byte, 0, size)
	for _, v := range c.versions {
		start := len(copies)
		copies = append(copies, v.key()...)
		key := slices.Clip(copies[start:])
		copies = append(copies, v.value()...)
		value := slices.Clip(copies[start+len(key):])
		if v.deletes() {
			value = nil
		}
		if (v.rank > c.first || bytes.Compare(key, c.lower) >= 0) && (v.rank < c.last || len(c.upper) == 0 || bytes.Compare(key, c.upper) < 0) {
			c.pairs = append(c.pairs, pair{key, value})
		}
	}
	clear(c.versions)
}
