package stream

import "github.com/quorddb/quord/internal/redis/collection"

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
	switch {
	case x.Added == 0:
		return 0, true
	case g.Read >= 0 && !hasDeleted(x, g.Last):
		return int64(x.Added) - g.Read, true
	}
	read := entriesUpTo(x, g.Last)
	return int64(x.Added) - read, read >= 0
}
