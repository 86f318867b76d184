package eval

import (
	"bytes"
	"slices"

	"github.com/quorddb/quord/internal/redis/rdb"
)

// Copies makes copies of many byte strings that are needed for about the same time. They share few allocations.
type Copies struct {
	free []byte
	next int // size of the next allocation
}

const minCopies, maxCopies = 256, 64 << 10

func (c *Copies) Add(b []byte) []byte {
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

// AppendDoubling appends a value to a list that may become long. It doubles the capacity, where append would copy a long list for each
// quarter more.
func AppendDoubling[T any](list []T, v T) []T {
	if len(list) == cap(list) {
		list = slices.Grow(list, max(len(list), 8))
	}
	return append(list, v)
}

// CopiesOf returns copies of the elements of a list or a set.
func CopiesOf(value *rdb.Value) [][]byte {
	var c Copies
	all := make([][]byte, 0, value.Len)
	for e := range value.Elements() {
		all = append(all, c.Add(e))
	}
	return all
}

// ElementCost is about the memory that an element needs in addition to its bytes.
const ElementCost = 32
