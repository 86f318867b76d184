package str

import (
	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/longstring"
	"github.com/quorddb/quord/internal/redis/parts"
	"github.com/quorddb/quord/internal/redis/record"
)

// HasSpans reports whether a backup has a record as a parts.Bitmap. f is the format of the clusters that can restore the backup. No older
// format has strings beyond longstring.MaxPlain, so f does not matter for those.
func HasSpans(f format.Number, key []byte, r *record.Record) bool {
	if !longstring.HasPieces(r) {
		return false
	}
	length := longstring.Len(r)
	return length > longstring.MaxPlain || f.Has(format.LongBitmaps) && (length > longstring.Usual || longstring.IsSparse(key, r))
}

// NextSpan is like eval.Type.NextPart for a parts.Bitmap. at[0] is the offset of the span.
func NextSpan(v eval.View, key []byte, r *record.Record, b *parts.Builder, at *[4]uint64) (last bool) {
	s := longstring.Of(v, key, *r)
	span := parts.Span{From: int(min(at[0], uint64(s.Len()))), To: s.Len(), Weight: uint64(longstring.Weight(key, r))}
	weight := 0
	for offset, piece := range s.Stored(span.From, span.To) {
		if weight >= parts.Size {
			span.To = offset
			break
		}
		span.Add(offset, piece)
		weight += len(piece) + len(key) + parts.Overhead // the history repeats the key for each piece
	}
	b.Span(&span)
	at[0] = uint64(span.To)
	return span.To == s.Len()
}

// addSpan is the AddPart of a parts.Bitmap. A span can be added twice.
func addSpan(v eval.View, key []byte, span *parts.Span) (problem string) {
	s, _, ok := longstring.Open(v, key)
	if !ok {
		return eval.ErrWrongType
	}
	s.Extend(span.To)
	for offset, run := range span.Runs {
		s.Write(offset, run)
	}
	s.Save()
	return ""
}
