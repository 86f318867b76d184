package usage

import (
	"cmp"
	"math"
	"slices"
	"strings"

	"github.com/quorddb/quord/internal/base/admin"
)

const (
	// separators end the parts of a name.
	separators = ":/.-_|#"
	// A prefix has at most maxChildren longer ones in the tree. Below the first level, each has at least leastShare of the root's keys
	// or bytes. That bounds the tree to 200 prefixes on each level.
	maxChildren, leastShare = 30, 0.01
)

// key is a measured key. It stands for weight keys.
type key struct {
	name   string
	bytes  int64
	weight float64
}

// branch is a prefix with its keys, which are sorted by name.
type branch struct {
	admin.PrefixUsage
	keys []key
}

func newBranch(keys []key, database int, prefix string) branch {
	var count, bytes float64
	for _, k := range keys {
		count, bytes = count+k.weight, bytes+k.weight*float64(k.bytes)
	}
	return branch{admin.PrefixUsage{
		Database: database, Prefix: prefix, Keys: int64(math.Round(count)), Bytes: int64(math.Round(bytes)), Measured: int64(len(keys)),
		Children: []admin.PrefixUsage{},
	}, keys}
}

// tree returns the usage of keys that all have a prefix, with depth levels below it. It reorders the keys.
func tree(keys []key, database int, prefix string, depth int) admin.PrefixUsage {
	slices.SortFunc(keys, func(a, b key) int { return strings.Compare(a.name, b.name) })
	root := newBranch(keys, database, prefix)
	matters := func(b *branch) bool {
		return float64(b.Bytes) >= leastShare*float64(root.Bytes) || !b.IsKey && float64(b.Keys) >= leastShare*float64(root.Keys)
	}
	var grow func(b *branch, level int)
	grow = func(b *branch, level int) {
		if level > depth || b.IsKey {
			return
		}
		parts := b.divide()
		crowded := len(parts) > maxChildren
		isNoise := func(part branch) bool {
			if level == 1 {
				return crowded && part.IsKey && !matters(&part)
			}
			return !matters(&part) || crowded && part.Bytes*maxChildren < b.Bytes // such as one user of many
		}
		shown := slices.DeleteFunc(parts, isNoise)
		slices.SortStableFunc(shown, func(a, b branch) int { return cmp.Compare(b.Bytes, a.Bytes) })
		for _, part := range shown[:min(len(shown), maxChildren)] {
			grow(&part, level+1)
			b.Children = append(b.Children, part.PrefixUsage)
		}
	}
	grow(&root, 1)
	return root.PrefixUsage
}

// divide returns the groups of the branch's keys that share the next part of their names, each under its longest prefix. A group of one
// is that key. It is left out if it stands for others, whose names are unknown.
func (b *branch) divide() (parts []branch) {
	for rest := b.keys; len(rest) > 0; {
		name, n := rest[0].name, 1
		end := strings.IndexAny(name[len(b.Prefix):], separators)
		for end >= 0 && n < len(rest) && strings.HasPrefix(rest[n].name, name[:len(b.Prefix)+end+1]) {
			n++
		}
		switch {
		case n > 1:
			parts = append(parts, newBranch(rest[:n], b.Database, commonPrefix(name, rest[n-1].name)))
		case rest[0].weight == 1:
			part := newBranch(rest[:1], b.Database, name)
			part.IsKey = true
			parts = append(parts, part)
		}
		rest = rest[n:]
	}
	return parts
}

// commonPrefix returns the longest prefix of two names that ends with a separator.
func commonPrefix(a, b string) string {
	n := 0
	for n < min(len(a), len(b)) && a[n] == b[n] {
		n++
	}
	return a[:strings.LastIndexAny(a[:n], separators)+1]
}
