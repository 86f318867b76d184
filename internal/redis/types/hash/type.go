// Package hash is the type of hashes, with the expiry of fields.
// Package collection stores them. The invariants of package eval hold.
package hash

import (
	"github.com/quorddb/quord/internal/redis/collection"
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/parts"
	"github.com/quorddb/quord/internal/redis/rdb"
	"github.com/quorddb/quord/internal/redis/record"
)

// Type describes hashes.
var Type = eval.Type{
	Name: "hash", Kind: record.Hash, Payload: rdb.Hash, Part: parts.Hash,
	Sections: []eval.Section{
		{Group: "hash", Categories: eval.HashCategory, Specs: hashCommands},
		{Group: "hash", Categories: eval.HashCategory, Specs: hashExpiryCommands},
	},
	Encoding: hashEncoding, Dump: dumpHash, Restore: restoreHash, NextPart: nextHashPart, AddPart: addHashPart,
}

// compactHash is the most fields of a compact encoding in the default configuration of Redis.
const compactHash = 512

func hashEncoding(v eval.View, key []byte, _ *record.Record) string {
	h, _ := collection.OpenHash(v, key)
	compact := h.Len() <= compactHash
	if compact {
		h.Each(func(field, value []byte, _ int64) bool {
			compact = max(len(field), len(value)) <= eval.CompactElement
			return compact
		})
	}
	if compact {
		return "listpack"
	}
	return "hashtable"
}

func dumpHash(v eval.View, key []byte, r *record.Record, out []byte) []byte {
	h, _ := collection.OpenHash(v, key)
	room := eval.RoomForPayload(v)
	return rdb.AppendHash(out, r.PartsExpireAt != 0, func(yield func(rdb.Field) bool) {
		h.Each(func(field, value []byte, expiry int64) bool {
			return yield(rdb.Field{Name: field, Value: value, ExpireAt: expiry}) && room.Take(0, field, value)
		})
	})
}

func restoreHash(v eval.View, key []byte, value *rdb.Value) {
	h, _ := collection.OpenHash(v, key)
	var c eval.Copies
	fields := make([]collection.Field, 0, value.Len)
	for f := range value.Fields() {
		fields = append(fields, collection.Field{Name: c.Add(f.Name), Value: c.Add(f.Value), ExpireAt: f.ExpireAt})
	}
	h.Fill(fields)
	h.Save()
}

// nextHashPart keeps the fields with the same position in one part.
func nextHashPart(v eval.View, key []byte, _ *record.Record, b *parts.Builder, at *[4]uint64) (last bool) {
	h, _ := collection.OpenHash(v, key)
	last = true
	h.From(at[0], func(position uint64, field, value []byte, expiry int64) bool {
		last, at[0] = position == at[0] || b.Fits(len(field)+len(value)), position
		if last {
			b.Field(field, value, expiry)
		}
		return last
	})
	return last
}

func addHashPart(v eval.View, key []byte, p *parts.Part) (problem string) {
	h, ok := collection.OpenHash(v, key)
	switch {
	case !ok:
		return eval.ErrWrongType
	case p.Number == 0:
		h.Fill(p.Fields)
	default:
		for _, f := range p.Fields {
			h.Set(f.Name, f.Value, f.ExpireAt)
		}
	}
	h.Save()
	return ""
}
