package lua

import "unsafe"

// arena is the memory for the values of one run. Most scripts fit into it, and allocate nothing. Further values come from the heap. A
// program pays the same for both, and cannot tell them apart.
//
// Invariant: no value outlives its arena. Close clears the arena for the next run, and a program can modify no table that another one sees.
// The characters of strings may outlive the run: they are not in the arena, but in chunks.
type arena struct {
	strings   slab[stringObject]
	tables    slab[Table]
	values    slab[Value]
	nodes     slab[node]
	functions slab[Function]
	cells     slab[cell]
	captures  slab[*cell]
}

// heap is an arena without room. It never changes.
var heap arena

// newArena returns an arena of about 50 KB, which is enough for the scripts of job queues.
func newArena() *arena {
	a := new(arena)
	a.strings.items, a.tables.items = make([]stringObject, 384), make([]Table, 96)
	a.values.items, a.nodes.items = make([]Value, 512), make([]node, 256)
	a.functions.items, a.cells.items, a.captures.items = make([]Function, 96), make([]cell, 96), make([]*cell, 256)
	return a
}

// reset clears all values.
func (a *arena) reset() {
	a.strings.reset()
	a.tables.reset()
	a.values.reset()
	a.nodes.reset()
	a.functions.reset()
	a.cells.reset()
	a.captures.reset()
}

// slab is the part of an arena for one type. The items from used on are zero.
type slab[T any] struct {
	items []T
	used  int
}

// one returns a zero item.
func (s *slab[T]) one() *T {
	if s.used == len(s.items) {
		return new(T)
	}
	s.used++
	return &s.items[s.used-1]
}

// several returns n zero items, at least one.
func (s *slab[T]) several(n int) []T {
	if n > len(s.items)-s.used {
		return make([]T, n)
	}
	s.used += n
	return s.items[s.used-n : s.used : s.used]
}

func (s *slab[T]) reset() {
	clear(s.items[:s.used])
	s.used = 0
}

// chunks is the memory for the characters of short strings, many with one allocation. No byte is given out twice, because a tablet keeps
// the arguments of a script's commands until its entry ends. The next run takes the rest of the chunk.
type chunks struct{ free []byte }

// A string of more than maxInChunk bytes has its own memory.
const chunkBytes, maxInChunk = 4 << 10, 256

// take returns an empty slice with room for n bytes.
func (c *chunks) take(n int) (b []byte) {
	if n > maxInChunk {
		return make([]byte, 0, n)
	}
	if n > len(c.free) {
		c.free = make([]byte, chunkBytes)
	}
	b, c.free = c.free[:0:n], c.free[n:]
	return b
}

// copy returns a copy of b.
func (c *chunks) copy(b []byte) []byte { return append(c.take(len(b)), b...) }

// stringOf returns bytes that do not change any more as a string.
func stringOf(b []byte) string { return unsafe.String(unsafe.SliceData(b), len(b)) }
