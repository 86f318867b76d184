package memkey

import (
	"math/bits"

	"github.com/quorddb/quord/internal/base/prefetch"
)

// Table finds entries by the hashes of their keys, with linear probing. Unlike in a Go map, the place of an entry follows from its
// hash alone, so it can be prefetched, and a search reads no entry with another hash. The zero value is empty.
type Table[T any] struct {
	// Invariant: the number of cells is 0 or a power of two, a quarter of them is free, and no cell is free between the home of an entry
	// and its place.
	cells []cell[T]
	len   int
}

type cell[T any] struct {
	hash  uint64
	entry *T // nil if the cell is free
}

const minCells = 8

// Len returns the number of entries.
func (t *Table[T]) Len() int { return t.len }

// home returns the first place for a hash. It follows from the highest bits, so grow reads and writes its cells in order.
func (t *Table[T]) home(hash uint64) int {
	place, _ := bits.Mul64(hash, uint64(len(t.cells)))
	return int(place)
}

func (t *Table[T]) after(i int) int { return (i + 1) & (len(t.cells) - 1) }

// Find returns the first entry with this hash that matches, or nil. If matches is nil, every entry does.
func (t *Table[T]) Find(hash uint64, matches func(*T) bool) *T {
	if t.len == 0 {
		return nil
	}
	for i := t.home(hash); ; i = t.after(i) {
		if c := &t.cells[i]; c.entry == nil || c.hash == hash && (matches == nil || matches(c.entry)) {
			return c.entry
		}
	}
}

// Prefetch prefetches the cell at which Find begins.
func (t *Table[T]) Prefetch(hash uint64) {
	if t.len > 0 {
		prefetch.Value(&t.cells[t.home(hash)])
	}
}

// Add adds an entry that the table does not have.
func (t *Table[T]) Add(hash uint64, entry *T) {
	t.len++
	if 4*t.len > 3*len(t.cells) {
		t.grow()
	}
	t.place(cell[T]{hash, entry})
}

func (t *Table[T]) grow() {
	old := t.cells
	t.cells = make([]cell[T], max(2*len(old), minCells))
	for _, c := range old {
		if c.entry != nil {
			t.place(c)
		}
	}
}

func (t *Table[T]) place(c cell[T]) {
	i := t.home(c.hash)
	for t.cells[i].entry != nil {
		i = t.after(i)
	}
	t.cells[i] = c
}

// Remove removes an entry that the table has. Later entries move into the gap, unless their home is behind it.
func (t *Table[T]) Remove(hash uint64, entry *T) {
	gap, mask := t.home(hash), len(t.cells)-1
	for t.cells[gap].entry != entry {
		gap = t.after(gap)
	}
	for i := t.after(gap); t.cells[i].entry != nil; i = t.after(i) {
		if (i-t.home(t.cells[i].hash))&mask >= (i-gap)&mask {
			t.cells[gap], gap = t.cells[i], i
		}
	}
	t.cells[gap] = cell[T]{}
	t.len--
}
