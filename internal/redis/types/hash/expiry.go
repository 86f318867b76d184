package hash

import (
	"math"

	"github.com/quorddb/quord/internal/redis/collection"
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/resp"
)

const (
	errFieldsWord  = "ERR Mandatory argument FIELDS is missing or not at the right position"
	errFieldCount  = "ERR Number of fields must be a positive integer"
	errFieldsMatch = "ERR The `numfields` parameter must match the number of arguments"
)

// Replies for a single field. 1 means that the change was made.
const (
	fieldMissing  = -2
	fieldForever  = -1 // has no expiry
	fieldRefused  = 0  // a condition did not hold
	fieldExpires  = 1
	fieldDeleted  = 2 // the new expiry lies in the past
	fieldPersists = 1
)

// fieldList parses FIELDS with the number of fields and the fields, each of which takes size arguments.
func fieldList(words [][]byte, size int) (fields [][]byte, problem string) {
	if len(words) < 2 || !eval.EqualFold(words[0], "fields") {
		return nil, errFieldsWord
	}
	n, ok := resp.ParseInt(words[1])
	if !ok || n < 1 {
		return nil, errFieldCount
	}
	fields = words[2:]
	if n > math.MaxInt32 || int(n)*size != len(fields) {
		return nil, errFieldsMatch
	}
	return fields, ""
}

// splitAtFields returns the options before FIELDS, and the rest.
func splitAtFields(words [][]byte) (options, rest [][]byte) {
	for i, w := range words {
		if eval.EqualFold(w, "fields") {
			return words[:i], words[i:]
		}
	}
	return words, nil
}

// fieldExpiryAt parses a time since base, in units of the given number of milliseconds, and returns it in milliseconds since 1970.
// Unlike a key, a field may get the time 0, which deletes it. The result is at least 1, because 0 means no expiry.
func fieldExpiryAt(command string, number []byte, unit, base int64) (at int64, problem string) {
	n, ok := resp.ParseInt(number)
	switch {
	case !ok:
		return 0, eval.ErrNotInteger
	case n < 0:
		return 0, "ERR invalid expire time, must be >= 0"
	case n > math.MaxInt64/unit || n*unit > math.MaxInt64-base:
		return 0, eval.InvalidExpire(command)
	}
	return max(1, n*unit+base), ""
}

// expiryOfFields is like eval.SetOptions.expiry, but for fields of a hash.
func expiryOfFields(o *eval.SetOptions, now int64, command string) (at int64, problem string) {
	switch o.Unit {
	case eval.EX:
		return fieldExpiryAt(command, o.Expire, 1000, now)
	case eval.PX:
		return fieldExpiryAt(command, o.Expire, 1, now)
	case eval.EXAT:
		return fieldExpiryAt(command, o.Expire, 1000, 0)
	case eval.PXAT:
		return fieldExpiryAt(command, o.Expire, 1, 0)
	}
	return 0, ""
}

// expireFields implements HEXPIRE and its variants.
func expireFields(v eval.View, args [][]byte, u eval.ExpireUnit, out []byte) []byte {
	now := v.FieldTime(args[1])
	unit, base := u.Scale(func() int64 { return now })
	options, rest := splitAtFields(args[3:])
	fields, problem := fieldList(rest, 1)
	if problem != "" {
		return resp.AppendError(out, problem)
	}
	if len(options) > 1 {
		return resp.AppendError(out, "ERR Multiple condition flags specified")
	}
	o, wrong := eval.ParseExpire(options)
	if wrong != nil {
		return resp.AppendError(out, string(wrong))
	}
	at, problem := fieldExpiryAt("h"+u.Command(), args[2], unit, base)
	if problem != "" {
		return resp.AppendError(out, problem)
	}
	h, ok := collection.OpenHash(v, args[1])
	if !ok {
		return resp.AppendError(out, eval.ErrWrongType)
	}
	out = resp.AppendArray(out, len(fields))
	changed, event := eval.ChangeFields(v), "hexpire"
	for _, field := range fields {
		value, present, found := h.Get(field)
		reply := int64(fieldExpires)
		switch {
		case !found:
			reply = fieldMissing
		case !o.Allow(at, present):
			reply = fieldRefused
		case at <= now:
			h.Delete(field)
			changed.Add(field)
			reply, event = fieldDeleted, "hdel"
		default:
			h.Edit(field, value, at)
			changed.Add(field)
		}
		out = resp.AppendInt(out, reply)
	}
	save(v, &h, args[1], changed, event)
	return out
}

func evalHPersist(v eval.View, args [][]byte, out []byte) []byte {
	persisted := eval.ChangeFields(v)
	out = eachField(v, args, out, func(h *collection.Hash, field, value []byte, _ int64) int64 {
		h.Edit(field, value, 0)
		persisted.Add(field)
		return fieldPersists
	})
	persisted.Notify("hpersist", args[1])
	return out
}

// fieldTime appends the expiry of fields, or the time until then, rounded up to units.
func fieldTime(v eval.View, args [][]byte, u eval.ExpireUnit, out []byte) []byte {
	unit, base := u.Scale(func() int64 { return v.FieldTime(args[1]) })
	return eachField(v, args, out, func(_ *collection.Hash, _, _ []byte, expiry int64) int64 {
		left := expiry - base
		n := left / unit
		if left%unit > 0 {
			n++
		}
		return n
	})
}

// eachField appends a number for each field in args: that of fn for a field with an expiry.
func eachField(v eval.View, args [][]byte, out []byte, fn func(h *collection.Hash, field, value []byte, expiry int64) int64) []byte {
	fields, problem := fieldList(args[2:], 1)
	if problem != "" {
		return resp.AppendError(out, problem)
	}
	h, ok := collection.OpenHash(v, args[1])
	if !ok {
		return resp.AppendError(out, eval.ErrWrongType)
	}
	out = resp.AppendArray(out, len(fields))
	for _, field := range fields {
		value, expiry, found := h.Get(field)
		switch {
		case !found:
			out = resp.AppendInt(out, fieldMissing)
		case expiry == 0:
			out = resp.AppendInt(out, fieldForever)
		default:
			out = resp.AppendInt(out, fn(&h, field, value, expiry))
		}
	}
	h.Save()
	return out
}

func evalHGetEX(v eval.View, args [][]byte, out []byte) []byte {
	options, rest := splitAtFields(args[2:])
	fields, problem := fieldList(rest, 1)
	if problem != "" {
		return resp.AppendError(out, problem)
	}
	o, ok := eval.ParseSet(options, true)
	if !ok {
		return resp.AppendError(out, eval.ErrSyntax)
	}
	now := v.FieldTime(args[1])
	at, problem := expiryOfFields(&o, now, "hgetex")
	if problem != "" {
		return resp.AppendError(out, problem)
	}
	event := "hexpire"
	switch {
	case o.Persist:
		event = "hpersist"
	case at <= now:
		event = "hdel"
	}
	return takeFields(v, event, args[1], fields, out, func(h *collection.Hash, field, value []byte, expiry int64) bool {
		switch {
		case o.Unit == eval.NoExpiry && (!o.Persist || expiry == 0):
			return false
		case at != 0 && at <= now:
			h.Delete(field)
		default:
			h.Edit(field, value, at)
		}
		return true
	})
}

func evalHGetDel(v eval.View, args [][]byte, out []byte) []byte {
	fields, problem := fieldList(args[2:], 1)
	if problem != "" {
		return resp.AppendError(out, problem)
	}
	return takeFields(v, "hdel", args[1], fields, out, func(h *collection.Hash, field, _ []byte, _ int64) bool { return h.Delete(field) })
}

// takeFields replies with the values of fields, and calls change for each that exists. It reports an event if a call returns true.
func takeFields(
	v eval.View, event string, key []byte, fields [][]byte, out []byte, change func(h *collection.Hash, field, value []byte, expiry int64) bool,
) []byte {
	h, ok := collection.OpenHash(v, key)
	if !ok {
		return resp.AppendError(out, eval.ErrWrongType)
	}
	size := 0
	for _, field := range fields {
		value, _, _ := h.Get(field)
		size += len(value)
	}
	if size > v.Memory().Reply {
		return resp.AppendError(out, eval.ResultTooLarge(v))
	}
	v.Memory().Need(size)
	out = resp.AppendArray(out, len(fields))
	changed := eval.ChangeFields(v)
	for _, field := range fields {
		value, expiry, found := h.Get(field)
		if !found {
			out = resp.AppendNull(out)
			continue
		}
		out = resp.AppendBulk(out, value)
		if change(&h, field, value, expiry) {
			changed.Add(field)
		}
	}
	save(v, &h, key, changed, event)
	return out
}

// fieldConditions takes FXX and FNX out of the options of HSETEX.
func fieldConditions(options [][]byte) (allExist, noneExists bool, others [][]byte) {
	for _, w := range options {
		switch {
		case eval.EqualFold(w, "fxx"):
			allExist = true
		case eval.EqualFold(w, "fnx"):
			noneExists = true
		default:
			others = append(others, w)
		}
	}
	return allExist, noneExists, others
}

// evalHSetEX sets fields with an expiry, all or none.
func evalHSetEX(v eval.View, args [][]byte, out []byte) []byte {
	options, rest := splitAtFields(args[2:])
	pairs, problem := fieldList(rest, 2)
	if problem != "" {
		return resp.AppendError(out, problem)
	}
	allExist, noneExists, options := fieldConditions(options)
	o, ok := eval.ParseSet(options, false)
	if !ok || o.If.Given() || o.Get || allExist && noneExists {
		return resp.AppendError(out, eval.ErrSyntax)
	}
	now := v.FieldTime(args[1])
	at, problem := expiryOfFields(&o, now, "hsetex")
	if problem != "" {
		return resp.AppendError(out, problem)
	}
	h, ok := collection.OpenHash(v, args[1])
	if !ok {
		return resp.AppendError(out, eval.ErrWrongType)
	}
	if exists := h.Live() > 0; o.NX && exists || o.XX && !exists {
		return resp.AppendInt(out, 0)
	}
	for i := 0; i < len(pairs); i += 2 {
		if _, _, found := h.Get(pairs[i]); allExist && !found || noneExists && found {
			return resp.AppendInt(out, 0)
		}
	}
	for i := 0; i < len(pairs); i += 2 {
		expiry := at
		if o.KeepTTL {
			_, expiry, _ = h.Get(pairs[i])
		}
		if expiry != 0 && expiry <= now {
			h.Delete(pairs[i])
		} else {
			h.Set(pairs[i], pairs[i+1], expiry)
		}
	}
	switch fields := fieldsOf(v, pairs); {
	case at > now:
		save(v, &h, args[1], fields, "hset", "hexpire")
	case at != 0:
		save(v, &h, args[1], fields, "hset", "hdel")
	default:
		save(v, &h, args[1], fields, "hset")
	}
	return resp.AppendInt(out, 1)
}
