// Package zset is the type of sorted sets, with the commands on places.
// Package collection stores them. The invariants of package eval hold.
package zset

import (
	"github.com/quorddb/quord/internal/redis/collection"
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/parts"
	"github.com/quorddb/quord/internal/redis/rdb"
	"github.com/quorddb/quord/internal/redis/record"
)

// Type describes sorted sets, which also hold places.
var Type = eval.Type{
	Name: "zset", Kind: record.SortedSet, Payload: rdb.SortedSet, Part: parts.SortedSet,
	Sections: []eval.Section{
		{Group: "sorted-set", Categories: eval.SortedSetCategory, Specs: sortedSetCommands},
		{Group: "sorted-set", Categories: eval.SortedSetCategory, Specs: sortedCombinations},
		{Group: "sorted-set", Categories: eval.SortedSetCategory, Specs: blockingSortedSetCommands},
		{Group: "geo", Categories: eval.GeoCategory, Specs: geoCommands},
	},
	Encoding: sortedSetEncoding, Dump: dumpSortedSet, Restore: restoreSortedSet, NextPart: nextSortedSetPart, AddPart: addSortedSetPart,
	Wakes: eval.OnGrowth, Len: sortedSetLen,
}

func sortedSetLen(v eval.View, key []byte) (int, bool) {
	z, ok := collection.OpenSortedSet(v, key)
	return z.Len(), ok
}

// compactSortedSet is the most members of a compact encoding in the default configuration of Redis.
const compactSortedSet = 128

func sortedSetEncoding(v eval.View, key []byte, _ *record.Record) string {
	z, _ := collection.OpenSortedSet(v, key)
	compact := z.Len() <= compactSortedSet
	if compact {
		z.Ascend(collection.First, collection.Last, func(member []byte, _ float64) bool {
			compact = len(member) <= eval.CompactElement
			return compact
		})
	}
	if compact {
		return "listpack"
	}
	return "skiplist"
}

func dumpSortedSet(v eval.View, key []byte, _ *record.Record, out []byte) []byte {
	z, _ := collection.OpenSortedSet(v, key)
	const scoreBytes = 8
	room := eval.RoomForPayload(v)
	return rdb.AppendSortedSet(out, func(yield func([]byte, float64) bool) {
		z.Ascend(collection.First, collection.Last, func(member []byte, score float64) bool {
			return yield(member, score) && room.Take(scoreBytes, member)
		})
	})
}

func restoreSortedSet(v eval.View, key []byte, value *rdb.Value) {
	var all scoredMembers
	for member, score := range value.Members() {
		all.add(member, score)
	}
	z, _ := collection.OpenSortedSet(v, key)
	z.Fill(all.list)
	z.Save()
}

func nextSortedSetPart(v eval.View, key []byte, _ *record.Record, b *parts.Builder, at *[4]uint64) (last bool) {
	z, _ := collection.OpenSortedSet(v, key)
	last = true
	z.Ascend(z.Index(int(min(at[0], uint64(z.Len())))), collection.Last, func(member []byte, score float64) bool {
		if last = b.Fits(len(member)); last {
			b.Member(member, score)
			at[0]++
		}
		return last
	})
	return last
}

func addSortedSetPart(v eval.View, key []byte, p *parts.Part) (problem string) {
	z, ok := collection.OpenSortedSet(v, key)
	switch {
	case !ok:
		return eval.ErrWrongType
	case p.Number == 0:
		z.Fill(p.Members)
	default:
		for _, m := range p.Members {
			z.Add(m.Member, m.Score)
		}
	}
	z.Save()
	return ""
}
