package command

import (
	"math"
	"strconv"

	"github.com/quorddb/quord/internal/redis/record"
	"github.com/quorddb/quord/internal/redis/resp"
)

func evalIncr(v View, args [][]byte, out []byte) []byte { return increment(v, args[1], 1, out) }

func evalDecr(v View, args [][]byte, out []byte) []byte { return increment(v, args[1], -1, out) }

func evalIncrBy(v View, args [][]byte, out []byte) []byte {
	by, ok := resp.ParseInt(args[2])
	if !ok {
		return resp.AppendError(out, errNotInteger)
	}
	return increment(v, args[1], by, out)
}

func evalDecrBy(v View, args [][]byte, out []byte) []byte {
	by, ok := resp.ParseInt(args[2])
	if !ok {
		return resp.AppendError(out, errNotInteger)
	}
	if by == math.MinInt64 {
		return resp.AppendError(out, errDecrement)
	}
	return increment(v, args[1], -by, out)
}

func increment(v View, key []byte, by int64, out []byte) []byte {
	r, found, ok := stringAt(v, key)
	if !ok {
		return resp.AppendError(out, errWrongType)
	}
	var n int64
	if found {
		if n, ok = resp.ParseInt(r.Value); !ok {
			return resp.AppendError(out, errNotInteger)
		}
	}
	if n, ok = addInt(n, by); !ok {
		return resp.AppendError(out, errOverflow)
	}
	v.Stamp(record.KeyEdited, key, nil)
	v.Put(key, record.Record{Kind: record.String, ExpireAt: r.ExpireAt, Value: strconv.AppendInt(nil, n, 10)})
	v.Notify(StringEvent, "incrby", key)
	return resp.AppendInt(out, n)
}

// addInt returns a+b, and false if the sum overflows.
func addInt(a, b int64) (sum int64, ok bool) {
	if b < 0 && a < math.MinInt64-b || b > 0 && a > math.MaxInt64-b {
		return a, false
	}
	return a + b, true
}

func evalIncrByFloat(v View, args [][]byte, out []byte) []byte {
	r, found, ok := stringAt(v, args[1])
	if !ok {
		return resp.AppendError(out, errWrongType)
	}
	value := zero
	if found {
		if value, ok = parseLongDouble(r.Value); !ok {
			return resp.AppendError(out, errNotFloat)
		}
	}
	by, ok := parseLongDouble(args[2])
	if !ok {
		return resp.AppendError(out, errNotFloat)
	}
	sum, ok := addLongDouble(value, by)
	if !ok {
		return resp.AppendError(out, errNaN)
	}
	text := appendLongDouble(nil, sum)
	v.Stamp(record.KeyEdited, args[1], nil)
	v.Put(args[1], record.Record{Kind: record.String, ExpireAt: r.ExpireAt, Value: text})
	v.Notify(StringEvent, "incrbyfloat", args[1])
	return resp.AppendBulk(out, text)
}
