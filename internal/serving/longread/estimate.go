package longread

import (
	"github.com/quorddb/quord/internal/redis/collection"
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/longstring"
	"github.com/quorddb/quord/internal/redis/record"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/replica/tablet"
)

// VeryLong reports whether commands read so many elements of a replica that only the leader should evaluate them.
func (l *Reads) VeryLong(g *tablet.Group, commands []request.Command) bool {
	return l.mayTakeLong(g, commands, singleElements)
}

// mayTakeLong reports whether commands without a bound on their time read collections with at least so many elements.
func (l *Reads) mayTakeLong(g *tablet.Group, commands []request.Command, elements int64) bool {
	total := int64(0)
	for _, cmd := range commands {
		if cmd.Spec.Flags&eval.Nested == 0 {
			total += l.elementsRead(g, cmd.Spec, cmd.Database, cmd.Args, elements)
			continue
		}
		cmd.Each(func(s *eval.Spec, database uint8, args [][]byte) {
			total += 1 + l.elementsRead(g, s, database, args, elements)
		})
	}
	return total >= elements
}

// elementsRead estimates how many elements a command reads, up to enough. 256 bytes count as another element. A command with several
// keys may look up the elements of each in all others. The time of a fast command depends on the number of its arguments, and on the long
// strings that it copies.
func (l *Reads) elementsRead(g *tablet.Group, s *eval.Spec, database uint8, args [][]byte, enough int64) int64 {
	switch {
	case s.Flags&eval.Internal != 0:
		return 0
	case s.Flags&eval.Fast != 0:
		read := int64(len(args))
		s.EachKey(database, args, func(_ uint8, key []byte) bool {
			read += int64(l.cfg.Long.SizeFor(s, key)) / 256
			return true
		})
		return read
	}
	least := int64(0)
	if s.IsScript() || s.Name == "lcs" { // they may take long on short values
		least = longElements
	}
	lookups, keys, read := int64(0), int64(0), int64(0)
	s.EachKey(database, args, func(database uint8, key []byte) bool {
		stored := record.AppendKey(nil, g.Databases().Stored(database), g.Layout().Slot(database, key), key)
		b, err := l.cfg.Store.Get(stored)
		lookups++
		if err != nil {
			return lookups < enough
		}
		keys++
		read += int64(len(b)) / 256
		r, err := record.Decode(stored, b)
		if err == nil && longstring.HasPieces(&r) {
			read += int64(longstring.Len(&r)) / 256
		} else if err == nil && r.Kind != record.String {
			read += collection.Len(&r) + collection.ElementBytes(&r)/256
		}
		return max(lookups, keys*read) < enough
	})
	return max(lookups, keys*read, least)
}
