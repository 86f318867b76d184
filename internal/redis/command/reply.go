package command

import (
	"fmt"
	"slices"

	"github.com/quorddb/quord/internal/redis/resp"
)

// collector builds a reply of several values whose number is known only at the end. It bounds the size of the reply.
type collector struct {
	out   []byte
	start int
	n     int
	full  bool // the reply is too long
}

func collect(out []byte) collector { return collector{out: out, start: len(out)} }

// bulk adds a string. It returns false when the reply is too long, and the command should stop.
func (c *collector) bulk(b []byte) bool {
	if len(c.out)-c.start+len(b) > MaxReply {
		c.full = true
		return false
	}
	c.out = resp.AppendBulk(c.out, b)
	c.n++
	return true
}

// reserve makes room for n strings of about a size, because a long reply would otherwise be copied several times while it grows.
func (c *collector) reserve(n, size int) {
	const framing, most = 10, 1 << 20
	c.out = slices.Grow(c.out, min(min(n, most)*(size+framing), most))
}

// end returns the reply. header appends the header for a number of values, such as resp.AppendArray.
func (c *collector) end(header func(dst []byte, n int) []byte) []byte {
	if c.full {
		return c.refuse(c.start)
	}
	var space [32]byte
	return slices.Insert(c.out, c.start, header(space[:0], c.n)...)
}

// endRemoved returns the reply to a command that has removed what it returns. If the reply is too long, it undoes the removal,
// and replaces the output from the position at by an error.
func (c *collector) endRemoved(undo func(), at int) []byte {
	if c.full {
		undo()
		return c.refuse(at)
	}
	return c.end(resp.AppendArray)
}

// refuse replaces the output from the position at by the error for replies that are too long.
func (c *collector) refuse(at int) []byte {
	return resp.AppendError(c.out[:at], fmt.Sprintf(
		"ERR the reply would take more than %d bytes; ask for fewer elements at a time", MaxReply))
}

// endPairs is like end for a map: each pair consists of two values.
func (c *collector) endPairs() []byte {
	c.n /= 2
	return c.end(resp.AppendMap)
}
