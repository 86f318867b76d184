package collection

import (
	"bytes"
	"cmp"
	"container/heap"
)

// Value is the value of a key in one of several maps.
type Value struct {
	Map   int // index of the map
	Value []byte
}

// Union calls fn for each key that any of the maps has, once, until fn returns false. values holds its value in each map that has it,
// in the order of the maps. Both are valid during the call. The maps must not change meanwhile.
func Union(maps []Map, fn func(key []byte, values []Value) bool) {
	var some []int // the maps that are not empty; a command may name many keys that do not exist
	total := 0
	for i := range maps {
		if n := maps[i].Len(); n > 0 {
			some = append(some, i)
			total += n
		}
	}
	if total > maxEntries {
		var m merge
		m.each(maps, some, fn)
		return
	}
	var values []Value
	more := true
	for _, i := range some {
		if !more {
			return
		}
		maps[i].Each(func(key, value []byte) bool {
			values = values[:0]
			for _, j := range some {
				other, found := value, true
				if j != i {
					other, found = maps[j].Get(key)
				}
				if found && j < i {
					return true // it was a key of an earlier map
				}
				if found {
					values = append(values, Value{j, other})
				}
			}
			more = fn(key, values)
			return more
		})
	}
}

// merge implements Union for more than a few entries. It reads the maps side by side, in the order of their elements. It is the heap of
// the readers that are not at their end: the first one has the least key, and of several with this key the first map.
type merge struct {
	readers  []*elementReader
	compared int // number of comparisons, for tests
}

// each calls fn for each key of some of the maps, until fn returns false.
func (m *merge) each(maps []Map, some []int, fn func(key []byte, values []Value) bool) {
	for _, i := range some {
		r := &elementReader{m: &maps[i], index: i, ahead: aheadOf(len(some))}
		r.read([]byte{mapElement})
		m.add(r)
	}
	var least []*elementReader
	var values []Value
	for len(m.readers) > 0 {
		key := m.readers[0].key()
		least, values = least[:0], values[:0]
		for len(m.readers) > 0 && m.compare(m.readers[0].key(), key) == 0 {
			r := heap.Pop(m).(*elementReader)
			least, values = append(least, r), append(values, Value{r.index, r.list[r.at].value})
		}
		if !fn(key[1+8:], values) {
			return
		}
		for _, r := range least {
			r.next()
			m.add(r)
		}
	}
}

// add adds a reader unless it is at its end.
func (m *merge) add(r *elementReader) {
	if r.key() != nil {
		heap.Push(m, r)
	}
}

func (m *merge) compare(a, b []byte) int {
	m.compared++
	return bytes.Compare(a, b)
}

// Len implements heap.Interface.
func (m *merge) Len() int { return len(m.readers) }

// Less implements heap.Interface.
func (m *merge) Less(i, j int) bool {
	a, b := m.readers[i], m.readers[j]
	return cmp.Or(m.compare(a.key(), b.key()), cmp.Compare(a.index, b.index)) < 0
}

// Swap implements heap.Interface.
func (m *merge) Swap(i, j int) { m.readers[i], m.readers[j] = m.readers[j], m.readers[i] }

// Push implements heap.Interface.
func (m *merge) Push(r any) { m.readers = append(m.readers, r.(*elementReader)) }

// Pop implements heap.Interface.
func (m *merge) Pop() any {
	last := len(m.readers) - 1
	r := m.readers[last]
	m.readers = m.readers[:last]
	return r
}
