package rdb

import (
	"cmp"
	"strconv"
	"strings"
)

// StreamID identifies an entry of a stream.
type StreamID struct{ Time, Number uint64 }

// ParseStreamID parses an ID as servers send it, such as 7-3.
func ParseStreamID(text string) (id StreamID, ok bool) {
	ms, number, _ := strings.Cut(text, "-")
	t, errTime := strconv.ParseUint(ms, 10, 64)
	n, errNumber := strconv.ParseUint(number, 10, 64)
	return StreamID{t, n}, errTime == nil && errNumber == nil
}

// Compare returns -1, 0 or 1.
func (id StreamID) Compare(o StreamID) int {
	return cmp.Or(cmp.Compare(id.Time, o.Time), cmp.Compare(id.Number, o.Number))
}
