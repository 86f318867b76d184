package command

import (
	"strconv"

	"github.com/quorddb/quord/internal/redis/collection"
	"github.com/quorddb/quord/internal/redis/resp"
)

const (
	errHashInteger = "ERR hash value is not an integer"
	errHashFloat   = "ERR hash value is not a float"
	errInfinity    = "ERR value is NaN or Infinity"
)

func evalHSet(v View, args [][]byte, out []byte) []byte { return setFields(v, "hset", args, out) }

func evalHMSet(v View, args [][]byte, out []byte) []byte {
	reply := setFields(v, "hmset", args, out)
	if reply[len(out)] == '-' {
		return reply
	}
	return resp.AppendOK(out)
}

func setFields(v View, name string, args [][]byte, out []byte) []byte {
	if len(args)%2 != 0 {
		return resp.AppendError(out, wrongArity(name))
	}
	h, ok := collection.OpenHash(v, args[1])
	if !ok {
		return resp.AppendError(out, errWrongType)
	}
	added := int64(0)
	for i := 2; i+1 < len(args); i += 2 {
		if h.Set(args[i], args[i+1], 0) {
			added++
		}
	}
	h.Save()
	v.Notify(HashEvent, "hset", args[1])
	return resp.AppendInt(out, added)
}

func evalHSetNX(v View, args [][]byte, out []byte) []byte {
	h, ok := collection.OpenHash(v, args[1])
	if !ok {
		return resp.AppendError(out, errWrongType)
	}
	if _, _, found := h.Get(args[2]); found {
		return resp.AppendInt(out, 0)
	}
	h.Set(args[2], args[3], 0)
	h.Save()
	v.Notify(HashEvent, "hset", args[1])
	return resp.AppendInt(out, 1)
}

func evalHGet(v View, args [][]byte, out []byte) []byte {
	h, ok := collection.OpenHash(v, args[1])
	if !ok {
		return resp.AppendError(out, errWrongType)
	}
	value, _, found := h.Get(args[2])
	if !found {
		return resp.AppendNull(out)
	}
	return appendLong(v, out, value)
}

func evalHMGet(v View, args [][]byte, out []byte) []byte {
	h, ok := collection.OpenHash(v, args[1])
	if !ok {
		return resp.AppendError(out, errWrongType)
	}
	c := collect(out)
	for _, field := range args[2:] {
		value, _, found := h.Get(field)
		if !found {
			c.out = resp.AppendNull(c.out)
			c.n++
		} else if !c.bulk(value) {
			break
		}
	}
	return c.end(resp.AppendArray)
}

func evalHDel(v View, args [][]byte, out []byte) []byte {
	h, ok := collection.OpenHash(v, args[1])
	if !ok {
		return resp.AppendError(out, errWrongType)
	}
	deleted := int64(0)
	for _, field := range args[2:] {
		if h.Delete(field) {
			deleted++
		}
	}
	h.Save()
	if deleted > 0 {
		notifyRemoval(v, HashEvent, "hdel", args[1], h.Len())
	}
	return resp.AppendInt(out, deleted)
}

func evalHLen(v View, args [][]byte, out []byte) []byte {
	h, ok := collection.OpenHash(v, args[1])
	if !ok {
		return resp.AppendError(out, errWrongType)
	}
	return resp.AppendInt(out, int64(h.Len()))
}

func evalHStrlen(v View, args [][]byte, out []byte) []byte {
	h, ok := collection.OpenHash(v, args[1])
	if !ok {
		return resp.AppendError(out, errWrongType)
	}
	value, _, _ := h.Get(args[2])
	return resp.AppendInt(out, int64(len(value)))
}

func evalHExists(v View, args [][]byte, out []byte) []byte {
	h, ok := collection.OpenHash(v, args[1])
	if !ok {
		return resp.AppendError(out, errWrongType)
	}
	if _, _, found := h.Get(args[2]); found {
		return resp.AppendInt(out, 1)
	}
	return resp.AppendInt(out, 0)
}

func evalHGetAll(v View, args [][]byte, out []byte) []byte {
	return hashElements(v, args[1], out, func(c *collector, field, value []byte) bool { return c.bulk(field) && c.bulk(value) },
		(*collector).endPairs)
}

func evalHKeys(v View, args [][]byte, out []byte) []byte {
	return hashElements(v, args[1], out, func(c *collector, field, _ []byte) bool { return c.bulk(field) }, endArray)
}

func evalHVals(v View, args [][]byte, out []byte) []byte {
	return hashElements(v, args[1], out, func(c *collector, _, value []byte) bool { return c.bulk(value) }, endArray)
}

func endArray(c *collector) []byte { return c.end(resp.AppendArray) }

// hashElements replies with something of each field of a hash.
func hashElements(v View, key, out []byte, add func(c *collector, field, value []byte) bool, end func(*collector) []byte) []byte {
	h, ok := collection.OpenHash(v, key)
	if !ok {
		return resp.AppendError(out, errWrongType)
	}
	c := collect(out)
	h.Each(func(field, value []byte, _ int64) bool { return add(&c, field, value) })
	return end(&c)
}

func evalHIncrBy(v View, args [][]byte, out []byte) []byte {
	by, isInt := resp.ParseInt(args[3])
	if !isInt {
		return resp.AppendError(out, errNotInteger)
	}
	h, ok := collection.OpenHash(v, args[1])
	if !ok {
		return resp.AppendError(out, errWrongType)
	}
	value, expiry, found := h.Get(args[2])
	n := int64(0)
	if found {
		if n, ok = resp.ParseInt(value); !ok {
			return resp.AppendError(out, errHashInteger)
		}
	}
	sum, ok := addInt(n, by)
	if !ok {
		return resp.AppendError(out, errOverflow)
	}
	h.Edit(args[2], strconv.AppendInt(nil, sum, 10), expiry)
	h.Save()
	v.Notify(HashEvent, "hincrby", args[1])
	return resp.AppendInt(out, sum)
}

func evalHIncrByFloat(v View, args [][]byte, out []byte) []byte {
	by, isFloat := parseLongDouble(args[3])
	if !isFloat {
		return resp.AppendError(out, errNotFloat)
	}
	if by.IsInf() {
		return resp.AppendError(out, errInfinity)
	}
	h, ok := collection.OpenHash(v, args[1])
	if !ok {
		return resp.AppendError(out, errWrongType)
	}
	n := zero
	value, expiry, found := h.Get(args[2])
	if found {
		if n, ok = parseLongDouble(value); !ok {
			return resp.AppendError(out, errHashFloat)
		}
	}
	sum, ok := addLongDouble(n, by)
	if !ok {
		return resp.AppendError(out, errNaN)
	}
	text := appendLongDouble(nil, sum)
	h.Edit(args[2], text, expiry)
	h.Save()
	v.Notify(HashEvent, "hincrbyfloat", args[1])
	return resp.AppendBulk(out, text)
}

func evalHScan(v View, args [][]byte, out []byte) []byte {
	h, ok := collection.OpenHash(v, args[1])
	s, problem := beginScan(v, args, ok, h.Len())
	if problem != "" {
		return resp.AppendError(out, problem)
	}
	h.From(s.from, func(position uint64, field, value []byte, _ int64) bool { return s.visit(position, field, value) })
	return s.reply(out)
}

func evalHRandField(v View, args [][]byte, out []byte) []byte {
	c, problem := parseSample(v, args, "withvalues")
	if problem != "" {
		return resp.AppendError(out, problem)
	}
	h, ok := collection.OpenHash(v, args[1])
	if !ok {
		return resp.AppendError(out, errWrongType)
	}
	return c.reply(v, out, population{
		length: h.Live(),
		random: func() (field, value []byte) { return h.Random(v.Random) },
		each: func(fn func(field, value []byte) bool) {
			h.Each(func(field, value []byte, _ int64) bool { return fn(field, value) })
		},
		value: resp.AppendBulk[[]byte],
	})
}
