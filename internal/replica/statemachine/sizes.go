package statemachine

import (
	"encoding/binary"

	"github.com/quorddb/quord/internal/base/codec"
	"github.com/quorddb/quord/internal/redis/collection"
	"github.com/quorddb/quord/internal/redis/record"
)

// Sizes tells how much a tablet stores.
type Sizes struct {
	// Keys counts the keys, including expired ones that are not deleted yet.
	Keys Counts
	// Expiring counts those of the keys that have an expiry.
	Expiring Counts
	// Bytes is the size of the keys and their values, as they are stored, without the expiry index. The size of a large
	// collection may be an estimate, see package collection.
	Bytes Counts
}

// add adds o to s, times factor.
func (s *Sizes) add(o *Sizes, factor int64) {
	s.Keys.add(&o.Keys, factor)
	s.Expiring.add(&o.Expiring, factor)
	s.Bytes.add(&o.Bytes, factor)
}

// count adds to the sizes of a database.
func (s *Sizes) count(db record.Database, keys, expiring, bytes int64) {
	s.Keys[db] += keys
	s.Expiring[db] += expiring
	s.Bytes[db] += bytes
}

// clear sets the sizes of a database to 0.
func (s *Sizes) clear(db record.Database) { s.Keys[db], s.Expiring[db], s.Bytes[db] = 0, 0, 0 }

// valid reports whether no size is negative.
func (s *Sizes) valid() bool { return s.Keys.valid() && s.Expiring.valid() && s.Bytes.valid() }

// append appends the encoded sizes: Keys, Expiring, Bytes.
func (s *Sizes) append(dst []byte) []byte {
	return s.Bytes.append(s.Expiring.append(s.Keys.append(dst)))
}

func (s *Sizes) decode(r *codec.Reader) {
	s.Keys.decode(r)
	s.Expiring.decode(r)
	s.Bytes.decode(r)
}

// Counts holds a number for each database, by its number in stored keys.
type Counts [record.Databases]int64

// Total returns the sum of all databases.
func (c *Counts) Total() (n int64) {
	for _, count := range c {
		n += count
	}
	return n
}

// add adds o to c, times factor.
func (c *Counts) add(o *Counts, factor int64) {
	for db, n := range o {
		c[db] += factor * n
	}
}

// valid reports whether no count is negative.
func (c *Counts) valid() bool {
	for _, n := range c {
		if n < 0 {
			return false
		}
	}
	return true
}

// append appends the encoded counts: a set of the databases whose count is not 0 (uvarint; bit i for database i), then
// these counts (varint).
func (c *Counts) append(dst []byte) []byte {
	set := uint64(0)
	for db, n := range c {
		if n != 0 {
			set |= 1 << db
		}
	}
	dst = binary.AppendUvarint(dst, set)
	for _, n := range c {
		if n != 0 {
			dst = binary.AppendVarint(dst, n)
		}
	}
	return dst
}

func (c *Counts) decode(r *codec.Reader) {
	set := r.Uvarint()
	if set >= 1<<record.Databases {
		r.Fail()
	}
	for db := range c {
		c[db] = 0
		if set&(1<<db) == 0 {
			continue
		}
		c[db] = r.Varint()
		if c[db] == 0 {
			r.Fail()
		}
	}
}

// sizeOf returns the size of a record, its stored key and its elements.
func sizeOf(stored []byte, r *record.Record) int64 {
	return int64(len(stored)+r.Size()) + collection.ElementBytes(r)
}
