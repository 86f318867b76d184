package quota

import (
	"encoding/binary"

	"github.com/quorddb/quord/internal/base/codec"
	"github.com/quorddb/quord/internal/redis/record"
)

// Found holds the sizes that some prefixes had when a Tally began to count their changes. The zero value has none.
type Found struct {
	rows []row // only with their names and all.sizes
}

// Empty reports whether there is no prefix.
func (f Found) Empty() bool { return len(f.rows) == 0 }

// of returns the sizes for a row, or nil. Those of an earlier row with its prefix belong to other changes.
func (f Found) of(r *row) *Sizes {
	for i := range f.rows {
		if f.rows[i].prefix == r.prefix && f.rows[i].since == r.since {
			return &f.rows[i].all.sizes
		}
	}
	return nil
}

// Append appends the encoded sizes.
func (f Found) Append(dst []byte) []byte {
	dst = binary.AppendUvarint(dst, uint64(len(f.rows)))
	for i := range f.rows {
		dst = f.rows[i].all.sizes.append(f.rows[i].appendName(dst))
	}
	return dst
}

// DecodeFound decodes the output of Append. The caller checks r for a failure.
func DecodeFound(r *codec.Reader) Found {
	return Found{decodeRows(r, func(into *row) { into.all.sizes.decode(r) })}
}

// Census begins to find the sizes of the prefixes that are not complete. They are right once Add has seen all keys of a snapshot
// that shows the state of the tally.
func (t *Tally) Census() Found {
	return t.census(func(r *row) *changes {
		if r.complete {
			return nil
		}
		return &r.all
	})
}

// UpperCensus is like Census, for all prefixes and the keys of the upper half.
func (t *Tally) UpperCensus() Found { return t.census(func(r *row) *changes { return &r.upper }) }

func (t *Tally) census(counted func(*row) *changes) (f Found) {
	for i := 0; t != nil && i < len(t.rows); i++ {
		if since := counted(&t.rows[i]); since != nil {
			r := row{prefix: t.rows[i].prefix, since: t.rows[i].since}
			r.all.sizes.Add(&since.sizes, -1)
			f.rows = append(f.rows, r)
		}
	}
	return f
}

// Add counts a key of a census.
func (f Found) Add(db record.Database, key []byte, size Size) {
	for i := range f.rows {
		if r := &f.rows[i]; r.prefix.Holds(0, key) {
			r.all.sizes[db] = r.all.sizes[db].Plus(size, 1)
		}
	}
}
