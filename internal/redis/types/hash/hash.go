package hash

import (
	"strconv"

	"github.com/quorddb/quord/internal/redis/collection"
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/resp"
)

const (
	errHashInteger = "ERR hash value is not an integer"
	errHashFloat   = "ERR hash value is not a float"
	errInfinity    = "ERR value is NaN or Infinity"
)

var onHash = eval.Opening(collection.OpenHash)

func evalHSet(v eval.View, args [][]byte, out []byte) []byte { return setFields(v, "hset", args, out) }

func evalHMSet(v eval.View, args [][]byte, out []byte) []byte {
	reply := setFields(v, "hmset", args, out)
	if reply[len(out)] == '-' {
		return reply
	}
	return resp.AppendOK(out)
}

func setFields(v eval.View, name string, args [][]byte, out []byte) []byte {
	if len(args)%2 != 0 {
		return resp.AppendError(out, eval.WrongArity(name))
	}
	h, ok := collection.OpenHash(v, args[1])
	if !ok {
		return resp.AppendError(out, eval.ErrWrongType)
	}
	added := int64(0)
	if h.Create(args[2:]) {
		added = int64(h.Len())
	} else {
		for i := 2; i+1 < len(args); i += 2 {
			if h.Set(args[i], args[i+1], 0) {
				added++
			}
		}
	}
	save(v, &h, args[1], fieldsOf(v, args[2:]), "hset")
	return resp.AppendInt(out, added)
}

func evalHSetNX(v eval.View, args [][]byte, h collection.Hash, out []byte) []byte {
	if _, _, found := h.Get(args[2]); found {
		return resp.AppendInt(out, 0)
	}
	h.Set(args[2], args[3], 0)
	save(v, &h, args[1], fieldsOf(v, args[2:]), "hset")
	return resp.AppendInt(out, 1)
}

func evalHGet(v eval.View, args [][]byte, h collection.Hash, out []byte) []byte {
	value, _, found := h.Get(args[2])
	if !found {
		return resp.AppendNull(out)
	}
	return eval.AppendLong(v, out, value)
}

func evalHMGet(v eval.View, args [][]byte, h collection.Hash, out []byte) []byte {
	c := eval.Collect(v, out)
	h.GetMany(args[2:], func(value []byte, found bool) bool {
		if found {
			return c.Bulk(value)
		}
		c.Out = resp.AppendNull(c.Out)
		c.N++
		return true
	})
	return c.End(resp.AppendArray)
}

func evalHDel(v eval.View, args [][]byte, h collection.Hash, out []byte) []byte {
	deleted := eval.ChangeFields(v)
	for _, field := range args[2:] {
		if h.Delete(field) {
			deleted.Add(field)
		}
	}
	save(v, &h, args[1], deleted, "hdel")
	return resp.AppendInt(out, int64(deleted.N))
}

func evalHLen(_ eval.View, _ [][]byte, h collection.Hash, out []byte) []byte {
	return resp.AppendInt(out, int64(h.Len()))
}

func evalHStrlen(_ eval.View, args [][]byte, h collection.Hash, out []byte) []byte {
	value, _, _ := h.Get(args[2])
	return resp.AppendInt(out, int64(len(value)))
}

func evalHExists(_ eval.View, args [][]byte, h collection.Hash, out []byte) []byte {
	if _, _, found := h.Get(args[2]); found {
		return resp.AppendInt(out, 1)
	}
	return resp.AppendInt(out, 0)
}

func evalHGetAll(v eval.View, args [][]byte, out []byte) []byte {
	return hashElements(v, args[1], out, func(c *eval.Collector, field, value []byte) bool { return c.Bulk(field) && c.Bulk(value) },
		(*eval.Collector).EndPairs)
}

func evalHKeys(v eval.View, args [][]byte, out []byte) []byte {
	return hashElements(v, args[1], out, func(c *eval.Collector, field, _ []byte) bool { return c.Bulk(field) }, eval.EndArray)
}

func evalHVals(v eval.View, args [][]byte, out []byte) []byte {
	return hashElements(v, args[1], out, func(c *eval.Collector, _, value []byte) bool { return c.Bulk(value) }, eval.EndArray)
}

// hashElements replies with something of each field of a hash.
func hashElements(v eval.View, key, out []byte, add func(c *eval.Collector, field, value []byte) bool, end func(*eval.Collector) []byte) []byte {
	h, ok := collection.OpenHash(v, key)
	if !ok {
		return resp.AppendError(out, eval.ErrWrongType)
	}
	c := eval.Collect(v, out)
	h.Each(func(field, value []byte, _ int64) bool { return add(&c, field, value) })
	return end(&c)
}

func evalHIncrBy(v eval.View, args [][]byte, out []byte) []byte {
	by, isInt := resp.ParseInt(args[3])
	if !isInt {
		return resp.AppendError(out, eval.ErrNotInteger)
	}
	h, ok := collection.OpenHash(v, args[1])
	if !ok {
		return resp.AppendError(out, eval.ErrWrongType)
	}
	value, expiry, found := h.Get(args[2])
	n := int64(0)
	if found {
		if n, ok = resp.ParseInt(value); !ok {
			return resp.AppendError(out, errHashInteger)
		}
	}
	sum, ok := eval.AddInt(n, by)
	if !ok {
		return resp.AppendError(out, eval.ErrOverflow)
	}
	h.Edit(args[2], strconv.AppendInt(nil, sum, 10), expiry)
	save(v, &h, args[1], fieldsOf(v, args[2:]), "hincrby")
	return resp.AppendInt(out, sum)
}

func evalHIncrByFloat(v eval.View, args [][]byte, out []byte) []byte {
	by, isFloat := eval.ParseLongDouble(args[3])
	if !isFloat {
		return resp.AppendError(out, eval.ErrNotFloat)
	}
	if by.IsInf() {
		return resp.AppendError(out, errInfinity)
	}
	h, ok := collection.OpenHash(v, args[1])
	if !ok {
		return resp.AppendError(out, eval.ErrWrongType)
	}
	n := eval.ZeroLongDouble
	value, expiry, found := h.Get(args[2])
	if found {
		if n, ok = eval.ParseLongDouble(value); !ok {
			return resp.AppendError(out, errHashFloat)
		}
	}
	sum, ok := eval.AddLongDouble(n, by)
	if !ok {
		return resp.AppendError(out, eval.ErrNaN)
	}
	text := eval.AppendLongDouble(nil, sum)
	h.Edit(args[2], text, expiry)
	save(v, &h, args[1], fieldsOf(v, args[2:]), "hincrbyfloat")
	return resp.AppendBulk(out, text)
}

func evalHScan(v eval.View, args [][]byte, out []byte) []byte {
	h, ok := collection.OpenHash(v, args[1])
	s, problem := eval.BeginScan(v, args, ok, h.Len())
	if problem != "" {
		return resp.AppendError(out, problem)
	}
	h.From(s.From, func(position uint64, field, value []byte, _ int64) bool { return s.Visit(position, field, value) })
	return s.Reply(out)
}

func evalHRandField(v eval.View, args [][]byte, out []byte) []byte {
	c, problem := eval.ParseSample(v, args, "withvalues")
	if problem != "" {
		return resp.AppendError(out, problem)
	}
	h, ok := collection.OpenHash(v, args[1])
	if !ok {
		return resp.AppendError(out, eval.ErrWrongType)
	}
	return c.Reply(v, out, eval.Population{
		Length: h.Live(),
		Random: func() (field, value []byte) { return h.Random(v.Random) },
		Each: func(fn func(field, value []byte) bool) {
			h.Each(func(field, value []byte, _ int64) bool { return fn(field, value) })
		},
		Value: resp.AppendBulk[[]byte],
	})
}
