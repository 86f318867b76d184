package parts

import (
	"encoding/binary"
	"fmt"

	"github.com/quorddb/quord/internal/base/codec"
	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/redis/record"
)

// The sections of a tablet after those of the databases. Libraries also has the definitions of the indexes.
const (
	Scripts = record.Databases + iota
	Ledgers
	Libraries
	End
)

// Cursor is a position in the content of a tablet. It means the same on all replicas that have applied the same entries. The zero
// value is the beginning. No file has a cursor.
type Cursor struct {
	// Section is the number of a database, Scripts, Ledgers, Libraries or End.
	Section uint8
	// Slot and Hash are those of the next key. Skip is the number of earlier keys with the same ones, or that of earlier scripts.
	Slot       uint16
	Hash, Skip uint64
	// Part is the number of the key's next part. Within is the position of its first element; the meaning depends on the type.
	Part   uint64
	Within [4]uint64
}

// Append appends the encoded cursor. That of the beginning is empty.
func (c Cursor) Append(dst []byte) []byte {
	if c == (Cursor{}) {
		return dst
	}
	dst = append(dst, c.Section)
	for _, n := range [...]uint64{uint64(c.Slot), c.Hash, c.Skip, c.Part, c.Within[0], c.Within[1], c.Within[2], c.Within[3]} {
		dst = binary.AppendUvarint(dst, n)
	}
	return dst
}

// DecodeCursor decodes the output of Cursor.Append.
func DecodeCursor(b []byte) (c Cursor, err error) {
	if len(b) == 0 {
		return c, nil
	}
	r := codec.NewReader(b)
	c.Section = r.Byte()
	s := r.Uvarint()
	c.Slot, c.Hash, c.Skip, c.Part = uint16(s), r.Uvarint(), r.Uvarint(), r.Uvarint()
	for i := range c.Within {
		c.Within[i] = r.Uvarint()
	}
	if !r.Done() || c.Section > End || s >= slot.Count {
		return Cursor{}, fmt.Errorf("the cursor is %w", ErrDamaged)
	}
	return c, nil
}
