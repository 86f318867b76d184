package str

import (
	"math"
	"strconv"

	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/record"
	"github.com/quorddb/quord/internal/redis/resp"
)

func evalIncr(v eval.View, args [][]byte, out []byte) []byte { return increment(v, args[1], 1, out) }

func evalDecr(v eval.View, args [][]byte, out []byte) []byte { return increment(v, args[1], -1, out) }

func evalIncrBy(v eval.View, args [][]byte, out []byte) []byte {
	by, ok := resp.ParseInt(args[2])
	if !ok {
		return resp.AppendError(out, eval.ErrNotInteger)
	}
	return increment(v, args[1], by, out)
}

func evalDecrBy(v eval.View, args [][]byte, out []byte) []byte {
	by, ok := resp.ParseInt(args[2])
	if !ok {
		return resp.AppendError(out, eval.ErrNotInteger)
	}
	if by == math.MinInt64 {
		return resp.AppendError(out, errDecrement)
	}
	return increment(v, args[1], -by, out)
}

func increment(v eval.View, key []byte, by int64, out []byte) []byte {
	r, found, ok := At(v, key)
	if !ok {
		return resp.AppendError(out, eval.ErrWrongType)
	}
	var n int64
	if found {
		if n, ok = resp.ParseInt(r.Value); !ok {
			return resp.AppendError(out, eval.ErrNotInteger)
		}
	}
	if n, ok = eval.AddInt(n, by); !ok {
		return resp.AppendError(out, eval.ErrOverflow)
	}
	v.Stamp(record.KeyEdited, key, nil)
	v.Put(key, record.Record{Kind: record.String, ExpireAt: r.ExpireAt, Value: strconv.AppendInt(nil, n, 10)})
	v.Notify(eval.StringEvent, "incrby", key)
	return resp.AppendInt(out, n)
}

func evalIncrByFloat(v eval.View, args [][]byte, out []byte) []byte {
	r, found, ok := At(v, args[1])
	if !ok {
		return resp.AppendError(out, eval.ErrWrongType)
	}
	value := eval.ZeroLongDouble
	if found {
		if value, ok = eval.ParseLongDouble(r.Value); !ok {
			return resp.AppendError(out, eval.ErrNotFloat)
		}
	}
	by, ok := eval.ParseLongDouble(args[2])
	if !ok {
		return resp.AppendError(out, eval.ErrNotFloat)
	}
	sum, ok := eval.AddLongDouble(value, by)
	if !ok {
		return resp.AppendError(out, eval.ErrNaN)
	}
	text := eval.AppendLongDouble(nil, sum)
	v.Stamp(record.KeyEdited, args[1], nil)
	v.Put(args[1], record.Record{Kind: record.String, ExpireAt: r.ExpireAt, Value: text})
	v.Notify(eval.StringEvent, "incrbyfloat", args[1])
	return resp.AppendBulk(out, text)
}

const errDecrement = "ERR decrement would overflow"
