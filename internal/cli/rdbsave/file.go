package rdbsave

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"

	"github.com/quorddb/quord/internal/redis/parts"
	"github.com/quorddb/quord/internal/redis/rdb"
)

// Output takes the bytes of a file.
type Output interface {
	io.Writer
	// Reset discards all bytes so far.
	Reset() error
}

// Summary describes a file.
type Summary struct {
	Keys    int64
	Dialect rdb.Dialect
	// LacksIndexes and LacksProducers are set if the node has search indexes, or streams with idempotent producers.
	LacksIndexes, LacksProducers bool
	// HasJSON and HasBloom are set if the file has such keys.
	HasJSON, HasBloom bool
}

// Servers names the servers that load the file. The Bloom filters of Valkey have another format.
func (s Summary) Servers() string {
	const modules = "Redis 8 with its modules, as in the official image"
	switch {
	case s.Dialect == rdb.OfValkey && s.HasBloom:
		return "only Quord: Valkey cannot load the Bloom filters, nor Redis the expiries of fields"
	case s.Dialect == rdb.OfValkey && s.HasJSON:
		return "Valkey 9 and later with the module valkey-json"
	case s.Dialect == rdb.OfValkey:
		return "Valkey 9 and later"
	case s.Dialect == rdb.OfRedis && (s.HasJSON || s.HasBloom):
		return modules + ", and Redis Stack 7.4"
	case s.Dialect == rdb.OfRedis:
		return "Redis 7.4 and later"
	case s.HasBloom:
		return modules + ", and Redis Stack 7"
	case s.HasJSON:
		return modules + ", Redis Stack 7, and Valkey with the module valkey-json"
	}
	return "Redis 7 and later, and Valkey"
}

// errFieldExpires ends a file of the dialect rdb.Common.
var errFieldExpires = errors.New("a field of a hash expires")

// errLedger ends a save that would lack keys.
var errLedger = errors.New("a file of Redis cannot hold the keys of a ledger: use `quord backup`")

// markField is the name of the file's first auxiliary field. Redis ignores it.
const markField = "quord-save"

// MarkOf returns the mark that Write has given to the file with this beginning, or "" for any other file.
func MarkOf(beginning []byte) string { return rdb.Aux(beginning, markField) }

// Write writes all keys and libraries. The file has the dialect later only if fields of hashes expire.
func (c *Cut) Write(ctx context.Context, out Output, mark string, later rdb.Dialect) (Summary, error) {
	s, err := c.write(ctx, out, mark, rdb.Common)
	if !errors.Is(err, errFieldExpires) {
		return s, err
	}
	if err := out.Reset(); err != nil {
		return s, err
	}
	return c.write(ctx, out, mark, later)
}

func (c *Cut) write(ctx context.Context, out io.Writer, mark string, d rdb.Dialect) (Summary, error) {
	f := &file{FileWriter: rdb.NewFileWriter(out, d), Summary: Summary{Dialect: d}, libraries: map[string]bool{}, memory: c.memory}
	f.Aux(markField, mark)
	for i := range c.cut.Tablets {
		read := func(at parts.Cursor) ([]byte, parts.Cursor, error) {
			if err := f.Err(); err != nil { // also within a large value
				return nil, at, err
			}
			return c.cut.ReadPage(ctx, c.node, &c.cut.Tablets[i], at, "")
		}
		if err := f.addTablet(position{read: read}); err != nil {
			return f.Summary, cmp.Or(f.Err(), err)
		}
	}
	return f.Summary, f.Close()
}

// file is a file that is being written.
type file struct {
	*rdb.FileWriter
	Summary
	libraries map[string]bool // Redis refuses a file that has one twice
	memory    int64           // that of the Cut
}

func (f *file) addTablet(at position) error {
	for {
		item, err := at.next()
		if err != nil || item.Kind == 0 {
			return err
		}
		switch item.Kind {
		case parts.KeyItem:
			v, err := openValue(item, at)
			if err == nil {
				err = f.addValue(v)
			}
			if err = cmp.Or(v.err, err); err != nil {
				return fmt.Errorf("key %.100q: %w", v.key.Key, err)
			}
			at = v.end
			f.Keys++
		case parts.LibraryItem:
			if !f.libraries[string(item.Body)] {
				f.libraries[string(item.Body)] = true
				f.Library(item.Body)
			}
		case parts.LeafItem:
			return errLedger
		case parts.IndexesItem:
			f.LacksIndexes = true
		}
	}
}
