package sketch

import (
	"encoding/binary"
	"slices"
)

func appendHeader(dst []byte, letter byte, numbers ...uint64) []byte {
	dst = append(slices.Grow(dst, 2+8*len(numbers)), 'Q', letter)
	for _, n := range numbers {
		dst = binary.LittleEndian.AppendUint64(dst, n)
	}
	return dst
}

// readHeader sets the numbers, and reports whether the header has the letter and the right length.
func readHeader(header []byte, letter byte, numbers ...*uint64) bool {
	if len(header) != 2+8*len(numbers) || header[0] != 'Q' || header[1] != letter {
		return false
	}
	for i, n := range numbers {
		*n = binary.LittleEndian.Uint64(header[2+8*i:])
	}
	return true
}

// within reports whether n is between 1 and most.
func within(n, most uint64) bool { return n >= 1 && n <= most }
