package history

import (
	"cmp"
	"encoding/base64"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/quorddb/quord/internal/base/codec"
	"github.com/quorddb/quord/internal/base/slot"
)

// ID names one unbroken history. A cluster gets a new one when history is switched on, and after a recovery. 0 means that it is off.
type ID uint64

// Position is an entry in the log of a tablet.
type Position struct {
	Tablet uint32
	Index  uint64
}

// String returns the tablet and the index, as in "4096-1207".
func (p Position) String() string { return string(p.AppendText(nil)) }

// AppendText appends the result of String.
func (p Position) AppendText(dst []byte) []byte {
	return strconv.AppendUint(append(strconv.AppendUint(dst, uint64(p.Tablet), 10), '-'), p.Index, 10)
}

// ParsePosition parses the result of String.
func ParsePosition(text string) (Position, error) {
	before, after, _ := strings.Cut(text, "-")
	tablet, err := strconv.ParseUint(before, 10, 32)
	index, err2 := strconv.ParseUint(after, 10, 64)
	if err != nil || err2 != nil || tablet >= slot.Count {
		return Position{}, fmt.Errorf("%.40q is no position: want a tablet and an index, such as 4096-1207", text)
	}
	return Position{uint32(tablet), index}, nil
}

// Cursor is a place in the feed.
type Cursor struct {
	History ID
	// Tablets holds the last entry of each tablet that lies before the place, in the order of the tablets. The first one is tablet 0.
	Tablets []Position
	// Inside is zero between two transactions.
	Inside Inside
}

// Inside is a place in a transaction that takes several replies.
type Inside struct {
	// Position and Time are those of the transaction.
	Position
	Time int64
	// Pieces counts the stored pieces of its record that were delivered.
	Pieces uint32
}

// Whole reports whether the cursor lies between two transactions.
func (c *Cursor) Whole() bool { return c.Inside.Pieces == 0 }

// Find returns the place of a tablet in Tablets, or the place that it would have.
func (c *Cursor) Find(tablet uint32) (at int, found bool) {
	return slices.BinarySearchFunc(c.Tablets, tablet, func(p Position, t uint32) int { return cmp.Compare(p.Tablet, t) })
}

// Has reports whether the transaction at a position of the same history begins before the cursor.
func (c *Cursor) Has(p Position) bool {
	at, found := c.Find(p.Tablet)
	return found && p.Index <= c.Tablets[at].Index
}

const cursorVersion = 1

// String returns the text of the cursor.
func (c *Cursor) String() string {
	b := binary.BigEndian.AppendUint64([]byte{cursorVersion}, uint64(c.History))
	b = binary.AppendUvarint(b, uint64(len(c.Tablets)))
	for _, p := range c.Tablets {
		b = appendPosition(b, p)
	}
	if in := &c.Inside; !c.Whole() {
		b = binary.AppendUvarint(binary.AppendUvarint(appendPosition(b, in.Position), uint64(in.Time)), uint64(in.Pieces))
	}
	return base64.RawURLEncoding.EncodeToString(binary.BigEndian.AppendUint32(b, codec.Checksum(b)))
}

func appendPosition(dst []byte, p Position) []byte {
	return binary.AppendUvarint(binary.AppendUvarint(dst, uint64(p.Tablet)), p.Index)
}

// ErrCursor is returned for a text that is no cursor.
var ErrCursor = errors.New("the cursor is damaged or incomplete: want `$`, or a cursor from a reply or a backup")

// ParseCursor parses the result of String.
func ParseCursor(text string) (Cursor, error) {
	b, err := base64.RawURLEncoding.DecodeString(text)
	end := len(b) - 4
	if err != nil || end < 1 || binary.BigEndian.Uint32(b[end:]) != codec.Checksum(b[:end]) {
		return Cursor{}, ErrCursor
	}
	r := codec.NewReader(b[:end])
	if r.Byte() != cursorVersion {
		return Cursor{}, errors.New("the cursor comes from a newer version of Quord")
	}
	c := Cursor{History: ID(r.Uint64())}
	c.Tablets = make([]Position, r.Count(2))
	for i := range c.Tablets {
		p := Position{r.Uvarint32(), r.Uvarint()}
		if p.Tablet >= slot.Count || i > 0 && p.Tablet <= c.Tablets[i-1].Tablet {
			r.Fail()
		}
		c.Tablets[i] = p
	}
	if len(r.Rest()) > 0 {
		c.Inside = Inside{Position{r.Uvarint32(), r.Uvarint()}, int64(r.Uvarint()), r.Uvarint32()}
		if c.Whole() || !c.Has(c.Inside.Position) {
			r.Fail()
		}
	}
	if !r.Done() || c.History == 0 || len(c.Tablets) == 0 || c.Tablets[0].Tablet != 0 {
		return Cursor{}, ErrCursor
	}
	return c, nil
}
