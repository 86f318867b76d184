package eval

import (
	"fmt"
	"slices"

	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/redis/resp"
)

// Collector builds a reply of several values whose number is known only at the end. It bounds the size of the reply.
type Collector struct {
	Out   []byte
	Start int
	N     int
	Full  bool // the reply is too long
	Memory
	// SharesBound makes the values of this Collector count for TooLong in its inner ones. outer is their size there.
	SharesBound bool
	outer       int
	format      format.Number
}

// Collect returns a Collector that appends to out.
func Collect(v View, out []byte) Collector {
	return Collector{Out: out, Start: len(out), Memory: v.Memory(), format: v.Format()}
}

// Inner returns a Collector for the next value of the reply.
func (c *Collector) Inner() Collector {
	inner := Collector{Out: c.Out, Start: len(c.Out), Memory: c.Memory, SharesBound: c.SharesBound, format: c.format}
	if c.SharesBound {
		inner.outer = c.outer + len(c.Out) - c.Start
	}
	return inner
}

// TooLong reports whether the values so far exceed the bound.
func (c *Collector) TooLong() bool { return c.outer+len(c.Out)-c.Start > c.Reply }

// Bulk adds a string. It returns false when the reply is too long, and the command should stop.
func (c *Collector) Bulk(b []byte) bool {
	if len(c.Out)-c.Start+len(b) > c.Reply {
		c.Full = true
		return false
	}
	c.Need(len(c.Out) + len(b))
	c.Out = resp.AppendBulk(resp.Grow(c.Out, len(b)), b)
	c.N++
	return true
}

// Reserve makes room for n strings of about a size, because a long reply would otherwise be copied several times while it grows.
func (c *Collector) Reserve(n, size int) {
	const framing, most = 10, 1 << 20
	c.Out = slices.Grow(c.Out, min(min(n, most)*(size+framing), most))
}

// End returns the reply. header appends the header for a number of values, such as resp.AppendArray.
func (c *Collector) End(header func(dst []byte, n int) []byte) []byte {
	if c.Full {
		return c.refuse(c.Start)
	}
	// The header is made behind the values, because memory that is passed to a function value would be allocated.
	var space [32]byte
	out := header(c.Out, c.N)
	size := copy(space[:], out[len(c.Out):])
	copy(out[c.Start+size:], out[c.Start:len(c.Out)])
	copy(out[c.Start:], space[:size])
	return out
}

// EndRemoved returns the reply to a command that has removed what it returns. If the reply is too long, it undoes the removal,
// and replaces the output from the position at by an error.
func (c *Collector) EndRemoved(undo func(), at int) []byte {
	if c.Full {
		undo()
		return c.refuse(at)
	}
	return c.End(resp.AppendArray)
}

// refuse replaces the output from the position at by the error for replies that are too long.
func (c *Collector) refuse(at int) []byte {
	return resp.AppendError(c.Out[:at],
		c.Named(fmt.Sprintf("ERR the reply would take more than %d bytes", c.Reply))+"; ask for fewer elements at a time")
}

// EndPairs is like end for a map: each pair consists of two values.
func (c *Collector) EndPairs() []byte {
	c.N /= 2
	return c.End(resp.AppendMap)
}

func AppendIntField(out []byte, name string, value int) []byte {
	return resp.AppendInt(resp.AppendBulk(out, name), int64(value))
}

func EndArray(c *Collector) []byte { return c.End(resp.AppendArray) }

// AppendNone appends the null that stands for an array.
func AppendNone(v View, out []byte) []byte {
	if v.RESP3() {
		return resp.AppendNull(out)
	}
	return resp.AppendNullArray(out)
}

// AppendDouble appends a double in the notation of a format.
func AppendDouble(f format.Number, out []byte, n float64) []byte {
	if f.Has(format.WholeNumbers) {
		return resp.AppendDouble(out, n)
	}
	return resp.AppendOldDouble(out, n)
}

// Scored adds a member, with its score if withScore is set. If pair is set, the two are an array of their own.
func (c *Collector) Scored(member []byte, score float64, withScore, pair bool) bool {
	if pair {
		c.Out = resp.AppendArray(c.Out, 2)
	}
	more := c.Bulk(member)
	if more && withScore {
		c.Out = AppendDouble(c.format, c.Out, score)
		if !pair {
			c.N++
		}
	}
	return more
}
