package txn

import (
	"encoding/binary"
	"errors"
	"slices"

	"github.com/quorddb/quord/internal/base/codec"
	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/redis/record"
)

// ErrDamaged is returned for a message that cannot be decoded.
var ErrDamaged = errors.New("txn: damaged message")

// ID identifies one attempt to commit a batch. Term is the term in which its coordinator leads tablet 0. A tablet prepares only batches
// with a higher Serial than all that it has finished.
type ID struct{ Term, Serial uint64 }

// Append appends the encoded id.
func (id ID) Append(dst []byte) []byte { return appendNumbers(dst, id.Term, id.Serial) }

// DecodeID decodes the output of Append.
func DecodeID(r *codec.Reader) ID { return ID{r.Uvarint(), r.Uvarint()} }

// Key is a key in a database of clients.
type Key struct {
	Database uint8
	Name     string
	// New is set for the new place of a key that has two (slot.Layout.HasTwoPlaces). It is encoded as 16 more in the database.
	New bool
	// Stranded is 0, or 1 plus a slot that strands the key (slot.Layout.Strands). It is encoded as 16 times 1 plus itself more in the database.
	Stranded uint16
}

// Slot returns the slot of the key, or of its place.
func (k Key) Slot(l *slot.Layout) uint16 {
	if k.Stranded != 0 {
		return k.Stranded - 1
	}
	if k.New {
		return l.NewSlot(k.Database, []byte(k.Name))
	}
	return l.Slot(k.Database, []byte(k.Name))
}

func (k Key) append(dst []byte) []byte {
	place := bit(k.New)
	if k.Stranded != 0 {
		place = 1 + uint64(k.Stranded)
	}
	return append(appendNumbers(dst, place*record.Databases+uint64(k.Database), uint64(len(k.Name))), k.Name...)
}

func decodeKey(r *codec.Reader) Key {
	where := below(r, (2+slot.Count)*record.Databases)
	place := uint16(where / record.Databases)
	return Key{Database: uint8(where % record.Databases), Name: string(r.Blob()), New: place == 1, Stranded: max(place, 1) - 1}
}

// Element is an element of a large collection.
type Element struct{ Key, Value []byte }

func appendElements(dst []byte, list []Element) []byte {
	dst = appendNumbers(dst, uint64(len(list)))
	for _, e := range list {
		dst = codec.AppendBlob(codec.AppendBlob(dst, e.Key), e.Value)
	}
	return dst
}

func decodeElements(r *codec.Reader) []Element {
	return decodeList(r, func() Element { return Element{r.Blob(), r.Blob()} })
}

// Range is the range [Lower, Upper) of the keys of elements. An empty Upper means no bound.
type Range struct{ Lower, Upper string }

// Point returns the range of one key.
func Point(key string) Range { return Range{key, key + "\x00"} }

// IsPoint reports whether the range has room for one key only.
func (r Range) IsPoint() bool {
	n := len(r.Lower)
	return len(r.Upper) == n+1 && r.Upper[n] == 0 && r.Upper[:n] == r.Lower
}

// Before reports whether a key is below the upper bound.
func (r Range) Before(key string) bool { return r.Upper == "" || key < r.Upper }

func (r Range) append(dst []byte) []byte {
	dst = append(appendNumbers(dst, uint64(len(r.Lower))), r.Lower...)
	return append(appendNumbers(dst, uint64(len(r.Upper))), r.Upper...)
}

func decodeRange(r *codec.Reader) Range { return Range{string(r.Blob()), string(r.Blob())} }

// appendRecord appends a record, which may be nil.
func appendRecord(dst []byte, r *record.Record) []byte {
	if r == nil {
		return append(dst, 0)
	}
	return r.Append(appendNumbers(dst, uint64(r.Size())), nil)
}

func decodeRecord(r *codec.Reader) *record.Record {
	b := r.Blob()
	if len(b) == 0 {
		return nil
	}
	rec, err := record.Decode(nil, b)
	if err != nil {
		r.Fail()
		return nil
	}
	return &rec
}

func appendNumbers(dst []byte, numbers ...uint64) []byte {
	for _, n := range numbers {
		dst = binary.AppendUvarint(dst, n)
	}
	return dst
}

func bit(b bool) uint64 {
	if b {
		return 1
	}
	return 0
}

func decodeBool(r *codec.Reader) bool { return below(r, 2) == 1 }

func decodeEnd(r *codec.Reader) uint16 { return uint16(below(r, slot.Count+1)) }

// below decodes a number that is less than limit.
func below(r *codec.Reader, limit uint64) uint64 {
	n := r.Uvarint()
	if n >= limit {
		r.Fail()
		return 0
	}
	return n
}

func decodeList[T any](r *codec.Reader, next func() T) (list []T) {
	n := r.Count(1)
	for list = slices.Grow(list, min(n, MaxKeys)); n > 0 && !r.Failed(); n-- {
		list = append(list, next())
	}
	return list
}

// end returns ErrDamaged unless r has decoded all of its bytes.
func end(r *codec.Reader) error {
	if !r.Done() {
		return ErrDamaged
	}
	return nil
}
