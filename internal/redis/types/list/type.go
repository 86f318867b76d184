// Package list is the type of lists.
// Package collection stores them. The invariants of package eval hold.
package list

import (
	"github.com/quorddb/quord/internal/redis/collection"
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/parts"
	"github.com/quorddb/quord/internal/redis/rdb"
	"github.com/quorddb/quord/internal/redis/record"
)

// Type describes lists.
var Type = eval.Type{
	Name: "list", Kind: record.List, Payload: rdb.List, Part: parts.List,
	Sections: []eval.Section{
		{Group: "list", Categories: eval.ListCategory, Specs: listCommands},
		{Group: "list", Categories: eval.ListCategory, Specs: blockingListCommands},
	},
	Encoding: func(eval.View, []byte, *record.Record) string { return "quicklist" },
	Dump:     dumpList, Restore: restoreList, NextPart: nextListPart, AddPart: addListPart, Len: listLen,
	Wakes: eval.OnChange, // a list can get more elements and fewer bytes at once, which matters to BLMOVEM
}

func listLen(v eval.View, key []byte) (int, bool) {
	l, ok := collection.OpenList(v, key)
	return l.Len(), ok
}

func dumpList(v eval.View, key []byte, _ *record.Record, out []byte) []byte {
	l, _ := collection.OpenList(v, key)
	room := eval.RoomForPayload(v)
	return rdb.AppendList(out, func(yield func([]byte) bool) {
		l.Each(0, func(value []byte) bool { return yield(value) && room.Take(0, value) })
	})
}

func restoreList(v eval.View, key []byte, value *rdb.Value) {
	l, _ := collection.OpenList(v, key)
	l.Fill(eval.CopiesOf(value))
	l.Save()
}

func nextListPart(v eval.View, key []byte, _ *record.Record, b *parts.Builder, at *[4]uint64) (last bool) {
	l, _ := collection.OpenList(v, key)
	last = true
	l.Each(int(min(at[0], uint64(l.Len()))), func(value []byte) bool {
		if last = b.Fits(len(value)); last {
			b.Text(value)
			at[0]++
		}
		return last
	})
	return last
}

func addListPart(v eval.View, key []byte, p *parts.Part) (problem string) {
	l, ok := collection.OpenList(v, key)
	switch {
	case !ok:
		return eval.ErrWrongType
	case p.Number == 0:
		l.Fill(p.Texts)
	default:
		for _, text := range p.Texts {
			l.Insert(l.Len(), text)
		}
	}
	l.Save()
	return ""
}
