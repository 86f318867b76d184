package str

import (
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/record"
	"github.com/quorddb/quord/internal/redis/resp"
)

// INCREX adds to a number within bounds and sets its expiry in one step, as a rate limiter needs it.

// increxOptions holds the options of INCREX besides the numbers.
type increxOptions struct {
	// SetOptions has the expiry, or PERSIST.
	eval.SetOptions
	// firstExpiry is ENX: a key that has an expiry keeps it.
	firstExpiry bool
	// saturate replaces a sum beyond a bound by that bound. Otherwise the command changes nothing.
	saturate bool
	counter  counter
}

// parseIncrex parses the options. Each may occur once.
func parseIncrex(v eval.View, words [][]byte) (o increxOptions, problem string) {
	var lower, upper [][]byte // the bound, if it is given; its type depends on the increment, which may follow
	for ; len(words) > 0 && problem == ""; words = words[1:] {
		word, unit, expires := words[0], eval.ExpireUnitOf(words[0]), o.Unit != eval.NoExpiry
		switch {
		case eval.EqualFold(word, "saturate") && !o.saturate:
			o.saturate = true
			continue
		case eval.EqualFold(word, "persist") && !o.Persist && !expires && !o.firstExpiry:
			o.Persist = true
			continue
		case eval.EqualFold(word, "enx") && !o.firstExpiry && !o.Persist:
			o.firstExpiry = true
			continue
		case len(words) == 1:
			return o, eval.ErrSyntax
		}
		switch words = words[1:]; {
		case eval.EqualFold(word, "byint") && o.counter == nil:
			o.counter, problem = parseIntegerCounter(words[0])
		case eval.EqualFold(word, "byfloat") && o.counter == nil:
			o.counter, problem = parseFloatCounter(v, words[0])
		case eval.EqualFold(word, "lbound") && lower == nil:
			lower = words[:1]
		case eval.EqualFold(word, "ubound") && upper == nil:
			upper = words[:1]
		case unit != eval.NoExpiry && !expires && !o.Persist:
			o.Unit, o.Expire = unit, words[0]
		default:
			problem = eval.ErrSyntax
		}
	}
	if problem != "" {
		return o, problem
	}
	if o.counter == nil {
		o.counter = newIntegerCounter(1)
	}
	problem = o.counter.setBounds(lower, upper)
	if problem == "" && o.firstExpiry && o.Unit == eval.NoExpiry {
		problem = "ERR ENX flag requires an expiration"
	}
	return o, problem
}

// evalIncrex replies with the number at the key, and with what it has added.
func evalIncrex(v eval.View, args [][]byte, out []byte) []byte {
	key := args[1]
	o, problem := parseIncrex(v, args[2:])
	if problem != "" {
		return resp.AppendError(out, problem)
	}
	at, problem := o.Expiry(v.Now(), "increx")
	if problem != "" {
		return resp.AppendError(out, problem)
	}
	r, found, ok := At(v, key)
	if !ok {
		return resp.AppendError(out, eval.ErrWrongType)
	}
	if !found {
		r.Value = []byte("0")
	}
	s, problem := o.counter.add(r.Value, o.saturate)
	if problem != "" {
		return resp.AppendError(out, problem)
	}
	out = s.appendTo(out)
	if s.refused {
		return out
	}
	expires := o.Unit != eval.NoExpiry && (!o.firstExpiry || r.ExpireAt == 0)
	persists := o.Persist && r.ExpireAt != 0
	if expires && at <= v.Now() {
		if found {
			v.Delete(key)
			v.Notify(eval.GenericEvent, "del", key)
		}
		return out
	}
	if expires || persists {
		r.ExpireAt = at
		v.Stamp(record.TTLSet, key, nil)
	}
	v.Stamp(record.KeyEdited, key, nil)
	v.Put(key, record.Record{Kind: record.String, ExpireAt: r.ExpireAt, Value: s.value})
	v.Notify(eval.StringEvent, s.event(), key)
	switch {
	case expires:
		v.Notify(eval.GenericEvent, "expire", key)
	case persists:
		v.Notify(eval.GenericEvent, "persist", key)
	}
	return out
}
