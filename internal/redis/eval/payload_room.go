package eval

import (
	"math"

	"github.com/quorddb/quord/internal/base/format"
)

// PayloadRoom is the number of bytes that Type.Dump may still append, or more. Once it is negative, the payload is too long anyway, and
// Dump leaves out the rest of the value.
type PayloadRoom int

// RoomForPayload returns the room of an empty payload.
func RoomForPayload(v View) PayloadRoom {
	if !v.Format().Has(format.CountedMemory) { // the counted work is that of the whole value
		return math.MaxInt
	}
	return PayloadRoom(v.Memory().Reply)
}

// Take counts bytes and texts that are in the payload, and reports whether there is room left.
func (r *PayloadRoom) Take(bytes int, texts ...[]byte) bool {
	for _, text := range texts {
		if len(text) > len("-2147483648") {
			bytes += len(text)
		} else { // it may be written as an integer
			bytes += 1 + len(text)/3
		}
	}
	*r -= PayloadRoom(bytes)
	return *r >= 0
}
