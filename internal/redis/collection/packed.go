package collection

import (
	"encoding/binary"
)

// packed is the value of a small collection: the number of entries (1 byte), then the byte strings of the entries, each
// after its length (uvarint). The entries of a map have two byte strings, key and value. An empty slice has no entries.
//
// The bytes come from the store. The first change copies them.
type packed struct {
	b   []byte
	own bool // b is a copy that may be changed
	// A map may get an index, unless it is kept beside many others. searches counts since its entries have last moved.
	kept     bool
	searches uint8
	index    *keyIndex
}

func (p *packed) len() int {
	if len(p.b) == 0 {
		return 0
	}
	return int(p.b[0])
}

// first is the position of the first byte string.
const first = 1

// at returns the byte string at a position, and the position after it.
func (p *packed) at(i int) (s []byte, next int) {
	n := uint64(p.b[i])
	i++
	if n >= 0x80 { // most are short
		var size int
		n, size = binary.Uvarint(p.b[i-1:])
		i += size - 1
	}
	end := i + int(n)
	return p.b[i:end:end], end
}

// more reports whether there is a byte string at a position.
func (p *packed) more(i int) bool { return i < len(p.b) }

// replace replaces the bytes from from to to by encoded byte strings, and adds n to the number of entries. It returns the
// position after them.
func (p *packed) replace(from, to, n int, strings ...[]byte) (next int) {
	size := 0
	for _, s := range strings {
		size += blobSize(s)
	}
	if len(p.b) == 0 {
		p.b, p.own, to = []byte{0}, true, first
		from = first
	}
	grown := size - (to - from)
	if grown != 0 && from < len(p.b) {
		p.index, p.searches = nil, 0
	}
	if !p.own || cap(p.b) < len(p.b)+grown {
		room := len(p.b)/8 + 16
		if p.own { // the command makes several changes
			room = min(2*len(p.b)+16, maxPacked/2)
		}
		b := make([]byte, len(p.b), len(p.b)+max(grown, 0)+room)
		copy(b, p.b)
		p.b, p.own = b, true
	}
	tail := p.b[to:]
	p.b = p.b[:len(p.b)+grown]
	copy(p.b[from+size:], tail)
	for _, s := range strings {
		from += binary.PutUvarint(p.b[from:], uint64(len(s)))
		from += copy(p.b[from:], s)
	}
	p.b[0] += byte(n)
	return from
}

// fits reports whether a small collection can have another entry with these byte strings.
func (p *packed) fits(strings ...[]byte) bool {
	size := len(p.b)
	for _, s := range strings {
		size += blobSize(s)
	}
	return size <= maxPacked && p.len() < maxEntries
}

// blobSize returns the size of an encoded byte string.
func blobSize(s []byte) int {
	size := 1 + len(s)
	for n := len(s); n >= 0x80; n >>= 7 {
		size++
	}
	return size
}
