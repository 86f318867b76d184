package str

import (
	"math"
	"slices"

	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/longstring"
	"github.com/quorddb/quord/internal/redis/record"
	"github.com/quorddb/quord/internal/redis/resp"
)

func evalSet(v eval.View, args [][]byte, out []byte) []byte {
	o, ok := eval.ParseSetIn(v.Format(), args[3:])
	if !ok {
		return resp.AppendError(out, eval.ErrSyntax)
	}
	return Set(v, "set", args[1], args[2], &o, out)
}

func evalSetEX(v eval.View, args [][]byte, out []byte) []byte {
	return Set(v, "setex", args[1], args[3], &eval.SetOptions{Unit: eval.EX, Expire: args[2]}, out)
}

func evalPSetEX(v eval.View, args [][]byte, out []byte) []byte {
	return Set(v, "psetex", args[1], args[3], &eval.SetOptions{Unit: eval.PX, Expire: args[2]}, out)
}

// Set implements SET and its variants. A plain SET does not read the key.
func Set(v eval.View, name string, key, value []byte, o *eval.SetOptions, out []byte) []byte {
	var at int64
	var problem string
	if o.Unit != eval.NoExpiry { // a transaction that asks for no time can be divided among tablets whose clocks differ
		if at, problem = o.Expiry(v.Now(), name); problem != "" {
			return resp.AppendError(out, problem)
		}
	}
	var old record.Record
	var found bool
	if o.If.Given() || o.Get {
		old, found = v.Get(key)
	} else if o.NX || o.XX || o.KeepTTL {
		old, found = eval.Peek(v, key)
	}
	if (o.Get || o.If.Given()) && found && old.Kind != record.String {
		return resp.AppendError(out, eval.ErrWrongType)
	}
	refused := o.NX && found || o.XX && !found
	if o.If.Given() {
		holds := o.If.Negated()
		if found {
			holds, problem = compare(v, key, &old, o.If)
		}
		if problem != "" {
			return resp.AppendError(out, problem)
		}
		refused = !holds
	}
	switch {
	case o.Get && found:
		out = appendString(v, key, &old, out)
	case o.Get || refused:
		out = resp.AppendNull(out)
	default:
		out = resp.AppendOK(out)
	}
	if refused {
		return out
	}
	if o.KeepTTL {
		at = old.ExpireAt
	}
	put(v, key, record.Record{Kind: record.String, ExpireAt: at, Value: value})
	v.Notify(eval.StringEvent, "set", key)
	if o.Unit != eval.NoExpiry {
		v.Notify(eval.GenericEvent, "expire", key)
	}
	if at != 0 && at <= v.Now() {
		v.Notify(eval.ExpiredEvent, "expired", key)
	}
	return out
}

// allShort is eval.Spec.Replaces for a command that stores strings without conditions. A long one reuses the pieces of the old value.
func allShort(args [][]byte) bool {
	return !slices.ContainsFunc(args, func(word []byte) bool { return len(word) >= longstring.Long })
}

// setReplaces is eval.Spec.Replaces for SET. Every option but an expiry looks at the key.
func setReplaces(args [][]byte) bool {
	isOption := func(unit string) bool { return eval.EqualFold(args[3], unit) }
	return (len(args) == 3 || len(args) == 5 && slices.ContainsFunc([]string{"ex", "px", "exat", "pxat"}, isOption)) && allShort(args)
}

// evalMSetEX stores all values, or none if a key fails the condition.
func evalMSetEX(v eval.View, args [][]byte, out []byte) []byte {
	n, ok := resp.ParseInt(args[1])
	if !ok || n < 1 || n > math.MaxInt32 {
		return resp.AppendError(out, "ERR invalid numkeys value or out of range")
	}
	if 2*n > int64(len(args)-2) {
		return resp.AppendError(out, eval.ErrSyntax)
	}
	pairs := args[2 : 2+2*n]
	o, ok := eval.ParseSet(args[2+2*n:], false)
	if !ok || o.Get || o.If.Given() {
		return resp.AppendError(out, eval.ErrSyntax)
	}
	if _, problem := o.Expiry(v.Now(), "msetex"); problem != "" {
		return resp.AppendError(out, problem)
	}
	for i := 0; i < len(pairs) && (o.NX || o.XX); i += 2 {
		if _, found := eval.Peek(v, pairs[i]); found != o.XX {
			return resp.AppendInt(out, 0)
		}
	}
	o.NX, o.XX = false, false
	for i := 0; i < len(pairs); i += 2 {
		out = Set(v, "msetex", pairs[i], pairs[i+1], &o, out)[:len(out)]
	}
	return resp.AppendInt(out, 1)
}

func evalGetEX(v eval.View, args [][]byte, out []byte) []byte {
	o, ok := eval.ParseSet(args[2:], true)
	if !ok {
		return resp.AppendError(out, eval.ErrSyntax)
	}
	r, found := v.Get(args[1])
	if found && r.Kind != record.String {
		return resp.AppendError(out, eval.ErrWrongType)
	}
	if !found {
		return resp.AppendNull(out)
	}
	at, problem := o.Expiry(v.Now(), "getex")
	if problem != "" {
		return resp.AppendError(out, problem)
	}
	out = appendString(v, args[1], &r, out)
	if o.Unit != eval.NoExpiry || (o.Persist && r.ExpireAt != 0) {
		r.ExpireAt = at
		if !r.Expired(v.Now()) {
			v.Stamp(record.TTLSet, args[1], nil)
		}
		put(v, args[1], r)
		switch {
		case at == 0:
			v.Notify(eval.GenericEvent, "persist", args[1])
		case at <= v.Now():
			v.Notify(eval.GenericEvent, "del", args[1])
		default:
			v.Notify(eval.GenericEvent, "expire", args[1])
		}
	}
	return out
}
