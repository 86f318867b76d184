package command

import (
	"strconv"

	"github.com/quorddb/quord/internal/redis/record"
	"github.com/quorddb/quord/internal/redis/resp"
)

// stringAt returns the live string at key. found is false if there is no key, and ok is false if the key holds another
// kind of value.
func stringAt(v View, key []byte) (r record.Record, found, ok bool) {
	r, found = v.Get(key)
	return r, found, !found || r.Kind == record.String
}

func evalGet(v View, args [][]byte, out []byte) []byte {
	out, _, _, _ = appendValue(v, args[1], out)
	return out
}

// appendValue appends the reply to GET. ok is false if that is an error.
func appendValue(v View, key, out []byte) (_ []byte, r record.Record, found, ok bool) {
	r, found, ok = stringAt(v, key)
	switch {
	case !ok:
		out = resp.AppendError(out, errWrongType)
	case !found:
		out = resp.AppendNull(out)
	default:
		out = appendLong(v, out, r.Value)
	}
	return out, r, found, ok
}

// LongValue is the minimum length in bytes of a value that is offered to a Lender.
const LongValue = 64 << 10

// Lender is a View that can send a long value without copying it into the reply.
type Lender interface {
	// Lend reports whether the View will send value and CRLF after the reply under construction, which ends with the
	// header of value.
	Lend(value []byte) bool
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
		r, found, ok := stringAt(v, key)
		if !found || !ok {
			out = resp.AppendNull(out)
			continue
		}
		if len(out)-start+len(r.Value) > MaxReply {
			return resp.AppendError(out[:start], "ERR the values take more than "+strconv.Itoa(MaxReply)+
				" bytes in one tablet; ask for fewer keys at a time")
		}
		out = resp.AppendBulk(out, r.Value)
	}
	return out
}

func evalMSet(v View, args [][]byte, out []byte) []byte {
	for i := 1; i+1 < len(args); i += 2 {
		v.Put(args[i], record.Record{Kind: record.String, Value: args[i+1]})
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
	v.Put(args[1], record.Record{Kind: record.String, Value: args[2]})
	v.Notify(StringEvent, "set", args[1])
	return resp.AppendInt(out, 1)
}

func evalGetSet(v View, args [][]byte, out []byte) []byte {
	out, _, _, ok := appendValue(v, args[1], out)
	if ok {
		v.Put(args[1], record.Record{Kind: record.String, Value: args[2]})
		v.Notify(StringEvent, "set", args[1])
	}
	return out
}

func evalGetDel(v View, args [][]byte, out []byte) []byte {
	out, _, found, ok := appendValue(v, args[1], out)
	if found && ok {
		v.Delete(args[1])
		v.Notify(GenericEvent, "del", args[1])
	}
	return out
}

func evalStrlen(v View, args [][]byte, out []byte) []byte {
	r, _, ok := stringAt(v, args[1])
	if !ok {
		return resp.AppendError(out, errWrongType)
	}
	return resp.AppendInt(out, int64(len(r.Value)))
}

func evalAppend(v View, args [][]byte, out []byte) []byte {
	r, found, ok := stringAt(v, args[1])
	if !ok {
		return resp.AppendError(out, errWrongType)
	}
	if !found {
		v.Put(args[1], record.Record{Kind: record.String, Value: args[2]})
		v.Notify(StringEvent, "append", args[1])
		return resp.AppendInt(out, int64(len(args[2])))
	}
	if len(r.Value) > v.MaxValue()-len(args[2]) {
		return resp.AppendError(out, withMaxValue(v, errTooLong))
	}
	value := make([]byte, 0, len(r.Value)+len(args[2]))
	value = append(append(value, r.Value...), args[2]...)
	v.Put(args[1], record.Record{Kind: record.String, ExpireAt: r.ExpireAt, Value: value})
	v.Notify(StringEvent, "append", args[1])
	return resp.AppendInt(out, int64(len(value)))
}

func evalGetRange(v View, args [][]byte, out []byte) []byte {
	start, ok1 := resp.ParseInt(args[2])
	end, ok2 := resp.ParseInt(args[3])
	if !ok1 || !ok2 {
		return resp.AppendError(out, errNotInteger)
	}
	r, _, ok := stringAt(v, args[1])
	if !ok {
		return resp.AppendError(out, errWrongType)
	}
	size := int64(len(r.Value))
	if start < 0 && end < 0 && start > end {
		return resp.AppendBulk(out, "")
	}
	start, end = fromEnd(start, size), min(fromEnd(end, size), size-1)
	if start > end {
		return resp.AppendBulk(out, "")
	}
	if part := r.Value[start : end+1]; len(part) < len(r.Value)/2 {
		return resp.AppendBulk(out, part) // lending a small part would keep the whole value in memory
	}
	return appendLong(v, out, r.Value[start:end+1])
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
func reachOfSetRange(args [][]byte) int {
	offset, ok := resp.ParseInt(args[2])
	if !ok || offset < 0 || offset > maxReach {
		return 0 // evaluation will refuse it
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
	r, _, ok := stringAt(v, args[1])
	if !ok {
		return resp.AppendError(out, errWrongType)
	}
	patch := args[3]
	if len(patch) == 0 {
		return resp.AppendInt(out, int64(len(r.Value)))
	}
	if offset > int64(redisMaxValue-len(patch)) {
		return resp.AppendError(out, errTooLong)
	}
	if offset > int64(v.MaxValue()-len(patch)) {
		return resp.AppendError(out, withMaxValue(v, errTooLong))
	}
	value := make([]byte, max(len(r.Value), int(offset)+len(patch)))
	copy(value, r.Value)
	copy(value[offset:], patch)
	v.Put(args[1], record.Record{Kind: record.String, ExpireAt: r.ExpireAt, Value: value})
	v.Notify(StringEvent, "setrange", args[1])
	return resp.AppendInt(out, int64(len(value)))
}
