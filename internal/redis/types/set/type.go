// Package set is the type of sets.
// Package collection stores them. The invariants of package eval hold.
package set

import (
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/parts"
	"github.com/quorddb/quord/internal/redis/rdb"
	"github.com/quorddb/quord/internal/redis/record"
)

// Type describes sets.
var Type = eval.Type{
	Name: "set", Kind: record.Set, Payload: rdb.Set, Part: parts.Set,
	Sections: []eval.Section{{Group: "set", Categories: eval.SetCategory, Specs: setCommands}},
	Encoding: setEncoding, Dump: dumpSet, Restore: restoreSet, NextPart: nextSetPart, AddPart: addSetPart,
}

// compactSet is the most members of a compact encoding in the default configuration of Redis.
const compactSet = 512

func setEncoding(v eval.View, key []byte, _ *record.Record) string {
	if s, _ := openSet(v, key); isCompact(&s) {
		return "intset"
	}
	return "hashtable"
}

func dumpSet(v eval.View, key []byte, _ *record.Record, out []byte) []byte {
	s, _ := openSet(v, key)
	room := eval.RoomForPayload(v)
	return rdb.AppendSet(out, func(yield func([]byte) bool) {
		s.Each(func(member, _ []byte) bool { return yield(member) && room.Take(0, member) })
	})
}

func restoreSet(v eval.View, key []byte, value *rdb.Value) {
	members := eval.CopiesOf(value)
	s, _ := openSet(v, key)
	s.Fill(len(members), func(i int) []byte { return members[i] }, noValue)
	s.Save()
}

// nextSetPart keeps the members with the same position in one part.
func nextSetPart(v eval.View, key []byte, _ *record.Record, b *parts.Builder, at *[4]uint64) (last bool) {
	s, _ := openSet(v, key)
	last = true
	s.From(at[0], func(position uint64, member, _ []byte) bool {
		last, at[0] = position == at[0] || b.Fits(len(member)), position
		if last {
			b.Text(member)
		}
		return last
	})
	return last
}

func addSetPart(v eval.View, key []byte, p *parts.Part) (problem string) {
	s, ok := openSet(v, key)
	switch {
	case !ok:
		return eval.ErrWrongType
	case p.Number == 0:
		s.Fill(len(p.Texts), func(i int) []byte { return p.Texts[i] }, noValue)
	default:
		for _, member := range p.Texts {
			s.Put(member, nil)
		}
	}
	s.Save()
	return ""
}
