package leaves

import (
	"encoding/binary"
	"math"

	"github.com/quorddb/quord/internal/storage/residence"
)

// rankLen is the length of the beginning of a key that its rank holds: the branch (3 bytes), and the position in the branch (4).
const rankLen = 7

const lastRank = 1<<(8*rankLen) - 1

// rankOf returns the beginning of a key as a number, so a later key never has a lower rank. Zeros fill up a shorter key. The position of a
// timed key is about its second.
func (t *Table) rankOf(key []byte) uint64 {
	if t.KindOf(key) == residence.Timed {
		var padded [11]byte
		copy(padded[:], key)
		return binary.BigEndian.Uint64(padded[:])>>40<<32 | min(binary.BigEndian.Uint64(padded[3:])>>10, math.MaxUint32)
	}
	if len(key) > rankLen {
		return binary.BigEndian.Uint64(key) >> 8
	}
	var padded [8]byte
	copy(padded[1:], key)
	return binary.BigEndian.Uint64(padded[:])
}

// ranksOf returns the first and the last rank of the keys in [lower, upper). An empty upper means no bound.
func (t *Table) ranksOf(lower, upper []byte) (first, last uint64) {
	if len(upper) == 0 {
		return t.rankOf(lower), lastRank
	}
	return t.rankOf(lower), t.rankOf(upper)
}

// version is the rest of a chunk from the beginning of a pair, with little-endian integers:
//
//	number of the Write (6 bytes)  length of the key (1)  size of the version in words (1)  flags and length of the value (2)  key  value
//
// A version keeps its size when a shorter value overwrites it.
type version []byte

const (
	headLen = 10
	word    = 4
	// maxKey and maxPair bound the length of a key, and that of a key with its value.
	maxKey, maxPair = 255, 768

	lengthMask = 1<<10 - 1
	// isFresh is set if the key does not exist beneath the table. It is valid only until the next capture.
	isFresh = 1 << 15
	// isAdded is set if the Write of the version has added the key to the table.
	isAdded = 1 << 14
	// isDeletion is set if the Write of the version has deleted the key.
	isDeletion = 1 << 13
)

// sizeFor returns the least size of a version.
func sizeFor(key, value []byte) int {
	return (headLen + len(key) + len(value) + word - 1) &^ (word - 1)
}

func (v version) write() uint64 { return binary.LittleEndian.Uint64(v) & (1<<48 - 1) }
func (v version) size() int     { return int(v[7]) * word }
func (v version) bits() uint16  { return binary.LittleEndian.Uint16(v[8:]) }
func (v version) key() []byte   { return v[headLen:][:v[6]] }
func (v version) value() []byte { return v[headLen+int(v[6]):][:v.bits()&lengthMask] }

func (v version) deletes() bool { return v.bits()&isDeletion != 0 }

// copyValue returns a copy of the value, which is nil only for a deletion.
func (v version) copyValue() []byte {
	if v.deletes() {
		return nil
	}
	return clone(v.value())
}

// pairLen returns the length of the key and the value.
func (v version) pairLen() int { return int(v[6]) + int(v.bits()&lengthMask) }

func (v version) setBits(bits uint16) { binary.LittleEndian.PutUint16(v[8:], bits) }

// fill overwrites a version of this size.
func (v version) fill(size int, write uint64, flags uint16, key, value []byte) {
	binary.LittleEndian.PutUint64(v, write|uint64(len(key))<<48|uint64(size/word)<<56)
	v.setBits(flags | uint16(len(value)))
	copy(v.key(), key)
	copy(v.value(), value)
}

// erase makes a version free room of the same size. It has no key, and the place of the next free room instead of a Write.
func (v version) erase(next uint32) {
	size := v.size()
	clear(v[:size])
	v.fill(size, uint64(next), 0, nil, nil)
}

// nextFree returns the place that erase has stored.
func (v version) nextFree() uint32 { return uint32(v.write()) }
