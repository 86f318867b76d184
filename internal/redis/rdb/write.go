package rdb

import (
	"encoding/binary"
	"iter"
	"math"
	"strconv"
)

// appendLength appends a length or another unsigned number.
func appendLength(dst []byte, n uint64) []byte {
	switch {
	case n < 1<<6:
		return append(dst, byte(n))
	case n < 1<<14:
		return append(dst, length14<<6|byte(n>>8), byte(n))
	case n <= math.MaxUint32:
		return binary.BigEndian.AppendUint32(append(dst, length32), uint32(n))
	}
	return binary.BigEndian.AppendUint64(append(dst, length64), n)
}

// appendText appends a text, or the integer that it stands for.
func appendText(dst, b []byte) []byte {
	if n, ok := smallInt(b); ok {
		switch {
		case n == int64(int8(n)):
			return append(dst, special<<6+int8Text, byte(n))
		case n == int64(int16(n)):
			return binary.LittleEndian.AppendUint16(append(dst, special<<6+int16Text), uint16(n))
		default:
			return binary.LittleEndian.AppendUint32(append(dst, special<<6+int32Text), uint32(n))
		}
	}
	return append(appendLength(dst, uint64(len(b))), b...)
}

// smallInt returns the integer of 32 bits whose usual text is b.
func smallInt(b []byte) (n int64, ok bool) {
	if len(b) == 0 || len(b) > len("-2147483648") || b[0] != '-' && (b[0] < '0' || b[0] > '9') {
		return 0, false
	}
	n, err := strconv.ParseInt(string(b), 10, 32)
	if err != nil {
		return 0, false
	}
	var buf [12]byte
	return n, string(strconv.AppendInt(buf[:0], n, 10)) == string(b) // not 007 or -0
}

// seal appends the version and the checksum to the payload that begins at start.
func seal(dst []byte, start int, version uint16) []byte {
	dst = binary.LittleEndian.AppendUint16(dst, version)
	return binary.LittleEndian.AppendUint64(dst, checksum(dst[start:]))
}

// AppendString appends the payload of a string.
func AppendString(dst, value []byte) []byte {
	start := len(dst)
	return seal(appendText(append(dst, typeString), value), start, writtenVersion)
}

// AppendLongString is like AppendString for a value that is too long to be a number. appendValue appends its bytes.
func AppendLongString(dst []byte, length int, appendValue func(dst []byte) []byte) []byte {
	start := len(dst)
	return seal(appendValue(appendLength(append(dst, typeString), uint64(length))), start, writtenVersion)
}

// AppendList appends the payload of a list.
func AppendList(dst []byte, elements iter.Seq[[]byte]) []byte {
	return appendTexts(dst, typeList, elements)
}

// AppendSet appends the payload of a set.
func AppendSet(dst []byte, members iter.Seq[[]byte]) []byte {
	return appendTexts(dst, typeSet, members)
}

func appendTexts(dst []byte, encoding byte, texts iter.Seq[[]byte]) []byte {
	start := len(dst)
	dst, c := beginCount(append(dst, encoding))
	for b := range texts {
		dst = appendText(dst, b)
		c.n++
	}
	c.end(dst)
	return seal(dst, start, writtenVersion)
}

// AppendSortedSet appends the payload of a sorted set: its members, each with its score.
func AppendSortedSet(dst []byte, members iter.Seq2[[]byte, float64]) []byte {
	start := len(dst)
	dst, c := beginCount(append(dst, typeSortedSet))
	for member, score := range members {
		dst = binary.LittleEndian.AppendUint64(appendText(dst, member), math.Float64bits(score))
		c.n++
	}
	c.end(dst)
	return seal(dst, start, writtenVersion)
}

// AppendHash appends the payload of a hash. expires says whether any of its fields has an expiry; Redis 7.4 and later
// versions can read such a payload.
func AppendHash(dst []byte, expires bool, fields iter.Seq[Field]) []byte {
	start := len(dst)
	version := uint16(writtenVersion)
	if expires {
		version = expiryVersion
		dst = binary.LittleEndian.AppendUint64(append(dst, typeHashExpiring), 0) // expiries count from 0
	} else {
		dst = append(dst, typeHash)
	}
	dst, c := beginCount(dst)
	for f := range fields {
		if expires {
			dst = appendExpiringField(dst, f)
		} else {
			dst = appendText(appendText(dst, f.Name), f.Value)
		}
		c.n++
	}
	c.end(dst)
	return seal(dst, start, version)
}

// appendExpiringField appends a field of the type typeHashExpiring, whose expiries count from 0.
func appendExpiringField(dst []byte, f Field) []byte {
	after := uint64(0)
	if f.ExpireAt > 0 {
		after = uint64(f.ExpireAt) + 1
	}
	return appendText(appendText(appendLength(dst, after), f.Name), f.Value)
}

// counter is the place of a length that becomes known later.
type counter struct {
	at int
	n  uint32
}

// beginCount appends the place of a length.
func beginCount(dst []byte) ([]byte, *counter) {
	return append(dst, length32, 0, 0, 0, 0), &counter{at: len(dst) + 1}
}

// end writes the length into its place.
func (c *counter) end(dst []byte) { binary.BigEndian.PutUint32(dst[c.at:], c.n) }
