package record

import (
	"encoding/binary"
	"fmt"

	"github.com/quorddb/quord/internal/base/slot"
	"github.com/zeebo/xxh3"
)

// Databases is the number of databases in a cluster (SELECT).
const Databases = 16

// Database is the number of a database in stored keys, below Databases.
type Database uint8

// Area is a kind of stored keys.
type Area byte

// The areas. Each has Databases first bytes.
const (
	Head     Area = 0x80
	Element  Area = 0x90
	Expiry   Area = 0xa0
	Deletion Area = 0xb0
	Stray    Area = 0xc0
)

// Areas lists all areas.
var Areas = [...]Area{Head, Element, Expiry, Deletion, Stray}

// AreaOf returns the area and the database of a stored key. ok is false if the key belongs to no area.
func AreaOf(stored []byte) (a Area, db Database, ok bool) {
	if len(stored) == 0 || stored[0] < byte(Head) || stored[0] >= byte(Stray)+Databases {
		return 0, 0, false
	}
	return Area(stored[0] &^ (Databases - 1)), Database(stored[0] % Databases), true
}

// AppendPrefix appends the beginning of all stored keys in an area, a database and a slot.
func AppendPrefix(dst []byte, a Area, db Database, s uint16) []byte {
	return binary.BigEndian.AppendUint16(append(dst, byte(a)+byte(db)), s)
}

// AppendElements appends the beginning of the stored keys of a collection's elements in a slot.
func AppendElements(dst []byte, db Database, s uint16, number uint64) []byte {
	return binary.AppendUvarint(AppendPrefix(dst, Element, db, s), number)
}

// SlotOf returns the slot of a stored key of any area.
func SlotOf(stored []byte) uint16 { return binary.BigEndian.Uint16(stored[1:]) }

// Range returns the bounds [lower, upper) of all stored keys in an area, a database and the slots first to last.
func Range(a Area, db Database, first, last uint16) (lower, upper []byte) {
	lower = AppendPrefix(nil, a, db, first)
	if last == slot.Count-1 {
		return lower, []byte{lower[0] + 1}
	}
	return lower, AppendPrefix(nil, a, db, last+1)
}

// AppendKey appends the stored key of the head of a key in slot s.
func AppendKey(dst []byte, db Database, s uint16, key []byte) []byte {
	return append(AppendPosition(dst, db, s, HashOf(key)), key...)
}

// AppendPosition appends the lowest possible stored key of a head with this slot and hash.
func AppendPosition(dst []byte, db Database, s uint16, hash uint64) []byte {
	return binary.BigEndian.AppendUint64(AppendPrefix(dst, Head, db, s), hash)
}

// HashOf returns the 64-bit hash that orders the keys of a slot.
func HashOf(key []byte) uint64 { return xxh3.Hash(key) }

// ParseKey splits the stored key of a head into its parts. key aliases stored.
func ParseKey(stored []byte) (s uint16, hash uint64, key []byte, err error) {
	const fixed = 1 + 2 + 8
	if a, _, _ := AreaOf(stored); a != Head || len(stored) < fixed {
		return 0, 0, nil, fmt.Errorf("record: %.20x is not the stored key of a head", stored)
	}
	return SlotOf(stored), binary.BigEndian.Uint64(stored[3:]), stored[fixed:], nil
}

// AppendDeletion appends the stored key of the latest deletion near a key. stored is the stored key of the key's head.
func AppendDeletion(dst, stored []byte) []byte {
	return append(dst, stored[0]-byte(Head)+byte(Deletion), stored[1], stored[2], stored[3])
}

// AppendStray appends the stored key that marks a stray. stored is the stored key of its head.
func AppendStray(dst, stored []byte) []byte {
	return append(append(dst, stored[0]-byte(Head)+byte(Stray)), stored[1:]...)
}

// HeadOfStray returns the stored key of the head of a stray. mark is the stored key that marks it.
func HeadOfStray(mark []byte) []byte {
	return append([]byte{mark[0] - byte(Stray) + byte(Head)}, mark[1:]...)
}

// AppendExpiry appends the stored key of the expiry of a key in slot s.
func AppendExpiry(dst []byte, db Database, s uint16, at int64, key []byte) []byte {
	dst = binary.BigEndian.AppendUint64(AppendPrefix(dst, Expiry, db, s), uint64(at))
	return append(dst, key...)
}

// ParseExpiry splits the stored key of an expiry into its parts. key aliases stored.
func ParseExpiry(stored []byte) (at int64, key []byte, err error) {
	const fixed = 1 + 2 + 8
	if a, _, _ := AreaOf(stored); a != Expiry || len(stored) < fixed {
		return 0, nil, fmt.Errorf("record: %.20x is not the stored key of an expiry", stored)
	}
	return int64(binary.BigEndian.Uint64(stored[3:])), stored[fixed:], nil
}
