package command

import (
	"math"

	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/longstring"
	"github.com/quorddb/quord/internal/redis/record"
	"github.com/quorddb/quord/internal/redis/resp"
)

// expire implements the EXPIRE family.
func expire(v eval.View, args [][]byte, u eval.ExpireUnit, out []byte) []byte {
	unit, base := u.Scale(v.Now)
	o, problem := eval.ParseExpire(args[3:])
	if problem != nil {
		return resp.AppendError(out, string(problem))
	}
	at, ok := resp.ParseInt(args[2])
	if !ok {
		return resp.AppendError(out, eval.ErrNotInteger)
	}
	if at > math.MaxInt64/unit || at < math.MinInt64/unit || at*unit > math.MaxInt64-base {
		return resp.AppendError(out, eval.InvalidExpire(u.Command()))
	}
	at = at*unit + base
	r, found := v.Get(args[1])
	if !found || !o.Allow(at, r.ExpireAt) {
		return resp.AppendInt(out, 0)
	}
	if at <= v.Now() { // includes 0, which in a record would mean no expiry
		v.Delete(args[1])
		v.Notify(eval.GenericEvent, "del", args[1])
		return resp.AppendInt(out, 1)
	}
	r.ExpireAt = at
	v.Stamp(record.TTLSet, args[1], nil)
	longstring.Put(v, args[1], r)
	v.Notify(eval.GenericEvent, "expire", args[1])
	return resp.AppendInt(out, 1)
}

func evalPersist(v eval.View, args [][]byte, out []byte) []byte {
	r, found := v.Get(args[1])
	if !found || r.ExpireAt == 0 {
		return resp.AppendInt(out, 0)
	}
	r.ExpireAt = 0
	v.Stamp(record.TTLSet, args[1], nil)
	longstring.Put(v, args[1], r)
	v.Notify(eval.GenericEvent, "persist", args[1])
	return resp.AppendInt(out, 1)
}

// timeLeft appends the key's expiry, rounded to the unit; -1 means no expiry and -2 no key.
func timeLeft(v eval.View, args [][]byte, u eval.ExpireUnit, out []byte) []byte {
	unit, base := u.Scale(v.Now)
	r, found := eval.Peek(v, args[1])
	switch {
	case !found:
		return resp.AppendInt(out, -2)
	case r.ExpireAt == 0:
		return resp.AppendInt(out, -1)
	}
	left := max(r.ExpireAt-base, 1) // the key is live; across tablets, base may be the time of another one
	if unit == 1 {
		return resp.AppendInt(out, left)
	}
	n := left / unit
	if left%unit >= unit/2 {
		n++
	}
	return resp.AppendInt(out, n)
}
