package command

import (
	"bytes"
	"slices"
)

// copies makes copies of many byte strings that are needed for about the same time. They share few allocations.
type copies struct {
	free []byte
	next int // size of the next allocation
}

const minCopies, maxCopies = 256, 64 << 10

func (c *copies) add(b []byte) []byte {
	if len(b) > minCopies {
		return bytes.Clone(b)
	}
	if len(b) > len(c.free) {
		c.next = min(max(2*c.next, minCopies), maxCopies)
		c.free = make([]byte, c.next)
	}
	own := c.free[:len(b):len(b)]
	c.free = c.free[copy(own, b):]
	return own
}

// appendDoubling appends a value to a list that may become long. It doubles the capacity, where append would copy a long list for each
// quarter more.
func appendDoubling[T any](list []T, v T) []T {
	if len(list) == cap(list) {
		list = slices.Grow(list, max(len(list), 8))
	}
	return append(list, v)
}
