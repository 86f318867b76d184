package str

import (
	"bytes"

	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/longstring"
	"github.com/quorddb/quord/internal/redis/record"
	"github.com/quorddb/quord/internal/redis/resp"
)

// At returns the live string at key as a whole, even if it is stored in pieces. found is false if there is no key, and ok is
// false if the key holds another kind of value.
func At(v eval.View, key []byte) (r record.Record, found, ok bool) {
	r, found = v.Get(key)
	if r.Kind == record.String {
		r.Value, r.Elements = wholeString(v, key, &r), record.Elements{}
	}
	return r, found, !found || r.Kind == record.String
}

// wholeString returns the string in the record of key.
func wholeString(v eval.View, key []byte, r *record.Record) []byte {
	if !longstring.HasPieces(r) {
		return r.Value
	}
	if value := shared(v, key, *r); value != nil {
		return value
	}
	return joinPieces(v, key, *r)
}

// joinPieces returns a new copy of the string with pieces in the record of key.
func joinPieces(v eval.View, key []byte, r record.Record) []byte {
	s := longstring.Of(v, key, r)
	return s.Bytes(0, s.Len())
}

// appendString appends the string in the record of key as a bulk string.
func appendString(v eval.View, key []byte, r *record.Record, out []byte) []byte {
	if !longstring.HasPieces(r) {
		return resp.AppendBulk(out, r.Value)
	}
	if value := shared(v, key, *r); value != nil {
		return resp.AppendBulk(out, value)
	}
	s := longstring.Of(v, key, *r)
	return appendPart(&s, 0, s.Len(), out)
}

// appendPart appends the bytes [from, to) of a string as a bulk string.
func appendPart(s *longstring.String, from, to int, out []byte) []byte {
	return append(s.Append(resp.AppendBulkHeader(out, to-from), from, to), '\r', '\n')
}

// stringEquals reports whether the record of key holds the string value.
func stringEquals(v eval.View, key []byte, r *record.Record, value []byte) bool {
	return longstring.Len(r) == len(value) && bytes.Equal(wholeString(v, key, r), value)
}

func Get(v eval.View, args [][]byte, out []byte) []byte {
	out, _, _ = appendValue(v, args[1], out)
	return out
}

// appendValue appends the reply to GET. ok is false if that is an error.
func appendValue(v eval.View, key, out []byte) (_ []byte, found, ok bool) {
	r, found := v.Get(key)
	switch {
	case !found:
		return resp.AppendNull(out), false, true
	case r.Kind != record.String:
		return resp.AppendError(out, eval.ErrWrongType), true, false
	case longstring.HasPieces(&r):
		if problem := CheckReply(v, longstring.Len(&r)); problem != "" {
			return resp.AppendError(out, problem), true, false
		}
		return appendShared(v, key, r, out), true, true
	}
	return eval.AppendLong(v, out, r.Value), true, true
}

// appendShared is like eval.AppendLong for the string with pieces in the record of key.
func appendShared(v eval.View, key []byte, r record.Record, out []byte) []byte {
	if value := shared(v, key, r); value != nil {
		return eval.AppendLong(v, out, value)
	}
	return appendString(v, key, &r, out)
}

// shared returns the copy that all readers have of the string with pieces in the record of key, or nil if the View shares none.
func shared(v eval.View, key []byte, r record.Record) []byte {
	s, can := v.(eval.Sharer)
	if !can || longstring.Len(&r) < eval.LongValue || longstring.Len(&r) > longstring.MaxPlain {
		return nil
	}
	return s.Share(key, r, func() []byte { return joinPieces(v, key, r) })
}

func evalMSet(v eval.View, args [][]byte, out []byte) []byte {
	for i := 1; i+1 < len(args); i += 2 {
		longstring.Put(v, args[i], record.Record{Kind: record.String, Value: args[i+1]})
		v.Notify(eval.StringEvent, "set", args[i])
	}
	return resp.AppendOK(out)
}

func evalMSetNX(v eval.View, args [][]byte, out []byte) []byte {
	for i := 1; i+1 < len(args); i += 2 {
		if _, found := eval.Peek(v, args[i]); found {
			return resp.AppendInt(out, 0)
		}
	}
	evalMSet(v, args, nil)
	return resp.AppendInt(out, 1)
}

func evalSetNX(v eval.View, args [][]byte, out []byte) []byte {
	if _, found := eval.Peek(v, args[1]); found {
		return resp.AppendInt(out, 0)
	}
	longstring.Put(v, args[1], record.Record{Kind: record.String, Value: args[2]})
	v.Notify(eval.StringEvent, "set", args[1])
	return resp.AppendInt(out, 1)
}

func evalGetSet(v eval.View, args [][]byte, out []byte) []byte {
	out, _, ok := appendValue(v, args[1], out)
	if ok {
		longstring.Put(v, args[1], record.Record{Kind: record.String, Value: args[2]})
		v.Notify(eval.StringEvent, "set", args[1])
	}
	return out
}

func evalGetDel(v eval.View, args [][]byte, out []byte) []byte {
	out, found, ok := appendValue(v, args[1], out)
	if found && ok {
		v.Delete(args[1])
		v.Notify(eval.GenericEvent, "del", args[1])
	}
	return out
}

func evalStrlen(v eval.View, args [][]byte, out []byte) []byte {
	s, _, ok := longstring.Open(v, args[1])
	if !ok {
		return resp.AppendError(out, eval.ErrWrongType)
	}
	return resp.AppendInt(out, int64(s.Len()))
}

func evalAppend(v eval.View, args [][]byte, out []byte) []byte {
	s, found, ok := longstring.Open(v, args[1])
	if !ok {
		return resp.AppendError(out, eval.ErrWrongType)
	}
	if !found {
		longstring.Put(v, args[1], record.Record{Kind: record.String, Value: args[2]})
		v.Notify(eval.StringEvent, "append", args[1])
		return resp.AppendInt(out, int64(len(args[2])))
	}
	if s.Len() > v.MaxValue()-len(args[2]) {
		return resp.AppendError(out, eval.WithMaxValue(v, eval.ErrTooLong))
	}
	length := s.Len() + len(args[2])
	s.Write(s.Len(), args[2])
	s.Save()
	v.Notify(eval.StringEvent, "append", args[1])
	return resp.AppendInt(out, int64(length))
}

func evalGetRange(v eval.View, args [][]byte, out []byte) []byte {
	start, ok1 := resp.ParseInt(args[2])
	end, ok2 := resp.ParseInt(args[3])
	if !ok1 || !ok2 {
		return resp.AppendError(out, eval.ErrNotInteger)
	}
	s, _, ok := longstring.Open(v, args[1])
	if !ok {
		return resp.AppendError(out, eval.ErrWrongType)
	}
	size := int64(s.Len())
	if start < 0 && end < 0 && start > end {
		return resp.AppendBulk(out, "")
	}
	start, end = fromEnd(start, size), min(fromEnd(end, size), size-1)
	if start > end {
		return resp.AppendBulk(out, "")
	}
	from, to := int(start), int(end)+1
	if problem := CheckReply(v, to-from); problem != "" {
		return resp.AppendError(out, problem)
	}
	if s.HasPieces() || to-from < s.Len()/2 { // lending a small part would keep the whole value in memory
		return appendPart(&s, from, to, out)
	}
	return eval.AppendLong(v, out, s.Bytes(from, to))
}

// fromEnd converts an index that may count from the end into one from the start, at least 0.
func fromEnd(i, size int64) int64 {
	if i < 0 {
		i += size
	}
	return max(i, 0)
}

// maxReach is larger than every possible MaxValue in bytes.
const maxReach = 64 << 20

// reachOfSetRange is the Reach of SETRANGE.
func reachOfSetRange(args [][]byte, f format.Number) int {
	offset, ok := resp.ParseInt(args[2])
	if f.Has(format.StringPieces) || !ok || offset < 0 || offset > maxReach {
		return 0
	}
	return int(offset)
}

func evalSetRange(v eval.View, args [][]byte, out []byte) []byte {
	offset, ok := resp.ParseInt(args[2])
	if !ok {
		return resp.AppendError(out, eval.ErrNotInteger)
	}
	if offset < 0 {
		return resp.AppendError(out, errOffset)
	}
	s, _, ok := longstring.Open(v, args[1])
	if !ok {
		return resp.AppendError(out, eval.ErrWrongType)
	}
	patch := args[3]
	if len(patch) == 0 {
		return resp.AppendInt(out, int64(s.Len()))
	}
	if offset > int64(eval.RedisMaxValue-len(patch)) {
		return resp.AppendError(out, eval.ErrTooLong)
	}
	inside := offset <= int64(s.Len()-len(patch)) && v.Format().Has(format.LongBitmaps)
	if offset > int64(v.MaxValue()-len(patch)) && !inside {
		return resp.AppendError(out, eval.WithMaxValue(v, eval.ErrTooLong))
	}
	length := max(s.Len(), int(offset)+len(patch))
	s.Write(int(offset), patch)
	s.Save()
	v.Notify(eval.StringEvent, "setrange", args[1])
	return resp.AppendInt(out, int64(length))
}

const errOffset = "ERR offset is out of range"

// evalDelIfEq removes a string if it has the given value. Programs release a lock with it only if they still hold it.
func evalDelIfEq(v eval.View, args [][]byte, out []byte) []byte {
	r, found := v.Get(args[1])
	switch {
	case found && r.Kind != record.String:
		return resp.AppendError(out, eval.ErrWrongType)
	case !found || !stringEquals(v, args[1], &r, args[2]):
		return resp.AppendInt(out, 0)
	}
	v.Delete(args[1])
	v.Notify(eval.GenericEvent, "del", args[1])
	return resp.AppendInt(out, 1)
}

// put stores r, or deletes the key if r has already expired, as Redis does.
func put(v eval.View, key []byte, r record.Record) {
	if r.ExpireAt != 0 && r.Expired(v.Now()) { // see Set
		v.Delete(key)
		return
	}
	longstring.Put(v, key, r)
}
