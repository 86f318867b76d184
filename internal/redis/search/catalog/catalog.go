// Package catalog holds the definitions of all indexes and their aliases. They are all that tablets replicate for search: each replica
// derives the content of the indexes from its keys.
//
// A definition is kept as the words of its FT.CREATE. Replicas evaluate Change in the log, so its results are part of the format.
//
// # Format
//
// Numbers are uvarints, and a text has its length before it:
//
//	version
//	number of indexes; for each, in the order of the names: name, number of words, each word
//	number of aliases; for each, in the order of the names: name, the name of its index
//
// Concurrency: A Catalog is immutable, and any goroutine may use it. The package is pure.
package catalog

import (
	"encoding/binary"
	"errors"
	"slices"
	"strings"
	"sync"

	"github.com/zeebo/xxh3"

	"github.com/quorddb/quord/internal/base/codec"
	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/redis/search/schema"
)

// Catalog is a set of indexes and aliases.
type Catalog struct {
	// Version counts the changes. It identifies the newest catalog if a recovery has left tablets with different ones.
	Version uint64
	// Digest is a hash of the indexes and aliases. It does not cover Version.
	Digest  uint64
	Indexes []*Definition
	Aliases []Alias
}

// Definition defines one index.
type Definition struct {
	Name string
	// Words are those of FT.CREATE after the name.
	Words []string
	// Index returns the parsed words. It parses them once.
	Index func() (*schema.Index, error)
}

// Alias is another name of an index.
type Alias struct{ Name, Index string }

// Empty is the catalog of a tablet that has never had an index.
var Empty = build(0, nil, nil)

func define(f format.Number, name string, words []string) *Definition {
	return &Definition{name, words, sync.OnceValues(func() (*schema.Index, error) { return schema.ParseIn(f, name, words) })}
}

// Equal reports whether two definitions have the same name and words. o may be nil.
func (d *Definition) Equal(o *Definition) bool {
	return o != nil && d.Name == o.Name && slices.Equal(d.Words, o.Words)
}

// build returns a catalog that keeps the given slices. The caller must not change them afterwards.
func build(version uint64, indexes []*Definition, aliases []Alias) *Catalog {
	slices.SortFunc(indexes, func(a, b *Definition) int { return strings.Compare(a.Name, b.Name) })
	slices.SortFunc(aliases, func(a, b Alias) int { return strings.Compare(a.Name, b.Name) })
	c := &Catalog{Version: version, Indexes: indexes, Aliases: aliases}
	c.Digest = xxh3.Hash(c.appendContent(nil))
	return c
}

// Find returns the index with the given name, or nil. It ignores aliases.
func (c *Catalog) Find(name string) *Definition {
	i, found := slices.BinarySearchFunc(c.Indexes, name, func(d *Definition, name string) int { return strings.Compare(d.Name, name) })
	if !found {
		return nil
	}
	return c.Indexes[i]
}

// Resolve returns the index with a name or an alias, or nil.
func (c *Catalog) Resolve(name string) *Definition {
	if i := c.alias(name); i >= 0 {
		name = c.Aliases[i].Index
	}
	return c.Find(name)
}

// alias returns the position of an alias, or -1.
func (c *Catalog) alias(name string) int {
	i, found := slices.BinarySearchFunc(c.Aliases, name, func(a Alias, name string) int { return strings.Compare(a.Name, name) })
	if !found {
		return -1
	}
	return i
}

// Append appends the encoded catalog.
func (c *Catalog) Append(dst []byte) []byte {
	return c.appendContent(binary.AppendUvarint(dst, c.Version))
}

func (c *Catalog) appendContent(dst []byte) []byte {
	dst = binary.AppendUvarint(dst, uint64(len(c.Indexes)))
	for _, d := range c.Indexes {
		dst = binary.AppendUvarint(appendText(dst, d.Name), uint64(len(d.Words)))
		for _, word := range d.Words {
			dst = appendText(dst, word)
		}
	}
	dst = binary.AppendUvarint(dst, uint64(len(c.Aliases)))
	for _, a := range c.Aliases {
		dst = appendText(appendText(dst, a.Name), a.Index)
	}
	return dst
}

func appendText(dst []byte, text string) []byte {
	return append(binary.AppendUvarint(dst, uint64(len(text))), text...)
}

// ErrDamaged is returned by Decode for bytes that Append has not written.
var ErrDamaged = errors.New("the definitions of the indexes are damaged")

// Decode decodes the output of Append. It does not parse the definitions.
func Decode(b []byte) (*Catalog, error) {
	r := codec.NewReader(b)
	version := r.Uvarint()
	indexes := make([]*Definition, r.Count(2))
	for i := range indexes {
		name := string(r.Blob())
		words := make([]string, r.Count(1))
		for j := range words {
			words[j] = string(r.Blob())
		}
		indexes[i] = define(schema.LatestGrammar, name, words)
	}
	aliases := make([]Alias, r.Count(2))
	for i := range aliases {
		aliases[i] = Alias{string(r.Blob()), string(r.Blob())}
	}
	if !r.Done() {
		return nil, ErrDamaged
	}
	return build(version, indexes, aliases), nil
}
