package collection

import (
	"bytes"
	"cmp"
	"slices"

	"github.com/quorddb/quord/internal/redis/record"
)

// elementReader reads the elements of a map in the order of their keys, many at once. Those of a small map are as in a large one.
type elementReader struct {
	m      *Map
	index  int       // of the map among several
	ahead  int       // how many elements are read at once
	list   []element // the elements that were read last
	at     int       // the current one of them
	done   bool      // no element follows the list
	rest   []uint16  // positions of the entries of a small map that follow the list; nil before the first read
	buffer []byte    // holds the keys and values of the list
}

type element struct{ key, value []byte }

const (
	// maxAhead is the largest number of elements that an elementReader reads at once, and allAhead that for all readers of a command.
	maxAhead, allAhead = 512, 1 << 17
	minAhead           = 4
	// aheadBytes is the size of an element up to which that many are read.
	aheadBytes = 128
)

// aheadOf returns how many elements each of several readers reads at once.
func aheadOf(readers int) int { return max(minAhead, min(maxAhead, allAhead/max(readers, 1))) }

// read reads elements from a key on. A small map is read only from its beginning on.
func (r *elementReader) read(from []byte) {
	r.list, r.buffer, r.at, r.done = r.list[:0], r.buffer[:0], 0, true
	if r.m.large == nil {
		r.readSmall()
		return
	}
	if r.m.paged != nil && r.ahead == maxAhead { // very many readers would keep too many pages in memory
		r.readInPlace(from)
		return
	}
	r.m.large.Scan(from, []byte{mapElement + 1}, func(key, value []byte) bool {
		r.add(append(r.buffer, key...), value)
		r.done = !r.full(len(r.buffer))
		return r.done
	})
}

// readInPlace implements read without copies: a page stays as it is while its map does not change.
func (r *elementReader) readInPlace(from []byte) {
	r.list = slices.Grow(r.list, min(r.ahead, r.m.length))
	size := 0
	r.m.paged.main.Scan(from, []byte{mapElement + 1}, func(key, value []byte) bool {
		r.list, size = append(r.list, element{key, value}), size+len(key)+len(value)
		r.done = !r.full(size)
		return r.done
	})
}

// full reports whether the list has enough elements. size is that of their keys and values.
func (r *elementReader) full(size int) bool {
	return len(r.list) >= r.ahead || size >= r.ahead*aheadBytes
}

// readSmall implements read for a small map. It counts the entries as if they were elements.
func (r *elementReader) readSmall() {
	small := &r.m.packed
	if r.rest == nil {
		r.rest = small.byElement()
	}
	for len(r.rest) > 0 && !r.full(len(r.buffer)) {
		key, at := small.at(int(r.rest[0]))
		value, _ := small.at(at)
		r.add(appendMapElement(r.buffer, key), value)
		r.m.store.CountRead(len(value))
		r.rest = r.rest[1:]
	}
	r.done = len(r.rest) == 0
}

// byElement returns the positions of the entries of a small map, in the order that their elements would have in a large one.
func (p *packed) byElement() []uint16 {
	type entry struct {
		hash uint64
		key  []byte
		at   uint16 // less than maxPacked
	}
	entries := make([]entry, 0, maxEntries)
	for i := first; p.more(i); {
		key, value := p.at(i)
		entries = append(entries, entry{record.HashOf(key), key, uint16(i)})
		_, i = p.at(value)
	}
	slices.SortFunc(entries, func(a, b entry) int { return cmp.Or(cmp.Compare(a.hash, b.hash), bytes.Compare(a.key, b.key)) })
	positions := make([]uint16, len(entries))
	for i := range entries {
		positions[i] = entries[i].at
	}
	return positions
}

// add adds an element to the list. Its key is at the end of buffer.
func (r *elementReader) add(buffer, value []byte) {
	start, middle := len(r.buffer), len(buffer)
	r.buffer = append(buffer, value...)
	r.list = append(r.list, element{r.buffer[start:middle:middle], r.buffer[middle:len(r.buffer):len(r.buffer)]})
}

// key returns the key of the current element, or nil at the end.
func (r *elementReader) key() []byte {
	if r.at == len(r.list) {
		return nil
	}
	return r.list[r.at].key
}

// next moves to the next element.
func (r *elementReader) next() {
	r.at++
	if r.at == len(r.list) && !r.done {
		r.read(append(bytes.Clone(r.list[r.at-1].key), 0))
	}
}
