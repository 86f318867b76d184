package longstring

import (
	"encoding/binary"
	"slices"

	"github.com/quorddb/quord/internal/base/codec"
	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/redis/collection"
	"github.com/quorddb/quord/internal/redis/record"
)

// These sizes in bytes are part of the format.
const (
	// PieceSize is the length of a piece.
	PieceSize = 2 << 10
	// Long is the length from which a string that is written as a whole gets pieces.
	Long = 64 << 10
	// pieceOverhead is about the size of a stored piece without its bytes: its key and its checksum.
	pieceOverhead = 13
)

// head is the value of the record of a string with pieces.
type head struct {
	bytes  int // stored size of all pieces
	pieces int // number of stored pieces
	length int // of the string
}

func headOf(r *record.Record) head {
	in := codec.NewReader(r.Value)
	return head{int(in.Uvarint()), int(in.Uvarint()), int(in.Uvarint())}
}

func (h head) encode() []byte {
	b := make([]byte, 0, 3*binary.MaxVarintLen32)
	for _, n := range [...]int{h.bytes, h.pieces, h.length} {
		b = binary.AppendUvarint(b, uint64(n))
	}
	return b
}

// HasPieces reports whether a record is a string with pieces. Its Value is then not the string.
func HasPieces(r *record.Record) bool { return r.Kind == record.String && r.Elements.Number != 0 }

// Len returns the length of the string in a record.
func Len(r *record.Record) int {
	if HasPieces(r) {
		return headOf(r).length
	}
	return len(r.Value)
}

func pieceKey(n int) []byte { return binary.BigEndian.AppendUint32(nil, uint32(n)) }

// piecesIn returns the number of pieces that cover a length.
func piecesIn(length int) int { return (length + PieceSize - 1) / PieceSize }

// replyRoom is left behind the bytes of a string, so that the rest of a reply or a payload causes no further copy.
const replyRoom = 64

// AppendPieces appends the bytes [from, to) of the string that consists of these pieces.
func AppendPieces(dst []byte, pieces collection.Elements, from, to int) []byte {
	start := len(dst)
	dst = slices.Grow(dst, to-from+replyRoom)
	zerosUpTo := func(at int) { dst = append(dst, make([]byte, max(0, at-from-(len(dst)-start)))...) }
	pieces.Scan(pieceKey(from/PieceSize), pieceKey(piecesIn(to)), func(key, piece []byte) bool {
		at := int(binary.BigEndian.Uint32(key)) * PieceSize
		zerosUpTo(at)
		dst = append(dst, piece[min(max(from-at, 0), len(piece)):min(to-at, len(piece))]...)
		return true
	})
	zerosUpTo(to)
	return dst
}

// fewPieces is the number of pieces up to which they are deleted one by one. A deleted range slows down later reads of the store.
const fewPieces = 64

// Put is like the Put of the store, but stores a long string in pieces.
func Put(s collection.Store, key []byte, r record.Record) {
	if len(r.Value) < Long || r.Kind != record.String || !s.Format().Has(format.StringPieces) {
		s.Put(key, r)
		return
	}
	before := 0
	if old, found := s.Get(key); found && HasPieces(&old) {
		r.Elements, before = old.Elements, piecesIn(Len(&old))
	} else {
		r.Elements = s.NewElements(key)
	}
	pieces := s.Elements(r.Elements)
	h := split(pieces, r.Value)
	if before > h.pieces+fewPieces {
		pieces.DeleteRange(pieceKey(h.pieces), nil)
	} else {
		for n := h.pieces; n < before; n++ {
			pieces.Delete(pieceKey(n))
		}
	}
	r.Value = h.encode()
	s.Put(key, r)
}

// split stores all pieces of a value.
func split(pieces collection.Elements, value []byte) head {
	n := piecesIn(len(value))
	pieces.Grow(n)
	for i := range n {
		pieces.Put(pieceKey(i), value[i*PieceSize:min((i+1)*PieceSize, len(value))])
	}
	return head{bytes: len(value) + n*pieceOverhead, pieces: n, length: len(value)}
}
