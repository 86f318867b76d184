package recorder

import (
	"bytes"

	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/longstring"
	"github.com/quorddb/quord/internal/redis/parts"
	"github.com/quorddb/quord/internal/redis/record"
)

// isBitmap reports whether a string is recorded by its stored pieces. They are less than its bytes, or APPEND could not build it.
func (c *call) isBitmap(key []byte, r *record.Record) bool {
	if !longstring.HasPieces(r) || !c.view.Format().Has(format.LongBitmaps) || longstring.Weight(key, r) > c.most-len(c.commands) {
		return false
	}
	return longstring.IsSparse(key, r) || longstring.Len(r) > c.view.MaxValue()
}

// bitmap records a string without its zeros.
func (c *call) bitmap(v eval.View, key []byte, r *record.Record) {
	v.Memory().Need(len(c.commands) + longstring.Weight(key, r))
	s := longstring.Of(v, key, *r)
	c.setString(v.Selected(), key, nil, r.ExpireAt)
	c.emit(v.Selected(), "SETBIT", key, lastBit(s.Len()), word("0"))
	for offset, piece := range s.Stored(0, s.Len()) {
		if rest := bytes.TrimLeft(piece, "\x00"); len(rest) > 0 {
			c.emit(v.Selected(), "SETRANGE", key, number(int64(offset+len(piece)-len(rest))), bytes.TrimRight(rest, "\x00"))
		}
	}
}

func lastBit(length int) []byte { return number(8*int64(length) - 1) }

// beforePart notes whether the key of a QUORD.STORE with a bitmap is visible.
func (c *call) beforePart() {
	if parts.TypeOf(c.args[3]) == parts.Bitmap && c.view.Format().Has(format.LongBitmaps) {
		c.inspect(c.database, func(v eval.View) { _, c.visible = v.Get(c.args[1]) })
	}
}

// partStored records QUORD.STORE. Mostly that is the whole value, after its last part. But a large bitmap is visible from its first
// part on, and each later one is recorded by itself.
func (c *call) partStored() {
	if !c.visible || c.changes[len(c.changes)-1].deleted {
		c.newValues()
		return
	}
	p, err := parts.Parse(bytes.Join(c.args[3:], nil))
	if err != nil || p.Number == 0 {
		c.newValues()
		return
	}
	// The part may be a repeated one. So the string is extended without changing a bit, and the runs keep their zeros.
	c.add("BITFIELD", c.args[1], word("INCRBY"), word("u1"), lastBit(p.Span.To), word("0"))
	for offset, run := range p.Span.Runs {
		c.add("SETRANGE", c.args[1], number(int64(offset)), run)
	}
	c.expiry()
}
