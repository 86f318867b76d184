package tablet

import (
	"bytes"
	"encoding/binary"
	"errors"

	"github.com/quorddb/quord/internal/base/codec"
	"github.com/quorddb/quord/internal/replica/statemachine"
)

// Cursor is a position in the stored state of a tablet, between two parts of a snapshot or of a scrub. The zero value is
// the beginning.
type Cursor struct {
	rangeIndex int    // the current range
	lastKey    []byte // the last key read from it, or nil
}

// Append appends the number of the range (uvarint), and the last key with its length.
func (c Cursor) Append(b []byte) []byte {
	return codec.AppendBlob(binary.AppendUvarint(b, uint64(c.rangeIndex)), c.lastKey)
}

// DecodeCursor decodes the result of Append.
func DecodeCursor(r *codec.Reader) Cursor {
	return Cursor{rangeIndex: int(r.Uvarint32()), lastKey: append([]byte(nil), r.Blob()...)}
}

// within returns the cursor, or the beginning of its range if that no longer has its key, as after a split.
func (c Cursor) within(ranges [][2][]byte) Cursor {
	if i := c.rangeIndex; i < len(ranges) && (bytes.Compare(c.lastKey, ranges[i][0]) < 0 || bytes.Compare(c.lastKey, ranges[i][1]) >= 0) {
		c.lastKey = nil
	}
	return c
}

// scanner is kv.Reader.Scan, or a method like it.
type scanner func(lower, upper []byte, fn func(key, value []byte) bool) error

// read reads about size bytes of the ranges from the cursor on, and calls fn for each pair until it returns false. It returns the
// position after them, and whether this is the end. It stops with an error at a damaged pair.
func (c Cursor) read(scan scanner, ranges [][2][]byte, size int, fn func(key, value []byte) bool) (next Cursor, done bool, err error) {
	for ; c.rangeIndex < len(ranges) && size > 0; c.rangeIndex++ {
		lower, upper := ranges[c.rangeIndex][0], ranges[c.rangeIndex][1]
		if c.lastKey != nil {
			lower, c.lastKey = append(bytes.Clone(c.lastKey), 0), nil
		}
		var damaged error
		err := scan(lower, upper, func(k, v []byte) bool {
			damaged = statemachine.CheckPair(k, v)
			if damaged != nil {
				return false
			}
			size -= len(k) + len(v)
			more := fn(k, v) && size > 0
			if !more {
				c.lastKey = bytes.Clone(k)
			}
			return more
		})
		if err = errors.Join(err, damaged); err != nil {
			return c, false, err
		}
		if c.lastKey != nil {
			return c, false, nil
		}
	}
	return c, c.rangeIndex >= len(ranges), nil
}
