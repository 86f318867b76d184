// Package str is the type of strings, with the commands on bitmaps and HyperLogLogs.
// Package longstring stores the long ones. The invariants of package eval hold.
package str

import (
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/longstring"
	"github.com/quorddb/quord/internal/redis/parts"
	"github.com/quorddb/quord/internal/redis/rdb"
	"github.com/quorddb/quord/internal/redis/record"
	"github.com/quorddb/quord/internal/redis/resp"
)

// Type describes strings, which also hold bitmaps and HyperLogLogs.
var Type = eval.Type{
	Name: "string", Kind: record.String, Payload: rdb.String, Part: parts.String,
	Sections: []eval.Section{
		{Group: "string", Categories: eval.StringCategory, Specs: stringCommands},
		{Group: "hyperloglog", Categories: eval.HyperLogLogCategory, Specs: hyperLogLogCommands},
		{Group: "bitmap", Categories: eval.BitmapCategory, Specs: bitmapCommands},
	},
	Encoding: stringEncoding, Dump: dumpString, Restore: restoreString, NextPart: nextStringPart, AddPart: addStringPart,
}

// Redis keeps a string of up to shortString bytes and its header in one piece of memory.
const shortString = 44

func stringEncoding(_ eval.View, _ []byte, r *record.Record) string {
	if longstring.HasPieces(r) || len(r.Value) > shortString {
		return "raw"
	}
	if _, ok := resp.ParseInt(r.Value); ok {
		return "int"
	}
	return "embstr"
}

func dumpString(v eval.View, key []byte, r *record.Record, out []byte) []byte {
	if longstring.Len(r) < longstring.Long || !longstring.HasPieces(r) {
		return rdb.AppendString(out, wholeString(v, key, r))
	}
	s := longstring.Of(v, key, *r)
	return rdb.AppendLongString(out, s.Len(), func(dst []byte) []byte { return s.Append(dst, 0, s.Len()) })
}

func restoreString(v eval.View, key []byte, value *rdb.Value) {
	longstring.PutSparse(v, key, value.Text())
}

func nextStringPart(v eval.View, key []byte, r *record.Record, b *parts.Builder, at *[4]uint64) (last bool) {
	s := longstring.Of(v, key, *r)
	from := int(min(at[0], uint64(s.Len())))
	b.Value(s.Bytes(from, from+parts.StringSize))
	at[0] += parts.StringSize
	return from+parts.StringSize >= s.Len()
}

func addStringPart(v eval.View, key []byte, p *parts.Part) (problem string) {
	if p.Span != nil {
		return addSpan(v, key, p.Span)
	}
	if p.Number == 0 {
		longstring.Put(v, key, record.Record{Kind: record.String, ExpireAt: p.ExpireAt, Value: p.Texts[0]})
		return ""
	}
	s, _, ok := longstring.Open(v, key)
	switch {
	case !ok:
		return eval.ErrWrongType
	case s.Len() > eval.RedisMaxValue-len(p.Texts[0]):
		return eval.ErrTooLong
	}
	s.Write(s.Len(), p.Texts[0])
	s.Save()
	return ""
}
