package slot

import (
	"encoding/binary"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/quorddb/quord/internal/base/codec"
	"github.com/quorddb/quord/internal/base/unicode15"
)

// Keyspace names a set of keys: those with a prefix, in every database, or all keys of one database.
type Keyspace struct {
	Prefix string `json:"prefix"`
	// Database is the number of the database if Prefix is empty.
	Database uint8 `json:"db"`
}

// String returns the name of the keyspace in messages.
func (k Keyspace) String() string {
	if k.Prefix == "" {
		return "database " + strconv.Itoa(int(k.Database))
	}
	return "prefix " + unicode15.Quote(k.Prefix)
}

// Slot returns the slot in which the keys are if they are kept together.
func (k Keyspace) Slot() uint16 {
	if k.Prefix == "" {
		return Of(strconv.AppendUint(nil, uint64(k.Database), 10))
	}
	return crc16(tag([]byte(k.Prefix))) % Count
}

// Holds reports whether a key belongs to the keyspace.
func (k *Keyspace) Holds(database uint8, key []byte) bool {
	if k.Prefix == "" {
		return k.Database == database
	}
	return len(key) >= len(k.Prefix) && string(key[:len(k.Prefix)]) == k.Prefix
}

// Bounds of a Layout. It is in the head of every tablet, which is written with each batch of entries.
const (
	MaxKept     = 64
	MaxKeptSize = 1024 // bytes of all prefixes
)

// Layout tells the slot of every key: that of its keyspace, if the keys of this are kept together, or that of its family, and
// otherwise that of Redis Cluster. It is immutable. The nil Layout keeps none together, and has version 0.
type Layout struct {
	// Version increases with each change.
	Version uint64 `json:"version"`
	// Kept are the keyspaces whose keys are kept together: longer prefixes before shorter ones, then databases. A key belongs
	// to the first one that holds it.
	Kept []Keyspace `json:"kept"`
	// Next replaces Kept after a change that is under way (Changing). Until then, no tablet serves keys that get another slot.
	Next     []Keyspace `json:"next,omitempty"`
	Changing bool       `json:"changing,omitempty"`
	// Ledgers need format 2. Adding joins them after the change that is under way; until then its keys are not served.
	Ledgers []Ledger `json:"ledgers,omitempty"`
	Adding  *Ledger  `json:"adding,omitempty"`
	// Writable are the always-writable keyspaces, in the order of Kept. They need format 2.
	Writable []Writable `json:"writable,omitempty"`
	// Moving is set if the change is a move, see moving.go. Begun counts the moves so far; one that turns counts again. Both need format 3.
	Moving bool   `json:"moving,omitempty"`
	Begun  uint64 `json:"begun,omitempty"`
	// Families change only by a move, which replaces them by NextFamilies.
	Families     *Families `json:"families,omitempty"`
	NextFamilies *Families `json:"next_families,omitempty"`
}

// Number returns the version, and 0 for nil.
func (l *Layout) Number() uint64 {
	if l == nil {
		return 0
	}
	return l.Version
}

// AllKept returns the keyspaces whose keys are kept together, and none for nil. The caller must not modify them.
func (l *Layout) AllKept() []Keyspace {
	if l == nil {
		return nil
	}
	return l.Kept
}

// Slot returns the slot of a key in a database. During a move that is its old place.
func (l *Layout) Slot(database uint8, key []byte) uint16 {
	if l == nil {
		return Of(key)
	}
	return SlotIn(l.Kept, l.Families, database, key)
}

// Moves reports whether a change that is under way gives the key another slot, or to a ledger.
func (l *Layout) Moves(database uint8, key []byte) bool {
	if l == nil || !l.Changing || l.Moving {
		return l.HasTwoPlaces(database, key)
	}
	return l.Slot(database, key) != SlotIn(l.Next, l.Families, database, key) || l.Adding.Holds(key)
}

// Keeps reports whether the keys of a database are kept together, or may soon be. Such a database cannot be exchanged.
func (l *Layout) Keeps(database uint8) bool {
	keeps := func(k Keyspace) bool { return k.Prefix == "" && k.Database == database }
	return l != nil && (slices.ContainsFunc(l.Kept, keeps) || slices.ContainsFunc(l.Next, keeps))
}

// SlotIn returns the slot of a key if these keyspaces and families are kept together.
func SlotIn(kept []Keyspace, families *Families, database uint8, key []byte) uint16 {
	for i := range kept {
		if k := &kept[i]; k.Holds(database, key) {
			return k.Slot()
		}
	}
	if families != nil {
		if s, length := families.find(key); length > 0 {
			return s
		}
	}
	return Of(key)
}

// With returns the keyspaces in their order after one was added or removed.
func With(kept []Keyspace, k Keyspace, together bool) []Keyspace {
	next := slices.DeleteFunc(slices.Clone(kept), func(o Keyspace) bool { return o == k })
	if !together {
		return next
	}
	at, _ := slices.BinarySearchFunc(next, k, Keyspace.Compare)
	return slices.Insert(next, at, k)
}

// Compare orders keyspaces: longer prefixes before shorter ones, then databases. So of all that hold a key, the first one is the
// most specific.
func (k Keyspace) Compare(o Keyspace) int {
	if len(k.Prefix) != len(o.Prefix) {
		return len(o.Prefix) - len(k.Prefix)
	}
	if k.Prefix != o.Prefix {
		return strings.Compare(k.Prefix, o.Prefix)
	}
	return int(k.Database) - int(o.Database)
}

// CheckKept returns an error if a Layout cannot have these keyspaces. Lists of other policies have the same bounds.
func CheckKept(kept []Keyspace) error {
	size := 0
	for i, k := range kept {
		size += len(k.Prefix)
		if !utf8.ValidString(k.Prefix) {
			return fmt.Errorf("%s: want UTF-8", k)
		}
		if k.Database >= 16 || k.Prefix != "" && k.Database != 0 {
			return fmt.Errorf("%s with database %d: want a prefix, or a database from 0 to 15", k, k.Database)
		}
		if i > 0 && kept[i-1].Compare(k) >= 0 {
			return fmt.Errorf("%s is listed twice or out of order", k)
		}
	}
	if len(kept) > MaxKept || size > MaxKeptSize {
		return fmt.Errorf("%d keyspaces with prefixes of %d bytes: want at most %d and %d", len(kept), size, MaxKept, MaxKeptSize)
	}
	return nil
}

// AppendKept appends encoded keyspaces: their number (uvarint), then for each its database (1 byte) and its prefix (length as
// uvarint, bytes).
func AppendKept(dst []byte, kept []Keyspace) []byte {
	dst = binary.AppendUvarint(dst, uint64(len(kept)))
	for _, k := range kept {
		dst = codec.AppendBlob(append(dst, k.Database), []byte(k.Prefix))
	}
	return dst
}

// DecodeKept decodes the output of AppendKept. It makes r fail if a Layout cannot have these keyspaces.
func DecodeKept(r *codec.Reader) []Keyspace {
	var kept []Keyspace
	for range r.Count(2) {
		kept = append(kept, Keyspace{Database: r.Byte(), Prefix: string(r.Blob())})
	}
	if r.Failed() || CheckKept(kept) != nil {
		r.Fail()
		return nil
	}
	return kept
}

// Append appends the encoded layout: the version, then bits (1: during a change, 2: with ledgers, 4: the last one is being added,
// 8: with always-writable keyspaces, 16: a move has ever begun, 32: the change is a move), both as uvarint, then the keyspaces (AppendKept),
// during a change the next ones, then the ledgers, the always-writable keyspaces, and appendMoves. Nothing follows version 0, which is that of nil.
func (l *Layout) Append(dst []byte) []byte {
	dst = binary.AppendUvarint(dst, l.Number())
	if l.Number() == 0 {
		return dst
	}
	bits := len(dst)
	dst = AppendKept(append(dst, 0), l.Kept)
	if l.Changing {
		dst[bits] |= bitChanging
		dst = AppendKept(dst, l.Next)
	}
	if l.Adding != nil {
		dst[bits] |= bitAdding
	}
	if ledgers := l.NextLedgers(); len(ledgers) > 0 {
		dst[bits] |= bitLedgers
		dst = appendLedgers(dst, ledgers)
	}
	if len(l.Writable) > 0 {
		dst[bits] |= bitWritable
		dst = appendWritable(dst, l.Writable)
	}
	if l.Moving {
		dst[bits] |= bitMoving
	}
	if l.Begun > 0 {
		dst[bits] |= bitBegun
		dst = l.appendMoves(dst)
	}
	return dst
}

// DecodeLayout decodes the output of Append. The caller checks r for a failure.
func DecodeLayout(r *codec.Reader) *Layout {
	l := &Layout{Version: r.Uvarint()}
	if l.Version == 0 {
		return nil
	}
	bits := r.Byte()
	l.Kept, l.Changing = DecodeKept(r), bits&bitChanging != 0
	if l.Changing {
		l.Next = DecodeKept(r)
	}
	if bits&bitLedgers != 0 {
		l.decodeLedgers(r, bits&bitAdding != 0)
	}
	if bits&bitWritable != 0 {
		l.decodeWritable(r)
	}
	if l.Moving = bits&bitMoving != 0; bits&bitBegun != 0 {
		l.decodeMoves(r)
	}
	if bits >= 2*bitMoving || bits&(bitLedgers|bitAdding) == bitAdding || bits&(bitBegun|bitMoving) == bitMoving {
		r.Fail()
	}
	return l
}
