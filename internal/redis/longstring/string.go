package longstring

import (
	"slices"

	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/redis/collection"
	"github.com/quorddb/quord/internal/redis/record"
)

// String is the string of a key while a command uses it, with or without pieces.
type String struct {
	store  collection.Store
	key    []byte
	record record.Record
	owned  bool // record.Value is a copy, which may be changed

	elements collection.Elements // nil if record.Value is the string
	head     head
	// first and loaded hold the pieces that were looked up: most commands need only one. changed lists those that Save has to store.
	first   *piece
	loaded  map[int]*piece
	changed []int
}

type piece struct {
	number  int
	bytes   []byte
	stored  bool // before the command
	changed bool // bytes is a copy
}

// Copier is a store that limits how many long strings are copied at the same time.
type Copier interface {
	// WillCopy announces a copy of size bytes from the pieces of key, which has length bytes. It may panic to end the evaluation.
	WillCopy(key []byte, size, length int)
}

// Open returns the string of key, which is empty if the key does not exist. ok is false if the key holds another kind of value.
func Open(s collection.Store, key []byte) (_ String, found, ok bool) {
	r, found := s.Get(key)
	if found && r.Kind != record.String {
		return String{}, true, false
	}
	return Of(s, key, r), found, true
}

// Of returns the string in r, which is the record of key or the zero value.
func Of(s collection.Store, key []byte, r record.Record) String {
	r.Kind = record.String
	if r.Elements.Number == 0 {
		return String{store: s, key: key, record: r}
	}
	return String{store: s, key: key, record: r, elements: s.Elements(r.Elements), head: headOf(&r)}
}

// Len returns the length in bytes.
func (s *String) Len() int {
	if s.elements == nil {
		return len(s.record.Value)
	}
	return s.head.length
}

// HasPieces reports whether the string is stored in pieces.
func (s *String) HasPieces() bool { return s.elements != nil }

// Bytes returns the bytes [from, to), without those behind the end. The caller must not modify them.
func (s *String) Bytes(from, to int) []byte {
	from, to = min(from, s.Len()), min(to, s.Len())
	if s.elements == nil {
		return s.record.Value[from:to]
	}
	return s.Append(nil, from, to)
}

// Append appends the bytes [from, to), which must be within the string.
func (s *String) Append(dst []byte, from, to int) []byte {
	if s.elements == nil {
		return append(dst, s.record.Value[from:to]...)
	}
	if to-from > 2*PieceSize && len(s.changed) == 0 {
		return s.scan(dst, from, to)
	}
	dst = slices.Grow(dst, to-from)
	for from < to {
		at, b := from%PieceSize, s.piece(from/PieceSize).bytes
		n := min(to-from, PieceSize-at)
		b = b[min(at, len(b)):min(at+n, len(b))]
		dst = append(append(dst, b...), make([]byte, n-len(b))...)
		from += n
	}
	return dst
}

// scan is like Append, and faster for many pieces.
func (s *String) scan(dst []byte, from, to int) []byte {
	if to-from > MaxPlain && s.store.Format().Has(format.LongBitmaps) {
		s.store.Hold(to - from)
	}
	if c, limits := s.store.(Copier); limits {
		c.WillCopy(s.key, to-from, s.Len())
	}
	if zeros := min(s.head.length-s.head.bytes, to-from); zeros > 0 {
		s.store.CountRead(zeros) // they take time and memory, although they are not stored
	}
	return AppendPieces(dst, s.elements, from, to)
}

// piece returns the piece with a number. It is empty if it is not stored.
func (s *String) piece(n int) *piece {
	if s.first != nil && s.first.number == n {
		return s.first
	}
	if p := s.loaded[n]; p != nil {
		return p
	}
	p := &piece{number: n}
	p.bytes, p.stored = s.elements.Get(pieceKey(n))
	switch {
	case s.first == nil:
		s.first = p
	case s.loaded == nil:
		s.loaded = map[int]*piece{n: p}
	default:
		s.loaded[n] = p
	}
	return p
}

// Extend appends zeros if the string is shorter than length. The caller has to call Save afterwards.
func (s *String) Extend(length int) {
	length = max(length, s.Len())
	switch {
	case s.elements != nil:
		s.head.length = length
	case length > PieceSize && s.store.Format().Has(format.StringPieces):
		s.record.Elements = s.store.NewElements(s.key)
		s.elements = s.store.Elements(s.record.Elements)
		s.head = split(s.elements, s.record.Value)
		s.head.length = length
	case !s.owned || length > len(s.record.Value):
		value := make([]byte, length)
		copy(value, s.record.Value)
		s.record.Value, s.owned = value, true
	}
}

// Write replaces the bytes from an offset on, and extends the string if necessary. The caller has to call Save afterwards.
func (s *String) Write(offset int, b []byte) {
	s.Extend(offset + len(b))
	if s.elements == nil {
		copy(s.record.Value[offset:], b)
		return
	}
	for len(b) > 0 {
		at := offset % PieceSize
		n := min(len(b), PieceSize-at)
		copy(s.change(offset/PieceSize, at+n)[at:], b[:n])
		b, offset = b[n:], offset+n
	}
}

// change returns the bytes of a piece, at least size, for a change.
func (s *String) change(n, size int) []byte {
	p := s.piece(n)
	if len(p.bytes) == 0 {
		s.head.pieces++
		s.head.bytes += pieceOverhead
	}
	missing := max(size-len(p.bytes), 0)
	s.store.Hold(missing)
	if !p.changed {
		p.bytes, p.changed = append(make([]byte, 0, len(p.bytes)+missing), p.bytes...), true
		s.changed = append(s.changed, n)
	}
	p.bytes = append(p.bytes, make([]byte, missing)...)
	s.head.bytes += missing
	return p.bytes
}

// Save stores the string with the expiry that it had. The String must not be used afterwards.
func (s *String) Save() {
	if s.elements != nil {
		for _, n := range s.changed {
			s.savePiece(s.piece(n))
		}
		s.record.Value = s.head.encode()
	}
	s.record.Version = 0
	s.store.Stamp(record.KeyEdited, s.key, nil)
	s.store.Put(s.key, s.record)
}

// savePiece stores a changed piece, or deletes it if it has only zeros.
func (s *String) savePiece(p *piece) {
	if !isEmpty(p.bytes) || !s.store.Format().Has(format.LongBitmaps) {
		s.elements.Put(pieceKey(p.number), p.bytes)
		return
	}
	s.head.pieces--
	s.head.bytes -= len(p.bytes) + pieceOverhead
	if p.stored {
		s.elements.Delete(pieceKey(p.number))
	}
}
