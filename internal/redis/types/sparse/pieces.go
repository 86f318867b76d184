package sparse

import (
	"encoding/binary"
	"slices"

	"github.com/quorddb/quord/internal/redis/collection"
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/record"
)

// PieceSize is the length of a piece in bytes, and part of the format. A new item writes a piece for each of its hashes, so pieces are
// short. Their keys and checksums add a twentieth.
const PieceSize, pieceKeySize = 512, 4

// maxUnchanged bounds the pieces that a command keeps in memory only because it has read them.
const maxUnchanged = 4096

// pieces holds the bytes of a sketch while a command uses them. Changes take effect with save.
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

func newPieces(v eval.View, e record.Elements, stored uint64) pieces {
	return pieces{view: v, elements: v.Elements(e), stored: stored, loaded: map[uint64]*piece{}}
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
		s.view.CountRead(PieceSize - len(p.bytes)) // so the memory of a command bounds the copies, also of zeros
		p.bytes, p.changed = append(make([]byte, 0, PieceSize), p.bytes...), true
		s.loaded[n], s.changed = p, append(s.changed, n)
	}
	p.bytes = p.bytes[:max(uint64(len(p.bytes)), size)]
	return p.bytes[:size]
}

// HasBit reports whether the bit at a position is set.
func (s *pieces) HasBit(bit uint64) bool {
	b, at := s.get(bit/8/PieceSize).bytes, bit/8%PieceSize
	return at < uint64(len(b)) && b[at]&(1<<(bit%8)) != 0
}

// SetBit sets a bit. Its piece stays unchanged if it has the bit.
func (s *pieces) SetBit(bit uint64) {
	n, at, mask := bit/8/PieceSize, bit/8%PieceSize, byte(1)<<(bit%8)
	if p := s.get(n); at >= uint64(len(p.bytes)) || p.bytes[at]&mask == 0 {
		s.change(n, p, at+1)[at] |= mask
	}
}

// Read fills b with the bytes from an offset on.
func (s *pieces) Read(b []byte, offset uint64) {
	for len(b) > 0 {
		stored, at := s.get(offset/PieceSize).bytes, int(offset%PieceSize)
		part := b[:min(len(b), PieceSize-at)]
		n := copy(part, stored[min(at, len(stored)):])
		clear(part[n:])
		b, offset = b[len(part):], offset+uint64(len(part))
	}
}

// Stored yields the saved pieces with their offsets. Their bytes are valid until the next step.
func (s *pieces) Stored(yield func(offset uint64, piece []byte) bool) {
	s.elements.Scan(nil, nil, func(key, piece []byte) bool { return yield(uint64(binary.BigEndian.Uint32(key))*PieceSize, piece) })
}

// Write replaces the bytes from an offset on. It stores no new piece for zeros.
func (s *pieces) Write(offset uint64, b []byte) {
	for len(b) > 0 {
		n, at := offset/PieceSize, offset%PieceSize
		part := b[:min(uint64(len(b)), PieceSize-at)]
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
	s.elements.Scan(pieceKey(offset/PieceSize), pieceKey((end+PieceSize-1)/PieceSize), func(key, piece []byte) bool {
		start := uint64(binary.BigEndian.Uint32(key)) * PieceSize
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
