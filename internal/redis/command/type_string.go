package command

import (
	"github.com/quorddb/quord/internal/redis/longstring"
	"github.com/quorddb/quord/internal/redis/parts"
	"github.com/quorddb/quord/internal/redis/rdb"
	"github.com/quorddb/quord/internal/redis/record"
	"github.com/quorddb/quord/internal/redis/resp"
)

// stringType describes strings, which also hold bitmaps and HyperLogLogs.
var stringType = Type{
	Name: "string", Kind: record.String, Payload: rdb.String, Part: parts.String,
	Sections: []Section{
		{Group: "string", Categories: StringCategory, Specs: stringCommands},
		{Group: "hyperloglog", Categories: HyperLogLogCategory, Specs: hyperLogLogCommands},
		{Group: "bitmap", Categories: BitmapCategory, Specs: bitmapCommands},
	},
	Encoding: stringEncoding, Dump: dumpString, Restore: restoreString, NextPart: nextStringPart, AddPart: addStringPart,
}

// Redis keeps a string of up to shortString bytes and its header in one piece of memory.
const shortString = 44

func stringEncoding(_ View, _ []byte, r *record.Record) string {
	if longstring.HasPieces(r) || len(r.Value) > shortString {
		return "raw"
	}
	if _, ok := resp.ParseInt(r.Value); ok {
		return "int"
	}
	return "embstr"
}

func dumpString(v View, key []byte, r *record.Record, out []byte) []byte {
	return rdb.AppendString(out, wholeString(v, key, r))
}

func restoreString(v View, key []byte, value *rdb.Value) {
	longstring.Put(v, key, record.Record{Kind: record.String, Value: value.Text()})
}

func nextStringPart(v View, key []byte, r *record.Record, b *parts.Builder, at *[4]uint64) (last bool) {
	s := longstring.Of(v, key, *r)
	from := int(min(at[0], uint64(s.Len())))
	b.Value(s.Bytes(from, from+parts.StringSize))
	at[0] += parts.StringSize
	return from+parts.StringSize >= s.Len()
}

func addStringPart(v View, key []byte, p *parts.Part) (problem string) {
	if p.Number == 0 {
		longstring.Put(v, key, record.Record{Kind: record.String, ExpireAt: p.ExpireAt, Value: p.Texts[0]})
		return ""
	}
	s, _, ok := longstring.Open(v, key)
	switch {
	case !ok:
		return errWrongType
	case s.Len() > redisMaxValue-len(p.Texts[0]):
		return errTooLong
	}
	s.Write(s.Len(), p.Texts[0])
	s.Save()
	return ""
}
