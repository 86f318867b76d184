package store

import (
	"hash/maphash"
	"math/bits"

	"github.com/quorddb/quord/internal/base/prefetch"
)

// keySeed is random, so that clients cannot choose keys that collide.
var keySeed = maphash.MakeSeed()

// hashOf returns the hash of a key for all tables and filters in memory.
func hashOf(key []byte) uint64 { return maphash.Bytes(keySeed, key) }

// hashTable finds entries by the hashes of their keys, with linear probing. Unlike in a Go map, the place of an entry follows from its
// hash alone, so it can be prefetched, and a search reads no entry with another hash. The zero value is empty.
type hashTable[T any] struct {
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

// home returns the first place for a hash. It follows from the highest bits, so grow reads and writes its cells in order.
func (t *hashTable[T]) home(hash uint64) int {
	place, _ := bits.Mul64(hash, uint64(len(t.cells)))
	return int(place)
}

func (t *hashTable[T]) after(i int) int { return (i + 1) & (len(t.cells) - 1) }

// find returns the first entry with this hash that matches, or nil. If matches is nil, every entry does.
func (t *hashTable[T]) find(hash uint64, matches func(*T) bool) *T {
	if t.len == 0 {
		return nil
	}
	for i := t.home(hash); ; i = t.after(i) {
		if c := &t.cells[i]; c.entry == nil || c.hash == hash && (matches == nil || matches(c.entry)) {
			return c.entry
		}
	}
}

// prefetch prefetches the cell at which find begins.
func (t *hashTable[T]) prefetch(hash uint64) {
	if t.len > 0 {
		prefetch.Value(&t.cells[t.home(hash)])
	}
}

// add adds an entry that the table does not have.
func (t *hashTable[T]) add(hash uint64, entry *T) {
	t.len++
	if 4*t.len > 3*len(t.cells) {
		t.grow()
	}
	t.place(cell[T]{hash, entry})
}

func (t *hashTable[T]) grow() {
	old := t.cells
	t.cells = make([]cell[T], max(2*len(old), minCells))
	for _, c := range old {
		if c.entry != nil {
			t.place(c)
		}
	}
}

func (t *hashTable[T]) place(c cell[T]) {
	i := t.home(c.hash)
	for t.cells[i].entry != nil {
		i = t.after(i)
	}
	t.cells[i] = c
}

// remove removes an entry that the table has. Later entries move into the gap, unless their home is behind it.
func (t *hashTable[T]) remove(hash uint64, entry *T) {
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
