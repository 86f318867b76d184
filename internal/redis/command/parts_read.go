package command

import (
	"github.com/quorddb/quord/internal/redis/collection"
	"github.com/quorddb/quord/internal/redis/parts"
	"github.com/quorddb/quord/internal/redis/record"
	"github.com/quorddb/quord/internal/redis/resp"
)

// pageWeight is the weight (see parts.Size) from which a page of a backup takes no further part. A key that is skipped counts, too.
const pageWeight = 1 << 20

// evalParts implements _parts cursor pattern. It returns the next cursor, and a page of items for a backup: keys that match the
// pattern, or the libraries. The empty pattern matches all keys.
func evalParts(v View, args [][]byte, out []byte) []byte {
	at, err := parts.DecodeCursor(args[1])
	switch {
	case err != nil:
		return resp.AppendError(out, "ERR "+err.Error())
	case len(args[2]) > MaxPattern:
		return resp.AppendError(out, PatternTooLong(args[2]))
	}
	p := page{view: v, at: at, pattern: args[2]}
	if at.Section == parts.Libraries {
		for _, text := range (catalog{v}).texts() {
			p.items = parts.Item{Kind: parts.LibraryItem, Body: text}.Append(p.items)
		}
		p.at = parts.Cursor{Section: parts.End}
	}
	defer v.Select(v.Selected())
	for p.at.Section < record.Databases && p.addDatabase() {
		p.at = parts.Cursor{Section: p.at.Section + 1}
	}
	return resp.AppendBulk(resp.AppendBulk(resp.AppendArray(out, 2), p.at.Append(nil)), p.items)
}

// page collects the parts of keys.
type page struct {
	view    View
	pattern []byte
	at      parts.Cursor // of the next part
	part    parts.Builder
	items   []byte
	weight  int
}

// addDatabase adds keys of the cursor's database, and reports whether it has reached the end.
func (p *page) addDatabase() (ended bool) {
	p.view.Select(p.at.Section)
	from, ended := p.at, true
	next := parts.Cursor{Section: from.Section, Slot: from.Slot, Hash: from.Hash}
	p.view.Scan(from.Slot, from.Hash, func(s uint16, hash uint64, key []byte, r record.Record) bool {
		if s != next.Slot || hash != next.Hash {
			next.Slot, next.Hash, next.Skip = s, hash, 0
		}
		p.at = next
		next.Skip++
		if s == from.Slot && hash == from.Hash && p.at.Skip <= from.Skip {
			if p.at.Skip < from.Skip {
				return true
			}
			p.at = from
		}
		ended = p.addKey(key, &r)
		return ended
	})
	return ended
}

// addKey adds the parts of a key from the cursor on, and reports whether the last one has fitted into the page.
func (p *page) addKey(key []byte, r *record.Record) bool {
	for p.weight < pageWeight {
		p.weight += parts.Overhead + len(key)
		if r.Expired(p.view.Now()) || len(p.pattern) > 0 && !Match(p.pattern, key) {
			return true
		}
		t := typeOf[r.Kind]
		p.part.Begin(t.Part, p.at.Part, r.ExpireAt)
		last := t.NextPart(p.view, key, r, &p.part, &p.at.Within)
		if p.part.Weight() > 0 { // all fields of a hash may have expired
			p.items = parts.Key{Database: p.at.Section, Name: key, Part: p.part.End(last)}.AppendItem(p.items)
			p.weight += p.part.Weight()
		}
		if last {
			return true
		}
		p.at.Part++
	}
	return false
}

// buildStreamPart is the NextPart of streams. within holds the number of the group from 1 on, or 0 for the entries; the number of its
// consumers in earlier parts; and the ID of the next entry or pending entry.
func buildStreamPart(v View, key []byte, _ *record.Record, b *parts.Builder, within *[4]uint64) (last bool) {
	x, _, _ := collection.OpenStream(v, key)
	last = true
	if within[0] == 0 {
		x.Range(collection.StreamID{Time: within[2], Seq: within[3]}, collection.LastStreamID, func(id collection.StreamID, f collection.Fields) bool {
			within[2], within[3] = id.Time, id.Seq
			if last = b.Fits(len(f)); last {
				b.Entry(id, f)
			}
			return last
		})
	}
	number := uint64(0)
	x.Groups(func(g collection.Group) {
		number++
		if !last || number < within[0] {
			return
		}
		if number > within[0] {
			*within = [4]uint64{number}
		}
		last = b.Fits(len(g.Name)) && addGroup(b, &g, within)
	})
	if last {
		b.Counters(parts.Counters{Last: x.Last, MaxDeleted: x.MaxDeleted, Added: x.Added})
	}
	return last
}

// addGroup adds a group from the cursor on, and reports whether all of it has fitted. Its first consumer or pending entry always does.
func addGroup(b *parts.Builder, g *collection.Group, within *[4]uint64) (whole bool) {
	b.Group(g)
	whole = true
	begun := b.Weight()
	takes := func(size int) bool {
		whole = whole && (b.Weight() == begun || b.Fits(size))
		return whole
	}
	number := uint64(0)
	g.Consumers(func(c collection.Consumer) {
		number++
		if number > within[1] && takes(len(c.Name)) {
			b.Consumer(&c)
			within[1]++
		}
	})
	if !whole {
		return false
	}
	g.Entries(collection.StreamID{Time: within[2], Seq: within[3]}, collection.LastStreamID, func(e collection.PendingEntry) bool {
		within[2], within[3] = e.ID.Time, e.ID.Seq
		if takes(len(e.Consumer)) {
			b.Pending(&e)
		}
		return whole
	})
	return whole
}

// evalCut is evaluated to confirm the leader, which replaces the reply (package cut).
func evalCut(_ View, _ [][]byte, out []byte) []byte { return resp.AppendNull(out) }
