package command

import (
	"github.com/quorddb/quord/internal/redis/collection"
	"github.com/quorddb/quord/internal/redis/parts"
	"github.com/quorddb/quord/internal/redis/rdb"
	"github.com/quorddb/quord/internal/redis/record"
)

// hashType describes hashes.
var hashType = Type{
	Name: "hash", Kind: record.Hash, Payload: rdb.Hash, Part: parts.Hash,
	Sections: []Section{
		{Group: "hash", Categories: HashCategory, Specs: hashCommands},
		{Group: "hash", Categories: HashCategory, Specs: hashExpiryCommands},
	},
	Encoding: hashEncoding, Dump: dumpHash, Restore: restoreHash, NextPart: nextHashPart, AddPart: addHashPart,
}

// compactHash is the most fields of a compact encoding in the default configuration of Redis.
const compactHash = 512

func hashEncoding(v View, key []byte, _ *record.Record) string {
	h, _ := collection.OpenHash(v, key)
	compact := h.Len() <= compactHash
	if compact {
		h.Each(func(field, value []byte, _ int64) bool {
			compact = max(len(field), len(value)) <= CompactElement
			return compact
		})
	}
	if compact {
		return "listpack"
	}
	return "hashtable"
}

func dumpHash(v View, key []byte, r *record.Record, out []byte) []byte {
	h, _ := collection.OpenHash(v, key)
	return rdb.AppendHash(out, r.PartsExpireAt != 0, func(yield func(rdb.Field) bool) {
		h.Each(func(field, value []byte, expiry int64) bool {
			return yield(rdb.Field{Name: field, Value: value, ExpireAt: expiry})
		})
	})
}

func restoreHash(v View, key []byte, value *rdb.Value) {
	h, _ := collection.OpenHash(v, key)
	var c copies
	fields := make([]collection.Field, 0, value.Len)
	for f := range value.Fields() {
		fields = append(fields, collection.Field{Name: c.add(f.Name), Value: c.add(f.Value), ExpireAt: f.ExpireAt})
	}
	h.Fill(fields)
	h.Save()
}

// nextHashPart keeps the fields with the same position in one part.
func nextHashPart(v View, key []byte, _ *record.Record, b *parts.Builder, at *[4]uint64) (last bool) {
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

func addHashPart(v View, key []byte, p *parts.Part) (problem string) {
	h, ok := collection.OpenHash(v, key)
	switch {
	case !ok:
		return errWrongType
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
