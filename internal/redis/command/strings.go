package command

import (
	"bytes"
	"strconv"

	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/redis/longstring"
	"github.com/quorddb/quord/internal/redis/record"
	"github.com/quorddb/quord/internal/redis/resp"
)

// stringAt returns the live string at key as a whole, even if it is stored in pieces. found is false if there is no key, and ok is
// false if the key holds another kind of value.
func stringAt(v View, key []byte) (r record.Record, found, ok bool) {
	r, found = v.Get(key)
	if r.Kind == record.String {
		r.Value, r.Elements = wholeString(v, key, &r), record.Elements{}
	}
	return r, found, !found || r.Kind == record.String
}

// wholeString returns the string in the record of key.
func wholeString(v View, key []byte, r *record.Record) []byte {
	if !longstring.HasPieces(r) {
		return r.Value
	}
	s := longstring.Of(v, key, *r)
	return s.Bytes(0, s.Len())
}

// appendString appends the string in the record of key as a bulk string.
func appendString(v View, key []byte, r *record.Record, out []byte) []byte {
	if !longstring.HasPieces(r) {
		return resp.AppendBulk(out, r.Value)
	}
	s := longstring.Of(v, key, *r)
	return appendPart(&s, 0, s.Len(), out)
}

// appendPart appends the bytes [from, to) of a string as a bulk string.
func appendPart(s *longstring.String, from, to int, out []byte) []byte {
	return append(s.Append(resp.AppendBulkHeader(out, to-from), from, to), '\r', '\n')
}

// stringEquals reports whether the record of key holds the string value.
func stringEquals(v View, key []byte, r *record.Record, value []byte) bool {
	return longstring.Len(r) == len(value) && bytes.Equal(wholeString(v, key, r), value)
}

func evalGet(v View, args [][]byte, out []byte) []byte {
	out, _, _ = appendValue(v, args[1], out)
	return out
}

// appendValue appends the reply to GET. ok is false if that is an error.
func appendValue(v View, key, out []byte) (_ []byte, found, ok bool) {
	r, found := v.Get(key)
	switch {
	case !found:
		return resp.AppendNull(out), false, true
	case r.Kind != record.String:
		return resp.AppendError(out, errWrongType), true, false
	case longstring.HasPieces(&r):
		return appendShared(v, key, r, out), true, true
	}
	return appendLong(v, out, r.Value), true, true
}

// LongValue is the minimum length in bytes of a value that is offered to a Lender.
const LongValue = 64 << 10

// Lender is a View that can send a long value without copying it into the reply.
type Lender interface {
	// Lend reports whether the View will send value and CRLF after the reply under construction, which ends with the
	// header of value.
	Lend(value []byte) bool
}

// Sharer is a Lender that gives all readers of a string with pieces the same copy.
type Sharer interface {
	// Share returns the string in the record of key, or nil if it shares none. It calls read if it has no copy.
	Share(key []byte, r record.Record, read func() []byte) []byte
}

// appendShared is like appendLong for the string with pieces in the record of key.
func appendShared(v View, key []byte, r record.Record, out []byte) []byte {
	if s, can := v.(Sharer); can && longstring.Len(&r) >= LongValue {
		if value := s.Share(key, r, func() []byte { return wholeString(v, key, &r) }); value != nil {
			return appendLong(v, out, value)
		}
	}
	return appendString(v, key, &r, out)
}

// appendLong appends a bulk string at the end of the reply. It lends a long value if the View is a Lender.
func appendLong(v View, out, value []byte) []byte {
	if len(value) >= LongValue {
		if l, can := v.(Lender); can && l.Lend(value) {
			return resp.AppendBulkHeader(out, len(value))
		}
	}
	return resp.AppendBulk(out, value)
}

// MaxReply is the maximum size in bytes of one tablet's part of an MGET reply. It is larger than the longest value, and
// smaller than the largest message between nodes. The limit is needed because a short command may name a long value a
// million times.
const MaxReply = 51 << 20

func evalMGet(v View, args [][]byte, out []byte) []byte {
	start := len(out)
	out = resp.AppendArray(out, len(args)-1)
	for _, key := range args[1:] {
		r, found := v.Get(key)
		if !found || r.Kind != record.String {
			out = resp.AppendNull(out)
			continue
		}
		if len(out)-start+longstring.Len(&r) > MaxReply {
			return resp.AppendError(out[:start], "ERR the values take more than "+strconv.Itoa(MaxReply)+
				" bytes in one tablet; ask for fewer keys at a time")
		}
		out = appendString(v, key, &r, out)
	}
	return out
}

func evalMSet(v View, args [][]byte, out []byte) []byte {
	for i := 1; i+1 < len(args); i += 2 {
		longstring.Put(v, args[i], record.Record{Kind: record.String, Value: args[i+1]})
		v.Notify(StringEvent, "set", args[i])
	}
	return resp.AppendOK(out)
}

func evalMSetNX(v View, args [][]byte, out []byte) []byte {
	for i := 1; i+1 < len(args); i += 2 {
		if _, found := v.Get(args[i]); found {
			return resp.AppendInt(out, 0)
		}
	}
	evalMSet(v, args, nil)
	return resp.AppendInt(out, 1)
}

func evalSetNX(v View, args [][]byte, out []byte) []byte {
	if _, found := v.Get(args[1]); found {
		return resp.AppendInt(out, 0)
	}
	longstring.Put(v, args[1], record.Record{Kind: record.String, Value: args[2]})
	v.Notify(StringEvent, "set", args[1])
	return resp.AppendInt(out, 1)
}

func evalGetSet(v View, args [][]byte, out []byte) []byte {
	out, _, ok := appendValue(v, args[1], out)
	if ok {
		longstring.Put(v, args[1], record.Record{Kind: record.String, Value: args[2]})
		v.Notify(StringEvent, "set", args[1])
	}
	return out
}

func evalGetDel(v View, args [][]byte, out []byte) []byte {
	out, found, ok := appendValue(v, args[1], out)
	if found && ok {
		v.Delete(args[1])
		v.Notify(GenericEvent, "del", args[1])
	}
	return out
}

func evalStrlen(v View, args [][]byte, out []byte) []byte {
	s, _, ok := longstring.Open(v, args[1])
	if !ok {
		return resp.AppendError(out, errWrongType)
	}
	return resp.AppendInt(out, int64(s.Len()))
}

func evalAppend(v View, args [][]byte, out []byte) []byte {
	s, found, ok := longstring.Open(v, args[1])
	if !ok {
		return resp.AppendError(out, errWrongType)
	}
	if !found {
		longstring.Put(v, args[1], record.Record{Kind: record.String, Value: args[2]})
		v.Notify(StringEvent, "append", args[1])
		return resp.AppendInt(out, int64(len(args[2])))
	}
	if s.Len() > v.MaxValue()-len(args[2]) {
		return resp.AppendError(out, withMaxValue(v, errTooLong))
	}
	length := s.Len() + len(args[2])
	s.Write(s.Len(), args[2])
	s.Save()
	v.Notify(StringEvent, "append", args[1])
	return resp.AppendInt(out, int64(length))
}

func evalGetRange(v View, args [][]byte, out []byte) []byte {
	start, ok1 := resp.ParseInt(args[2])
	end, ok2 := resp.ParseInt(args[3])
	if !ok1 || !ok2 {
		return resp.AppendError(out, errNotInteger)
	}
	s, _, ok := longstring.Open(v, args[1])
	if !ok {
		return resp.AppendError(out, errWrongType)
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
	if s.HasPieces() || to-from < s.Len()/2 { // lending a small part would keep the whole value in memory
		return appendPart(&s, from, to, out)
	}
	return appendLong(v, out, s.Bytes(from, to))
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

func evalSetRange(v View, args [][]byte, out []byte) []byte {
	offset, ok := resp.ParseInt(args[2])
	if !ok {
		return resp.AppendError(out, errNotInteger)
	}
	if offset < 0 {
		return resp.AppendError(out, errOffset)
	}
	s, _, ok := longstring.Open(v, args[1])
	if !ok {
		return resp.AppendError(out, errWrongType)
	}
	patch := args[3]
	if len(patch) == 0 {
		return resp.AppendInt(out, int64(s.Len()))
	}
	if offset > int64(redisMaxValue-len(patch)) {
		return resp.AppendError(out, errTooLong)
	}
	if offset > int64(v.MaxValue()-len(patch)) {
		return resp.AppendError(out, withMaxValue(v, errTooLong))
	}
	length := max(s.Len(), int(offset)+len(patch))
	s.Write(int(offset), patch)
	s.Save()
	v.Notify(StringEvent, "setrange", args[1])
	return resp.AppendInt(out, int64(length))
}
