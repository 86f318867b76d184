package record

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"math"
	"math/bits"

	"github.com/quorddb/quord/internal/base/codec"
	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/storage/kv"
)

// Kind is the type of the value that a key holds.
type Kind uint8

// The kinds of values. The numbers are stored on disk: never change them, only add new ones.
const (
	String Kind = iota + 1
	List
	Set
	SortedSet
	Hash
	Stream
	JSON
	Bloom
	Cuckoo
	CountMin
	TopK

	// LastKind is the highest number that a format has.
	LastKind = TopK
)

// String returns the reply of the command TYPE for k.
func (k Kind) String() string {
	switch k {
	case String:
		return "string"
	case List:
		return "list"
	case Set:
		return "set"
	case SortedSet:
		return "zset"
	case Hash:
		return "hash"
	case Stream:
		return "stream"
	case JSON:
		return "ReJSON-RL"
	case Bloom:
		return "MBbloom--"
	case Cuckoo:
		return "MBbloomCF"
	case CountMin:
		return "CMSk-TYPE"
	case TopK:
		return "TopK-TYPE"
	}
	return "unknown"
}

// Record is the record of a key.
type Record struct {
	Kind Kind
	// Moves and Written are the record's Moment. Written is 0 if that is at Version.
	Moves   uint32
	Written uint64
	// ExpireAt is the expiry in tablet time, in milliseconds since 1970; 0 means never.
	ExpireAt int64
	// PartsExpireAt is a lower bound for the earliest expiry of a field of a hash, or 0 if no field expires.
	PartsExpireAt int64
	// Indexed is the time of the key's entry in the expiry index, if that is before DueAt; otherwise 0. It belongs to the place in which the
	// record is stored, so only AppendStored encodes it, and Size does not count it.
	Indexed int64
	// Version is the log position of the write.
	Version uint64
	// Watched is the version that WATCH sees, if the later writes have changed only the consumer groups of a stream; otherwise 0.
	Watched uint64
	// Change is the ChangeID if that does not follow from the Moment; otherwise 0.
	Change uint64
	// Unfinished is the number of parts that a restore has stored, while others are to follow; otherwise 0. Commands do not see such
	// a record: it counts as expired. It is deleted at ExpireAt.
	Unfinished uint64
	// Elements refers to the elements of a large collection.
	Elements Elements
	// Value is the value of a string, or the data that a collection or a string with elements (package longstring) stores in its head.
	Value []byte
}

// Elements refers to elements that are stored under keys of their own, in the area Element. The zero value refers to none.
type Elements struct {
	// Number is unique in the tablet: no two collections have the same one, whenever they existed.
	Number uint64
	// Slot is the slot in the keys of the elements. A renamed collection keeps the slot of its first key until its elements are
	// moved.
	Slot uint16
	// Target is the slot to which the elements are being moved, in the order of their keys. Next is the first key that is still in
	// Slot; it is empty if no move is under way.
	Target uint16
	Next   string
}

// InSlot reports whether all elements are in a slot.
func (e *Elements) InSlot(s uint16) bool { return e.Number == 0 || e.Slot == s && e.Next == "" }

// A Moment tells when a client has last written a key. It stays with the record on its way to other slots, so it orders the copies that a
// recovery has left in different ones. Between two moves a key is written in one log only.
type Moment struct {
	// Moves is the number of moves of keys that had led to the place of the write (slot.Layout.Begun).
	Moves uint32
	// Position is that of the write in the log of this place. It is never 0.
	Position uint64
}

// Moment returns when a client has written the record.
func (r *Record) Moment() Moment { return Moment{r.Moves, cmp.Or(r.Written, r.Version)} }

// ID returns a number other than 0 that tells the moment from the others of its key.
func (m Moment) ID() uint64 { return uint64(m.Moves)<<44 ^ m.Position }

// ChangeID identifies the latest change of the key that WATCH notices, in whichever slot the record is. Unlike the Moment, it ignores
// changes of consumer groups, and includes the expiry of fields.
func (r *Record) ChangeID() uint64 { return cmp.Or(r.Change, r.Moment().ID()) }

// NewerThan reports whether a client has written the record after one of the same key in another place. Among equal Moves, one that is
// still where it was written is not the newer one: the other has left that place.
func (r *Record) NewerThan(other *Record) bool {
	a, b := r.Moment(), other.Moment()
	return a.Moves > b.Moves || a.Moves == b.Moves && r.Written != 0 && a.Position > b.Position
}

// Expired reports whether the record has expired at tablet time now (milliseconds since 1970).
func (r *Record) Expired(now int64) bool {
	return r.ExpireAt != 0 && (r.ExpireAt <= now || r.Unfinished != 0)
}

// Building reports whether the record is unfinished, and may still get its next part.
func (r *Record) Building(now int64) bool { return r.Unfinished != 0 && r.ExpireAt > now }

// DueAt returns when a log entry has to delete the record or a part of it, or 0 for never.
func (r *Record) DueAt() int64 {
	if r.ExpireAt == 0 || r.PartsExpireAt != 0 && r.PartsExpireAt < r.ExpireAt && r.Unfinished == 0 {
		return r.PartsExpireAt
	}
	return r.ExpireAt
}

// IndexedAt returns the time of the key's entry in the expiry index, or 0 if it has none.
func (r *Record) IndexedAt() int64 { return cmp.Or(r.Indexed, r.DueAt()) }

// ErrChecksum is returned if a record is damaged. It wraps kv.ErrCorrupt.
var ErrChecksum = fmt.Errorf("%w: checksum mismatch of a record", kv.ErrCorrupt)

// Flags of a stored record.
const (
	flagExpiry = 1 << iota
	flagElements
	flagParts
	flagMove
	flagUnfinished
	flagWatched
	flagMoment
	flagChange
)

// flagIndexed is added to the kind, because the byte of the flags is full.
const flagIndexed = 1 << 7

// Overhead is the maximum size of a record in addition to its value.
const Overhead = 2 + 8 + 8 + 8 + 2 + binary.MaxVarintLen64 + 4

// Size returns the size of the encoded record.
func (r *Record) Size() int {
	n := plainBytes + len(r.Value)
	if r.ExpireAt != 0 {
		n += 8
	}
	if r.PartsExpireAt != 0 {
		n += 8
	}
	if r.Elements.Number != 0 {
		n += 2 + uvarintSize(r.Elements.Number)
	}
	if next := len(r.Elements.Next); next > 0 {
		n += 2 + uvarintSize(uint64(next)) + next
	}
	if r.Unfinished != 0 {
		n += uvarintSize(r.Unfinished)
	}
	if r.Watched != 0 {
		n += 8
	}
	if r.hasMoment() {
		n += uvarintSize(uint64(r.Moves)) + uvarintSize(r.Written)
	}
	if r.Change != 0 {
		n += uvarintSize(r.Change)
	}
	return n
}

func (r *Record) hasMoment() bool { return r.Moves != 0 || r.Written != 0 }

func uvarintSize(n uint64) int { return (bits.Len64(n|1) + 6) / 7 }

// HasElements reports whether an encoded record refers to elements. It does not verify the checksum.
func HasElements(b []byte) bool { return len(b) > 1 && b[1]&flagElements != 0 }

// HasExpiry reports whether an encoded record has an expiry. It does not verify the checksum.
func HasExpiry(b []byte) bool { return len(b) > 1 && b[1]&flagExpiry != 0 }

// HasEarlyEntry reports whether an encoded record has an Indexed time. It does not verify the checksum.
func HasEarlyEntry(b []byte) bool { return len(b) > 0 && b[0]&flagIndexed != 0 }

// IsPlainString reports whether an encoded record is a string without an expiry and without pieces. It does not verify the checksum.
func IsPlainString(b []byte) bool {
	return len(b) >= plainBytes && Kind(b[0]) == String && b[1]&^(flagMoment|flagChange) == 0
}

// plainBytes is the size of a record without a value and without optional fields.
const plainBytes = 2 + 8 + 4

// Append appends the encoded record to dst, without Indexed. stored is its stored key.
func (r *Record) Append(dst, stored []byte) []byte { return r.append(dst, stored, 0) }

// AppendStored is like Append for a record that goes to the store of its tablet.
func (r *Record) AppendStored(dst, stored []byte) []byte { return r.append(dst, stored, r.Indexed) }

func (r *Record) append(dst, stored []byte, indexed int64) []byte {
	start := len(dst)
	dst = append(dst, byte(r.Kind), 0)
	dst = binary.BigEndian.AppendUint64(dst, r.Version)
	if r.ExpireAt != 0 {
		dst[start+1] |= flagExpiry
		dst = binary.BigEndian.AppendUint64(dst, uint64(r.ExpireAt))
	}
	if r.PartsExpireAt != 0 {
		dst[start+1] |= flagParts
		dst = binary.BigEndian.AppendUint64(dst, uint64(r.PartsExpireAt))
	}
	if r.Elements.Number != 0 {
		dst[start+1] |= flagElements
		dst = binary.BigEndian.AppendUint16(dst, r.Elements.Slot)
		dst = binary.AppendUvarint(dst, r.Elements.Number)
	}
	if r.Elements.Next != "" {
		dst[start+1] |= flagMove
		dst = binary.BigEndian.AppendUint16(dst, r.Elements.Target)
		dst = append(binary.AppendUvarint(dst, uint64(len(r.Elements.Next))), r.Elements.Next...)
	}
	if r.Unfinished != 0 {
		dst[start+1] |= flagUnfinished
		dst = binary.AppendUvarint(dst, r.Unfinished)
	}
	if r.Watched != 0 {
		dst[start+1] |= flagWatched
		dst = binary.BigEndian.AppendUint64(dst, r.Watched)
	}
	if r.hasMoment() {
		dst[start+1] |= flagMoment
		dst = binary.AppendUvarint(binary.AppendUvarint(dst, uint64(r.Moves)), r.Written)
	}
	if r.Change != 0 {
		dst[start+1] |= flagChange
		dst = binary.AppendUvarint(dst, r.Change)
	}
	if indexed != 0 {
		dst[start] |= flagIndexed
		dst = binary.AppendUvarint(dst, uint64(r.DueAt()-indexed))
	}
	dst = append(dst, r.Value...)
	return binary.BigEndian.AppendUint32(dst, codec.KeyedChecksum(stored, dst[start:]))
}

// Decode decodes a record encoded by Append with the same stored key. Value aliases b. The error wraps kv.ErrCorrupt, or
// format.ErrUnknown for an intact record with an unknown kind.
func Decode(stored, b []byte) (Record, error) {
	if len(b) < 14 {
		return Record{}, fmt.Errorf("%w: %d bytes are too few", ErrChecksum, len(b))
	}
	body, ok := codec.CutChecksum(stored, b)
	if !ok {
		return Record{}, ErrChecksum
	}
	return decodeBody(body)
}

// DecodeOwn is like Decode for a result of Append that has never left the memory. It does not verify the checksum.
func DecodeOwn(b []byte) (Record, error) { return decodeBody(b[:len(b)-4]) }

// decodeBody decodes a record without its checksum.
func decodeBody(body []byte) (Record, error) {
	r := Record{Kind: Kind(body[0] &^ flagIndexed), Version: binary.BigEndian.Uint64(body[2:])}
	if r.Kind > LastKind {
		return Record{}, format.Unknown(fmt.Sprintf("a record of the kind %d with the flags %#x", body[0], body[1]))
	}
	rest := body[10:]
	if body[1]&flagExpiry != 0 {
		if len(rest) < 8 {
			return Record{}, fmt.Errorf("%w: the expiry is cut off", ErrChecksum)
		}
		r.ExpireAt = int64(binary.BigEndian.Uint64(rest))
		rest = rest[8:]
	}
	if body[1]&flagParts != 0 {
		if len(rest) < 8 {
			return Record{}, fmt.Errorf("%w: the expiry of a part is cut off", ErrChecksum)
		}
		r.PartsExpireAt = int64(binary.BigEndian.Uint64(rest))
		rest = rest[8:]
	}
	if body[1]&flagElements != 0 {
		if len(rest) < 3 {
			return Record{}, fmt.Errorf("%w: the reference to the elements is cut off", ErrChecksum)
		}
		n := 0
		r.Elements.Slot = binary.BigEndian.Uint16(rest)
		r.Elements.Number, n = binary.Uvarint(rest[2:])
		if n <= 0 || r.Elements.Number == 0 {
			return Record{}, fmt.Errorf("%w: the number of the elements is damaged", ErrChecksum)
		}
		rest = rest[2+n:]
	}
	if body[1]&flagMove != 0 {
		if len(rest) < 4 {
			return Record{}, fmt.Errorf("%w: the target of the elements is cut off", ErrChecksum)
		}
		r.Elements.Target = binary.BigEndian.Uint16(rest)
		size, n := binary.Uvarint(rest[2:])
		rest = rest[2+max(n, 0):]
		if n <= 0 || size == 0 || size > uint64(len(rest)) || r.Elements.Number == 0 {
			return Record{}, fmt.Errorf("%w: the move of the elements is damaged", ErrChecksum)
		}
		r.Elements.Next = string(rest[:size])
		rest = rest[size:]
	}
	if body[1]&flagUnfinished != 0 {
		n := 0
		r.Unfinished, n = binary.Uvarint(rest)
		if n <= 0 || r.Unfinished == 0 {
			return Record{}, fmt.Errorf("%w: the number of parts is damaged", ErrChecksum)
		}
		rest = rest[n:]
	}
	if body[1]&flagWatched != 0 {
		if len(rest) < 8 || binary.BigEndian.Uint64(rest) == 0 {
			return Record{}, fmt.Errorf("%w: the version for WATCH is damaged", ErrChecksum)
		}
		r.Watched, rest = binary.BigEndian.Uint64(rest), rest[8:]
	}
	if body[1]&flagMoment != 0 {
		moves, n := binary.Uvarint(rest)
		written, m := binary.Uvarint(rest[max(n, 0):])
		if n <= 0 || m <= 0 || moves > math.MaxUint32 || moves == 0 && written == 0 {
			return Record{}, fmt.Errorf("%w: the moment of the write is damaged", ErrChecksum)
		}
		r.Moves, r.Written, rest = uint32(moves), written, rest[n+m:]
	}
	if body[1]&flagChange != 0 {
		n := 0
		r.Change, n = binary.Uvarint(rest)
		if n <= 0 || r.Change == 0 {
			return Record{}, fmt.Errorf("%w: the id of the latest change is damaged", ErrChecksum)
		}
		rest = rest[n:]
	}
	if body[0]&flagIndexed != 0 {
		early, n := binary.Uvarint(rest)
		if n <= 0 || early == 0 || r.DueAt() <= 0 || early >= uint64(r.DueAt()) {
			return Record{}, fmt.Errorf("%w: the time of the entry in the expiry index is damaged", ErrChecksum)
		}
		r.Indexed, rest = r.DueAt()-int64(early), rest[n:]
	}
	r.Value = rest
	return r, nil
}
