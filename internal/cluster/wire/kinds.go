package wire

import (
	"encoding/binary"
	"iter"
)

// Kinds yields the kind and the size in bytes of each message of a frame, without decoding it. It ends at a damaged length.
func Kinds(frame []byte) iter.Seq2[Kind, int] {
	return func(yield func(Kind, int) bool) {
		for len(frame) > 0 {
			n, used := binary.Uvarint(frame[1:])
			if used <= 0 || n > uint64(len(frame)-1-used) || !yield(Kind(frame[0]), 1+used+int(n)) {
				return
			}
			frame = frame[1+used+int(n):]
		}
	}
}
