package collection

import (
	"slices"

	"github.com/quorddb/quord/internal/redis/pages"
)

// manyKeys is the number of keys from which a command gains by handling them together.
const manyKeys = 8

// GetMany calls fn with the result of Get for each key until fn returns false. It is faster in a large map. fn must not change the map.
func (m *Map) GetMany(keys [][]byte, fn func(value []byte, ok bool) bool) {
	if m.paged != nil && m.buffer == nil { // the members of a sorted set
		m.buffer = m.paged.buffer[:0]
	}
	if m.paged == nil || len(keys) < manyKeys {
		for _, key := range keys {
			if !fn(m.Get(key)) {
				return
			}
		}
		return
	}
	var elements [pages.Together][]byte
	var room [pages.Together * 48]byte
	for some := range slices.Chunk(keys, pages.Together) {
		free := room[:0]
		for i, key := range some {
			elements[i] = appendMapElement(free, key)
			free = elements[i][len(elements[i]):]
		}
		if !m.paged.main.GetMany(elements[:len(some)], fn) {
			return
		}
	}
}

// GetMany is like that of a Map, for the values of fields.
func (h *Hash) GetMany(fields [][]byte, fn func(value []byte, ok bool) bool) {
	h.entries.GetMany(fields, func(b []byte, found bool) bool {
		value, expiry := decodeField(b)
		return fn(value, found && h.live(expiry))
	})
}
