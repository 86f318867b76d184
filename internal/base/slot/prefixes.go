package slot

import (
	"slices"
	"strings"
)

// MayMove reports whether the move that is under way may give another slot to a key of a database with a prefix.
func (l *Layout) MayMove(database uint8, prefix string) bool {
	if !l.IsMoving() {
		return false
	}
	overlaps := func(other string) bool { return strings.HasPrefix(prefix, other) || strings.HasPrefix(other, prefix) }
	keptOnlyIn := func(a, b []Keyspace) bool {
		return slices.ContainsFunc(a, func(k Keyspace) bool {
			return !slices.Contains(b, k) && overlaps(k.Prefix) && (k.Prefix != "" || k.Database == database)
		})
	}
	learnedOnlyIn := func(a, b *Families) bool {
		return slices.ContainsFunc(a.Prefixes(), func(p string) bool { return overlaps(p) && !b.Has(p) })
	}
	return keptOnlyIn(l.Kept, l.Next) || keptOnlyIn(l.Next, l.Kept) || learnedOnlyIn(l.Families, l.NextFamilies) || learnedOnlyIn(l.NextFamilies, l.Families)
}
