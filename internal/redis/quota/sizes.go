package quota

import (
	"encoding/binary"

	"github.com/quorddb/quord/internal/base/codec"
	"github.com/quorddb/quord/internal/redis/record"
)

// Size tells how much some keys take, or by how much that has changed. The numbers are like those of statemachine.Sizes.
type Size struct{ Keys, Expiring, Bytes int64 }

// Plus returns the sum of s and o times factor.
func (s Size) Plus(o Size, factor int64) Size {
	return Size{s.Keys + factor*o.Keys, s.Expiring + factor*o.Expiring, s.Bytes + factor*o.Bytes}
}

// Floor returns s with 0 for each negative number.
func (s Size) Floor() Size { return Size{max(s.Keys, 0), max(s.Expiring, 0), max(s.Bytes, 0)} }

// Append appends the three numbers as varint.
func (s Size) Append(dst []byte) []byte {
	return binary.AppendVarint(binary.AppendVarint(binary.AppendVarint(dst, s.Keys), s.Expiring), s.Bytes)
}

// DecodeSize decodes the output of Append. The caller checks r for a failure.
func DecodeSize(r *codec.Reader) Size { return Size{r.Varint(), r.Varint(), r.Varint()} }

// Sizes holds a Size for each database, by its number in stored keys.
type Sizes [record.Databases]Size

// Add adds o times factor.
func (s *Sizes) Add(o *Sizes, factor int64) {
	for db := range s {
		s[db] = s[db].Plus(o[db], factor)
	}
}

// Total returns the sum of all databases.
func (s *Sizes) Total() (all Size) {
	for db := range s {
		all = all.Plus(s[db], 1)
	}
	return all
}

func (s *Sizes) append(dst []byte) []byte {
	set := uint64(0)
	for db := range s {
		if s[db] != (Size{}) {
			set |= 1 << db
		}
	}
	dst = binary.AppendUvarint(dst, set)
	for db := range s {
		if set>>db&1 != 0 {
			dst = s[db].Append(dst)
		}
	}
	return dst
}

func (s *Sizes) decode(r *codec.Reader) {
	set := decodeDatabases(r)
	for db := range s {
		if set>>db&1 == 0 {
			continue
		}
		if s[db] = DecodeSize(r); s[db] == (Size{}) {
			r.Fail()
		}
	}
}

// decodeDatabases decodes a set of databases.
func decodeDatabases(r *codec.Reader) uint16 {
	set := r.Uvarint()
	if set >= 1<<record.Databases {
		r.Fail()
	}
	return uint16(set)
}

// changes counts how sizes have changed since some moment.
type changes struct {
	sizes Sizes
	// cleared is the set of the databases whose keys were all deleted since. sizes has their whole sizes.
	cleared uint16
}

// after returns the whole sizes, given those at that moment.
func (c *changes) after(before *Sizes) changes {
	whole := changes{sizes: c.sizes}
	for db := range before {
		if c.cleared>>db&1 == 0 {
			whole.sizes[db] = whole.sizes[db].Plus(before[db], 1)
		}
	}
	return whole
}

func (c *changes) append(dst []byte) []byte {
	return c.sizes.append(binary.AppendUvarint(dst, uint64(c.cleared)))
}

func (c *changes) decode(r *codec.Reader) {
	c.cleared = decodeDatabases(r)
	c.sizes.decode(r)
}
