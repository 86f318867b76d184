package collection

import (
	"bytes"
	"encoding/binary"
	"slices"

	"github.com/quorddb/quord/internal/redis/record"
)

// Map maps byte strings to byte strings. It is the structure of hashes and, with empty values, of sets.
//
// A small map keeps its entries in the order in which they were added. The value of a large map is its length (uvarint).
// Each entry is an element, in the order of the position of its key:
//
//	'm'  position (8 bytes, big endian)  key
type Map struct {
	head
	packed packed // the entries of a small map
	length int    // of a large map
	buffer []byte // for keys of elements
}

// OpenMap returns the map at key. ok is false if the key holds a value of another kind.
func OpenMap(s Store, key []byte, kind record.Kind) (m Map, ok bool) {
	h := &m.head
	if !h.open(s, key, kind) {
		return Map{}, false
	}
	if h.large == nil {
		m.packed = packed{b: h.record.Value}
		return m, true
	}
	n, _ := binary.Uvarint(h.record.Value)
	m.length = int(n)
	if h.paged != nil {
		m.buffer = h.paged.buffer[:0]
	}
	return m, true
}

// Len returns the number of entries.
func (m *Map) Len() int {
	if m.large == nil {
		return m.packed.len()
	}
	return m.length
}

// Get returns the value of a key. It is valid until the map changes.
func (m *Map) Get(key []byte) (value []byte, ok bool) {
	if m.large != nil {
		return m.large.Get(m.element(key))
	}
	_, from, to := m.find(key)
	if from == to {
		return nil, false
	}
	value, _ = m.packed.at(from)
	return value, true
}

// find returns the bounds of an entry of a small map, and the position of its value. If there is none, start and end are
// the end of the map.
func (m *Map) find(key []byte) (start, value, end int) {
	for i := m.packed.searchFrom(key); m.packed.more(i); {
		k, v := m.packed.at(i)
		_, next := m.packed.at(v)
		if bytes.Equal(k, key) {
			return i, v, next
		}
		i = next
	}
	end = max(len(m.packed.b), first)
	return end, end, end
}

// Put stores a value, and reports whether the key is new. key and value must not alias a result of the map.
func (m *Map) Put(key, value []byte) (added bool) {
	m.Stamp(key)
	return m.set(key, value)
}

// Stamp reports that a command has stored or removed an entry. Put, Add and Delete call it, but Fill and Clear do not.
func (m *Map) Stamp(key []byte) { m.store.Stamp(record.FieldReplaced, m.key, key) }

// set is like Put, without a stamp.
func (m *Map) set(key, value []byte) (added bool) {
	m.changed = true
	if m.large == nil {
		start, at, end := m.find(key)
		if start < end && len(m.packed.b)-(end-at)+blobSize(value) <= maxPacked {
			m.packed.replace(at, end, 0, value)
			return false
		}
		if start == end && m.packed.fits(key, value) {
			m.packed.appendEntry(key, value)
			return true
		}
		m.grow()
	}
	k := m.element(key)
	old, found := m.put(k, value)
	if found {
		m.bytes += int64(len(value) - old)
	} else {
		m.bytes += elementSize(k, value)
		m.length++
	}
	return !found
}

// put stores an element of a large map, and returns the length of its old value.
func (m *Map) put(k, value []byte) (old int, found bool) {
	if m.paged != nil {
		return m.paged.main.Put(k, value)
	}
	b, found := m.large.Get(k)
	m.large.Put(k, bytes.Clone(value)) // so that the callers' values can be on the stack
	return len(b), found
}

// remove deletes an element of a large map, and returns the length of its value.
func (m *Map) remove(k []byte) (old int, found bool) {
	if m.paged != nil {
		return m.paged.main.Delete(k)
	}
	b, found := m.large.Get(k)
	if found {
		m.large.Delete(k)
	}
	return len(b), found
}

// Add stores an entry whose key is new. It is faster than Put.
func (m *Map) Add(key, value []byte) {
	m.Stamp(key)
	m.add(key, value)
}

// add is like Add, without a stamp.
func (m *Map) add(key, value []byte) {
	if m.large == nil {
		m.set(key, value)
		return
	}
	k := m.element(key)
	m.large.Put(k, value)
	m.bytes += elementSize(k, value)
	m.length++
	m.changed = true
}

// grow makes a small map large.
func (m *Map) grow() {
	small := m.packed
	m.head.grow()
	m.packed = packed{}
	for i := first; small.more(i); {
		var key, value []byte
		key, i = small.at(i)
		value, i = small.at(i)
		m.add(key, value)
	}
}

// Delete deletes an entry, and reports whether there was one.
func (m *Map) Delete(key []byte) bool {
	m.Stamp(key)
	if m.large == nil {
		start, _, end := m.find(key)
		if start == end {
			return false
		}
		m.packed.replace(start, end, -1)
		m.changed = true
		return true
	}
	k := m.element(key)
	old, found := m.remove(k)
	if !found {
		return false
	}
	m.bytes -= elementSize(k, nil) + int64(old)
	m.length--
	m.changed = true
	return true
}

// Each calls fn for each entry until fn returns false. fn must not change the map.
func (m *Map) Each(fn func(key, value []byte) bool) {
	m.From(0, func(_ uint64, key, value []byte) bool { return fn(key, value) })
}

// From calls fn for each entry whose key has a position from position on, in ascending order, until fn returns false. The
// position of a key never changes. All entries of a small map have position 0, because one call of HSCAN or SSCAN returns
// all of them. fn must not change the map.
func (m *Map) From(position uint64, fn func(position uint64, key, value []byte) bool) {
	if m.large != nil {
		m.large.Scan(binary.BigEndian.AppendUint64([]byte{mapElement}, position), []byte{mapElement + 1}, func(k, v []byte) bool {
			return fn(binary.BigEndian.Uint64(k[1:]), k[1+8:], v)
		})
		return
	}
	for i := first; position == 0 && m.packed.more(i); {
		key, at := m.packed.at(i)
		value, next := m.packed.at(at)
		if !fn(0, key, value) {
			return
		}
		i = next
	}
}

// spread is the number of entries among which Random chooses after it has chosen a position, as in Redis.
const spread = 16

// Random returns an entry of a map that is not empty. random returns a random number on each call. Entries of a large map
// are chosen with similar, but not equal probabilities. The result is valid until the map changes.
func (m *Map) Random(random func() uint64) (key, value []byte) {
	if m.large == nil {
		n := int(random() % uint64(m.packed.len()))
		i := first
		for ; n > 0; n-- {
			_, i = m.packed.at(i)
			_, i = m.packed.at(i)
		}
		key, i = m.packed.at(i)
		value, _ = m.packed.at(i)
		return key, value
	}
	position, n := random(), int(random()%min(spread, uint64(m.length)))
	if m.paged != nil {
		return m.randomPaged(position, n)
	}
	return m.randomInFormat1(position, n)
}

// randomInFormat1 is like randomPaged for a map without pages.
func (m *Map) randomInFormat1(position uint64, n int) (key, value []byte) {
	take := func(_ uint64, k, v []byte) bool {
		if n == 0 {
			key, value = bytes.Clone(k), bytes.Clone(v)
		}
		n--
		return n >= 0
	}
	m.From(position, take)
	if n >= 0 { // the positions wrap around
		m.From(0, take)
	}
	return key, value
}

// Save stores the changes.
func (m *Map) Save() {
	if m.converts(m.length) {
		m.convert(2 * maxConverted) // a field of a hash may have another element for its expiry
	}
	if m.large == nil {
		m.save(m.packed.len(), m.packed.b)
		return
	}
	if m.paged != nil {
		m.savePaged(m.length)
		return
	}
	m.save(m.length, binary.AppendUvarint(nil, uint64(m.length)))
}

// mapElement begins the keys of the elements of a large map.
const mapElement = 'm'

// element returns the key of the element for a key of the map. It is valid until the next call.
func (m *Map) element(key []byte) []byte {
	m.buffer = appendMapElement(m.buffer[:0], key)
	return m.buffer
}

func appendMapElement(dst, key []byte) []byte {
	dst = slices.Grow(dst, 1+8+len(key))
	return append(binary.BigEndian.AppendUint64(append(dst, mapElement), record.HashOf(key)), key...)
}
