package stream

import (
	"math"

	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/redis/collection"
)

// hasDeleted reports whether entries after an ID may have been deleted.
func hasDeleted(x *collection.Stream, after collection.StreamID) bool {
	if x.Length == 0 || x.MaxDeleted.IsZero() || after.Compare(x.MaxDeleted) > 0 {
		return false
	}
	first, _ := x.First()
	return first.Compare(x.MaxDeleted) <= 0
}

// entriesUpTo returns the number of entries that were ever added up to an ID, or -1 if it is unknown.
func entriesUpTo(x *collection.Stream, id collection.StreamID) int64 {
	last := id.Compare(x.Last)
	switch {
	case x.Added == 0:
		return 0
	case x.Length == 0 && last < 1, last == 0:
		return int64(x.Added)
	case last > 0:
		return -1
	}
	first, _ := x.First()
	if x.MaxDeleted.IsZero() || x.MaxDeleted.Compare(first) < 0 {
		switch id.Compare(first) {
		case -1:
			return int64(x.Added - x.Length)
		case 0:
			return int64(x.Added-x.Length) + 1
		}
	}
	return -1
}

// lag returns the number of entries that a group has not read yet. known is false if deleted entries make it unknown.
func lag(x *collection.Stream, g *collection.Group) (n int64, known bool) {
	exact := x.Format().Has(format.GroupLags)
	switch {
	case exact && (x.Length == 0 || g.Last == x.Last):
		return 0, true
	case exact && precedesAll(x, g.Last):
		return int64(x.Length), true
	case exact && g.Read > 0 && uint64(g.Read) > x.Added: // a client has set an impossible count
	case x.Added == 0:
		return 0, true
	case g.Read >= 0 && !hasDeleted(x, g.Last):
		return int64(x.Added) - g.Read, true
	}
	read := entriesUpTo(x, g.Last)
	return int64(x.Added) - read, read >= 0
}

// precedesAll reports whether an ID and all deleted entries lie before the first entry of a stream that is not empty.
func precedesAll(x *collection.Stream, id collection.StreamID) bool {
	first, _ := x.First()
	return id.Compare(first) < 0 && x.MaxDeleted.Compare(first) < 0
}

// readAfter returns a group's count of read entries after the delivery of its next entries, or -1 if it is unknown. Entries that were
// trimmed before their delivery count as read. At the end of the stream the count is right again, whatever it was before.
func readAfter(x *collection.Stream, g *collection.Group, ids []collection.StreamID) int64 {
	all := min(x.Added, math.MaxInt64)
	switch {
	case ids[len(ids)-1] == x.Last:
		return int64(all)
	case precedesAll(x, g.Last):
		return int64(min(x.Added-x.Length+uint64(len(ids)), all))
	case g.Read >= 0 && uint64(g.Read)+uint64(len(ids)) <= all && !hasDeleted(x, g.Last):
		return g.Read + int64(len(ids))
	}
	return -1
}
