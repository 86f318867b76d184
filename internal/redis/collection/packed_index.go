package collection

import (
	"bytes"

	"github.com/quorddb/quord/internal/redis/record"
)

// keyIndex finds the entries of a small map during a command with many keys, which would otherwise read the map once for each. It holds
// their positions, with linear probing; 0 is a free place. It changes no result and no counted work.
type keyIndex [2 * maxEntries]uint16

// A map of at least minIndexed entries gets an index after plainSearches searches, which cost about as much as making it.
const minIndexed, plainSearches = 16, 4

// indexed notes a search in a map, and reports whether it has an index.
func (p *packed) indexed() bool {
	if p.index != nil || p.len() < minIndexed || p.kept {
		return p.index != nil
	}
	p.searches++
	if p.searches <= plainSearches {
		return false
	}
	p.index = new(keyIndex)
	for i := first; p.more(i); {
		key, value := p.at(i)
		*p.placeOf(key) = uint16(i)
		_, i = p.at(value)
	}
	return true
}

// placeOf returns the place of a key in the index, or the free one for it.
func (p *packed) placeOf(key []byte) *uint16 {
	for h := record.HashOf(key); ; h++ {
		place := &p.index[h%uint64(len(p.index))]
		if *place == 0 {
			return place
		}
		if k, _ := p.at(int(*place)); bytes.Equal(k, key) {
			return place
		}
	}
}

// searchFrom returns a position before which a map does not have a key.
func (p *packed) searchFrom(key []byte) int {
	if !p.indexed() {
		return first
	}
	if at := *p.placeOf(key); at != 0 {
		return int(at)
	}
	return len(p.b)
}

// appendEntry adds an entry with a new key at the end of a map.
func (p *packed) appendEntry(key, value []byte) {
	end := max(len(p.b), first)
	p.replace(end, end, 1, key, value)
	if p.index != nil {
		*p.placeOf(key) = uint16(end)
	}
}
