package longstring

import (
	"bytes"
	"encoding/binary"
	"iter"
	"slices"

	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/redis/collection"
	"github.com/quorddb/quord/internal/redis/record"
)

// These lengths in bytes are part of the format.
const (
	// Usual is the default of --max-value. Longer strings are searched, counted and backed up piece by piece.
	Usual = 32 << 20
	// MaxPlain is a little more than the highest --max-value. A longer string is a bitmap of format.LongBitmaps.
	MaxPlain = 49 << 20
)

var emptyPiece [PieceSize]byte

func isEmpty(piece []byte) bool { return bytes.Equal(piece, emptyPiece[:len(piece)]) }

// Stored yields the stored bytes within [from, to) with their offsets, in ascending order. All other bytes are zeros. The string must have
// pieces, and no changes. The bytes are valid until the next ones.
func (s *String) Stored(from, to int) iter.Seq2[int, []byte] {
	return func(yield func(int, []byte) bool) {
		if from >= to {
			return
		}
		s.elements.Scan(pieceKey(from/PieceSize), pieceKey(piecesIn(to)), func(key, piece []byte) bool {
			at := int(binary.BigEndian.Uint32(key)) * PieceSize
			first, end := max(from-at, 0), min(to-at, len(piece))
			return first >= end || yield(at+first, piece[first:end])
		})
	}
}

// Pieces yields the numbers and the bytes of the stored pieces, like Stored. A string without pieces is cut into some.
func (s *String) Pieces(yield func(number int, piece []byte) bool) {
	if !s.HasPieces() {
		for n, value := 0, s.record.Value; n < piecesIn(len(value)) && yield(n, value[n*PieceSize:min((n+1)*PieceSize, len(value))]); {
			n++
		}
		return
	}
	for offset, piece := range s.Stored(0, s.Len()) {
		if !yield(offset/PieceSize, piece) {
			return
		}
	}
}

// StoredLen returns the number of bytes that Pieces yields.
func (s *String) StoredLen() int {
	if !s.HasPieces() {
		return s.Len()
	}
	return s.head.bytes - s.head.pieces*pieceOverhead
}

// Sparse is a new string. It has zeros, apart from the pieces that are added.
type Sparse struct {
	head    head
	numbers []int
	pieces  [][]byte
}

// NewSparse returns a string of zeros.
func NewSparse(length int) *Sparse { return &Sparse{head: head{length: length}} }

// Add adds the first bytes of a piece, unless all are zeros. It keeps them.
func (s *Sparse) Add(number int, piece []byte) {
	if !isEmpty(piece) {
		s.numbers, s.pieces = append(s.numbers, number), append(s.pieces, piece)
		s.head.pieces++
		s.head.bytes += len(piece) + pieceOverhead
	}
}

// Weight returns the Weight that the string has at a key.
func (s *Sparse) Weight(key []byte) int { return s.head.weight(key) }

// Put stores the string at a key, without an expiry.
func (s *Sparse) Put(store collection.Store, key []byte) {
	if s.head.length < Long {
		value := make([]byte, s.head.length)
		for i, piece := range s.pieces {
			copy(value[s.numbers[i]*PieceSize:], piece)
		}
		store.Put(key, record.Record{Kind: record.String, Value: value})
		return
	}
	r := record.Record{Kind: record.String, Elements: store.NewElements(key), Value: s.head.encode()}
	elements := store.Elements(r.Elements)
	elements.Grow(s.head.pieces)
	for i, piece := range s.pieces {
		elements.Put(pieceKey(s.numbers[i]), piece)
	}
	store.Put(key, r)
}

func sparseOf(value []byte) *Sparse {
	s, n := NewSparse(len(value)), 0
	for piece := range slices.Chunk(value, PieceSize) {
		s.Add(n, piece)
		n++
	}
	return s
}

// PutSparse is like Put for a string without an expiry. From format.LongBitmaps on, it leaves out the pieces that have only zeros.
func PutSparse(s collection.Store, key, value []byte) {
	if len(value) >= Long && s.Format().Has(format.LongBitmaps) {
		if sparse := sparseOf(value); sparse.head.pieces < piecesIn(len(value)) {
			sparse.Put(s, key)
			return
		}
	}
	Put(s, key, record.Record{Kind: record.String, Value: value})
}

// commandOverhead, together with pieceOverhead, is more than a SETRANGE takes in the history besides its key and its bytes.
const commandOverhead = 19

func (h head) weight(key []byte) int { return h.bytes + h.pieces*(len(key)+commandOverhead) }

// Weight bounds the size of the commands that write all stored pieces of a record to a key.
func Weight(key []byte, r *record.Record) int { return headOf(r).weight(key) }

// WeightOf returns the Weight that a value has after PutSparse.
func WeightOf(key, value []byte) int { return sparseOf(value).Weight(key) }

// IsSparse reports whether a record is a long string whose stored pieces weigh less than its length.
func IsSparse(key []byte, r *record.Record) bool {
	return HasPieces(r) && Len(r) >= Long && Weight(key, r) < Len(r)
}
