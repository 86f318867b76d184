package str

import (
	"slices"
	"strconv"

	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/longstring"
	"github.com/quorddb/quord/internal/redis/record"
	"github.com/quorddb/quord/internal/redis/resp"
)

// minLateValue is the length from which MGET copies a value only when it knows the size of its reply. A reply that grows with each value
// would be copied about five times.
const minLateValue = 2 << 10

func evalMGet(v eval.View, args [][]byte, out []byte) []byte {
	start, memory := len(out), v.Memory()
	out = resp.AppendArray(out, len(args)-1)
	var late lateValues
	for _, key := range args[1:] {
		r, found := v.Get(key)
		if !found || r.Kind != record.String {
			out = resp.AppendNull(out)
			continue
		}
		if len(out)-start+late.bytes+longstring.Len(&r) > memory.Reply {
			return resp.AppendError(out[:start], memory.Named("ERR the values take more than "+strconv.Itoa(memory.Reply)+" bytes in one tablet")+
				"; ask for fewer keys at a time")
		}
		if !longstring.HasPieces(&r) {
			out = late.appendBulk(out, r.Value)
		} else if value := shared(v, key, r); value != nil {
			out = late.appendBulk(out, value)
		} else {
			s := longstring.Of(v, key, r)
			out = appendPart(&s, 0, s.Len(), out)
		}
	}
	return late.insert(out)
}

// lateValues are the values that a reply still lacks.
type lateValues struct {
	values []lateValue
	bytes  int
}

type lateValue struct {
	at    int // its position in the reply without the late values
	value []byte
}

// appendBulk appends a bulk string. It keeps a long value for insert.
func (l *lateValues) appendBulk(out, value []byte) []byte {
	if len(value) < minLateValue {
		return resp.AppendBulk(out, value)
	}
	out = resp.AppendBulkHeader(out, len(value))
	l.values, l.bytes = append(l.values, lateValue{len(out), value}), l.bytes+len(value)
	return append(out, '\r', '\n')
}

// insert completes the reply, from its end.
func (l *lateValues) insert(out []byte) []byte {
	from, to := len(out), len(out)+l.bytes
	out = slices.Grow(out, l.bytes)[:to]
	for _, late := range slices.Backward(l.values) {
		to -= copy(out[to-(from-late.at):], out[late.at:from])
		to -= copy(out[to-len(late.value):], late.value)
		from = late.at
	}
	return out
}
