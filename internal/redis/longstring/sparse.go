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

// PutSparse is like Put for a string without an expiry. From format.LongBitmaps on, it leaves out the pieces that have only zeros.
func PutSparse(s collection.Store, key, value []byte) {
	h := sparseHead(value)
	if len(value) < Long || h.pieces == piecesIn(len(value)) || !s.Format().Has(format.LongBitmaps) {
		Put(s, key, record.Record{Kind: record.String, Value: value})
		return
	}
	r := record.Record{Kind: record.String, Elements: s.NewElements(key), Value: h.encode()}
	pieces, n := s.Elements(r.Elements), 0
	pieces.Grow(h.pieces)
	for piece := range slices.Chunk(value, PieceSize) {
		if !isEmpty(piece) {
			pieces.Put(pieceKey(n), piece)
		}
		n++
	}
	s.Put(key, r)
}

func sparseHead(value []byte) head {
	h := head{length: len(value)}
	for piece := range slices.Chunk(value, PieceSize) {
		if !isEmpty(piece) {
			h.pieces++
			h.bytes += len(piece) + pieceOverhead
		}
	}
	return h
}

// commandOverhead, together with pieceOverhead, is more than a SETRANGE takes in the history besides its key and its bytes.
const commandOverhead = 19

func (h head) weight(key []byte) int { return h.bytes + h.pieces*(len(key)+commandOverhead) }

// Weight bounds the size of the commands that write all stored pieces of a record to a key.
func Weight(key []byte, r *record.Record) int { return headOf(r).weight(key) }

// WeightOf returns the Weight that a value has after PutSparse.
func WeightOf(key, value []byte) int { return sparseHead(value).weight(key) }

// IsSparse reports whether a record is a long string whose stored pieces weigh less than its length.
func IsSparse(key []byte, r *record.Record) bool {
	return HasPieces(r) && Len(r) >= Long && Weight(key, r) < Len(r)
}
