package catalog

import (
	"slices"

	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/redis/search/schema"
)

// Names returns the names of the indexes, in order.
func (c *Catalog) Names() []string {
	names := make([]string, len(c.Indexes))
	for i, d := range c.Indexes {
		names[i] = d.Name
	}
	return names
}

// Needs returns the first format that has the options of all definitions.
func (c *Catalog) Needs() (needs format.Number) {
	for _, d := range c.Indexes {
		needs = max(needs, schema.Needs(d.Words))
	}
	return needs
}

// AliasesOf returns the aliases of an index, in order.
func (c *Catalog) AliasesOf(index string) (names []string) {
	for _, a := range c.Aliases {
		if a.Index == index {
			names = append(names, a.Name)
		}
	}
	return names
}

// Without returns the catalog without the indexes for which gone is true, and without their aliases.
func (c *Catalog) Without(gone func(index string) bool) *Catalog {
	return build(c.Version,
		slices.DeleteFunc(slices.Clone(c.Indexes), func(d *Definition) bool { return gone(d.Name) }),
		slices.DeleteFunc(slices.Clone(c.Aliases), func(a Alias) bool { return gone(a.Index) }))
}

// Merge returns the catalog with the indexes and aliases of another one. They take the place of those with the same names. The result may
// exceed the bounds of a catalog.
func (c *Catalog) Merge(other *Catalog) *Catalog {
	indexes := slices.DeleteFunc(slices.Clone(c.Indexes), func(d *Definition) bool { return other.Resolve(d.Name) != nil })
	aliases := slices.DeleteFunc(slices.Clone(c.Aliases), func(a Alias) bool { return other.Resolve(a.Name) != nil || other.alias(a.Index) >= 0 })
	return build(c.Version, append(indexes, other.Indexes...), append(aliases, other.Aliases...))
}
