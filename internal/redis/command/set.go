package command

import (
	"math"

	"github.com/quorddb/quord/internal/redis/record"
	"github.com/quorddb/quord/internal/redis/resp"
)

// setOptions holds the options of SET and GETEX.
type setOptions struct {
	nx, xx, ifeq, get, keepTTL, persist bool
	// equals is the value that ifeq asks for.
	equals []byte
	// unit is the form of expire, or none if there is no expiry.
	unit   expireUnit
	expire []byte
}

// expireUnit is the form of an expiry: in seconds or milliseconds, relative to now or to 1970.
type expireUnit uint8

const (
	none expireUnit = iota
	ex
	px
	exat
	pxat
)

var expireWords = [...]string{ex: "ex", px: "px", exat: "exat", pxat: "pxat"}

// parseSet parses the options of SET, or the smaller set of GETEX. If an option is repeated, the last one counts. ok is
// false for unknown options and for those that exclude each other.
func parseSet(words [][]byte, getex bool) (o setOptions, ok bool) {
	for i := 0; i < len(words); i++ {
		w := words[i]
		switch {
		case !getex && equalFold(w, "nx") && !o.xx && !o.ifeq:
			o.nx = true
		case !getex && equalFold(w, "xx") && !o.nx && !o.ifeq:
			o.xx = true
		case !getex && equalFold(w, "ifeq") && !o.nx && !o.xx && !o.ifeq && i+1 < len(words):
			i++
			o.ifeq, o.equals = true, words[i]
		case !getex && equalFold(w, "get"):
			o.get = true
		case !getex && equalFold(w, "keepttl") && o.unit == none:
			o.keepTTL = true
		case getex && equalFold(w, "persist") && o.unit == none:
			o.persist = true
		default:
			unit := expireUnitOf(w)
			if unit == none || o.keepTTL || o.persist || (o.unit != none && o.unit != unit) || i+1 == len(words) {
				return o, false
			}
			i++
			o.unit, o.expire = unit, words[i]
		}
	}
	return o, true
}

func expireUnitOf(w []byte) expireUnit {
	for unit := ex; unit <= pxat; unit++ {
		if equalFold(w, expireWords[unit]) {
			return unit
		}
	}
	return none
}

// expiry returns the time at which the key expires, or 0 for never. problem is the error text for an invalid number.
func (o *setOptions) expiry(now int64, name string) (at int64, problem string) {
	if o.unit == none {
		return 0, ""
	}
	n, ok := resp.ParseInt(o.expire)
	if !ok {
		return 0, errNotInteger
	}
	seconds := o.unit == ex || o.unit == exat
	if n <= 0 || (seconds && n > math.MaxInt64/1000) {
		return 0, invalidExpire(name)
	}
	if seconds {
		n *= 1000
	}
	if o.unit == ex || o.unit == px {
		if n > math.MaxInt64-now {
			return 0, invalidExpire(name)
		}
		n += now
	}
	return n, ""
}

func invalidExpire(name string) string { return "ERR invalid expire time in '" + name + "' command" }

func evalSet(v View, args [][]byte, out []byte) []byte {
	o, ok := parseSet(args[3:], false)
	if !ok {
		return resp.AppendError(out, errSyntax)
	}
	return set(v, "set", args[1], args[2], &o, out)
}

func evalSetEX(v View, args [][]byte, out []byte) []byte {
	return set(v, "setex", args[1], args[3], &setOptions{unit: ex, expire: args[2]}, out)
}

func evalPSetEX(v View, args [][]byte, out []byte) []byte {
	return set(v, "psetex", args[1], args[3], &setOptions{unit: px, expire: args[2]}, out)
}

// set implements SET and its variants. A plain SET does not read the key.
func set(v View, name string, key, value []byte, o *setOptions, out []byte) []byte {
	at, problem := o.expiry(v.Now(), name)
	if problem != "" {
		return resp.AppendError(out, problem)
	}
	var old record.Record
	var found bool
	if o.nx || o.xx || o.ifeq || o.get || o.keepTTL {
		old, found = v.Get(key)
	}
	if (o.get || o.ifeq) && found && old.Kind != record.String {
		return resp.AppendError(out, errWrongType)
	}
	refused := o.nx && found || o.xx && !found || o.ifeq && !(found && stringEquals(v, key, &old, o.equals))
	switch {
	case o.get && found:
		out = appendString(v, key, &old, out)
	case o.get || refused:
		out = resp.AppendNull(out)
	default:
		out = resp.AppendOK(out)
	}
	if refused {
		return out
	}
	if o.keepTTL {
		at = old.ExpireAt
	}
	put(v, key, record.Record{Kind: record.String, ExpireAt: at, Value: value})
	v.Notify(StringEvent, "set", key)
	if o.unit != none {
		v.Notify(GenericEvent, "expire", key)
	}
	if at != 0 && at <= v.Now() {
		v.Notify(ExpiredEvent, "expired", key)
	}
	return out
}

// evalMSetEX stores all values, or none if a key fails the condition.
func evalMSetEX(v View, args [][]byte, out []byte) []byte {
	n, ok := resp.ParseInt(args[1])
	if !ok || n < 1 || n > math.MaxInt32 {
		return resp.AppendError(out, "ERR invalid numkeys value or out of range")
	}
	if 2*n > int64(len(args)-2) {
		return resp.AppendError(out, errSyntax)
	}
	pairs := args[2 : 2+2*n]
	o, ok := parseSet(args[2+2*n:], false)
	if !ok || o.get || o.ifeq {
		return resp.AppendError(out, errSyntax)
	}
	if _, problem := o.expiry(v.Now(), "msetex"); problem != "" {
		return resp.AppendError(out, problem)
	}
	for i := 0; i < len(pairs) && (o.nx || o.xx); i += 2 {
		if _, found := v.Get(pairs[i]); found != o.xx {
			return resp.AppendInt(out, 0)
		}
	}
	o.nx, o.xx = false, false
	for i := 0; i < len(pairs); i += 2 {
		out = set(v, "msetex", pairs[i], pairs[i+1], &o, out)[:len(out)]
	}
	return resp.AppendInt(out, 1)
}

func evalGetEX(v View, args [][]byte, out []byte) []byte {
	o, ok := parseSet(args[2:], true)
	if !ok {
		return resp.AppendError(out, errSyntax)
	}
	r, found := v.Get(args[1])
	if found && r.Kind != record.String {
		return resp.AppendError(out, errWrongType)
	}
	if !found {
		return resp.AppendNull(out)
	}
	at, problem := o.expiry(v.Now(), "getex")
	if problem != "" {
		return resp.AppendError(out, problem)
	}
	out = appendString(v, args[1], &r, out)
	if o.unit != none || (o.persist && r.ExpireAt != 0) {
		r.ExpireAt = at
		if !r.Expired(v.Now()) {
			v.Stamp(record.TTLSet, args[1], nil)
		}
		put(v, args[1], r)
		switch {
		case at == 0:
			v.Notify(GenericEvent, "persist", args[1])
		case at <= v.Now():
			v.Notify(GenericEvent, "del", args[1])
		default:
			v.Notify(GenericEvent, "expire", args[1])
		}
	}
	return out
}
