package command

import (
	"cmp"
	"slices"

	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/parts"
	"github.com/quorddb/quord/internal/redis/record"
	"github.com/quorddb/quord/internal/redis/resp"
	indexes "github.com/quorddb/quord/internal/redis/search/catalog"
	"github.com/quorddb/quord/internal/redis/types/str"
)

// pageWeight is the weight (see parts.Size) from which a page of a backup takes no further part. A key that is skipped counts, too.
const pageWeight = 1 << 20

// evalParts implements _parts cursor pattern. It returns the next cursor, and a page of items for a backup: keys that match the
// pattern, or the libraries and indexes. The empty pattern matches all keys.
func evalParts(v eval.View, args [][]byte, out []byte) []byte {
	at, err := parts.DecodeCursor(args[1])
	switch {
	case err != nil:
		return resp.AppendError(out, "ERR "+err.Error())
	case len(args[2]) > eval.MaxPattern:
		return resp.AppendError(out, eval.PatternTooLong(args[2]))
	}
	p := page{view: v, at: at, pattern: args[2], format: cmp.Or(v.ScriptLimits().Format, v.Format())}
	if at.Section == parts.Libraries {
		for _, text := range (catalog{v}).texts() {
			p.items = parts.Item{Kind: parts.LibraryItem, Body: text}.Append(p.items)
		}
		if commands := indexes.Empty.Commands(Indexes(v)); len(commands) > 0 {
			p.items = parts.Indexes(commands).Append(p.items)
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
	view    eval.View
	format  format.Number // of the tablet, whose release must be able to read the page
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
		if r.Expired(p.view.Now()) || len(p.pattern) > 0 && !eval.Match(p.pattern, key) {
			return true
		}
		kind, next := typeOf[r.Kind].Part, typeOf[r.Kind].NextPart
		if str.HasSpans(p.format, key, r) {
			kind, next = parts.Bitmap, str.NextSpan
		}
		p.part.Begin(kind, p.at.Part, r.ExpireAt)
		last := next(p.view, key, r, &p.part, &p.at.Within)
		if p.part.Weight() > 0 { // all fields of a hash may have expired
			p.makeRoom()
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

// makeRoom allocates a whole page at once when the page is no longer short. To grow it step by step would copy it five times.
func (p *page) makeRoom() {
	if len(p.items) > pageWeight/64 && cap(p.items) < pageWeight {
		p.items = slices.Grow(p.items, pageWeight+pageWeight/16)
	}
}

// evalCut is evaluated to confirm the leader, which replaces the reply (package cut).
func evalCut(_ eval.View, _ [][]byte, out []byte) []byte { return resp.AppendNull(out) }
