package bf

import (
	"encoding/binary"
	"slices"

	"github.com/quorddb/quord/internal/redis/collection"
	"github.com/quorddb/quord/internal/redis/eval"
)

// pieceSize is the length of a piece in bytes, and part of the format. A new item writes a piece for each of its hashes, so pieces are
// short. Their keys and checksums add a twentieth.
const pieceSize, pieceKeySize = 512, 4

// maxUnchanged bounds the pieces that a command keeps in memory only because it has read them.
const maxUnchanged = 4096

// pieces holds the bytes of a filter while a command uses them. Changes take effect with save.
type pieces struct {
	view     eval.View
	elements collection.Elements
	stored   uint64 // number of elements
	fetched  int    // number of reads of an element
	// loaded holds pieces by number, and changed lists those that save has to store.
	loaded  map[uint64]*piece
	changed []uint64
}

type piece struct {
	bytes   []byte // empty if the piece is not stored
	changed bool   // bytes is a copy
}

func pieceKey(n uint64) []byte { return binary.BigEndian.AppendUint32(nil, uint32(n)) }

// get returns the piece with a number.
func (s *pieces) get(n uint64) *piece {
	if p := s.loaded[n]; p != nil {
		return p
	}
	s.fetched++
	p := new(piece)
	p.bytes, _ = s.elements.Get(pieceKey(n)) // a piece of zeros is not stored
	if len(s.loaded)-len(s.changed) < maxUnchanged {
		s.loaded[n] = p
	}
	return p
}

// change returns the first size bytes of the piece p with the number n, for a change.
func (s *pieces) change(n uint64, p *piece, size uint64) []byte {
	if !p.changed {
		if len(p.bytes) == 0 {
			s.stored++
		}
		s.view.CountRead(pieceSize - len(p.bytes)) // so the memory of a command bounds the copies, also of zeros
		p.bytes, p.changed = append(make([]byte, 0, pieceSize), p.bytes...), true
		s.loaded[n], s.changed = p, append(s.changed, n)
	}
	p.bytes = p.bytes[:max(uint64(len(p.bytes)), size)]
	return p.bytes[:size]
}

// has reports whether the bit at a position in the filter is set.
func (s *pieces) has(bit uint64) bool {
	b, at := s.get(bit/8/pieceSize).bytes, bit/8%pieceSize
	return at < uint64(len(b)) && b[at]&(1<<(bit%8)) != 0
}

// set sets a bit. Its piece stays unchanged if it has the bit.
func (s *pieces) set(bit uint64) {
	n, at, mask := bit/8/pieceSize, bit/8%pieceSize, byte(1)<<(bit%8)
	if p := s.get(n); at >= uint64(len(p.bytes)) || p.bytes[at]&mask == 0 {
		s.change(n, p, at+1)[at] |= mask
	}
}

// write replaces the bytes from an offset on. It stores no new piece for zeros.
func (s *pieces) write(offset uint64, b []byte) {
	for len(b) > 0 {
		n, at := offset/pieceSize, offset%pieceSize
		part := b[:min(uint64(len(b)), pieceSize-at)]
		if p := s.get(n); len(p.bytes) > 0 || slices.Max(part) > 0 {
			copy(s.change(n, p, at+uint64(len(part)))[at:], part)
		}
		b, offset = b[len(part):], offset+uint64(len(part))
	}
}

// append appends size of the saved bytes from an offset on.
func (s *pieces) append(dst []byte, offset, size uint64) []byte {
	s.view.Spend(int(size)) // zeros take time, although they are not read
	dst = append(dst, make([]byte, size)...)
	into, end := dst[uint64(len(dst))-size:], offset+size
	s.elements.Scan(pieceKey(offset/pieceSize), pieceKey((end+pieceSize-1)/pieceSize), func(key, piece []byte) bool {
		start := uint64(binary.BigEndian.Uint32(key)) * pieceSize
		if from := max(start, offset); from-start < uint64(len(piece)) {
			copy(into[from-offset:], piece[from-start:])
		}
		return true
	})
	return dst
}

func (s *pieces) save() {
	s.elements.Grow(len(s.changed))
	for _, n := range s.changed {
		s.elements.Put(pieceKey(n), s.loaded[n].bytes)
	}
}
