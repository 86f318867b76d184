package str

import (
	"bytes"
	"fmt"

	"github.com/zeebo/xxh3"

	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/record"
	"github.com/quorddb/quord/internal/redis/resp"
)

// A program changes a string only if it is still the one that it has read: it names the value, or its digest if that is shorter.

// digestLength is the number of hexadecimal digits of a digest.
const digestLength = 16

// digest returns the digest of the string in the record of key: XXH3 with 64 bits, which clients can compute themselves.
func digest(v eval.View, key []byte, r *record.Record) []byte {
	return fmt.Appendf(nil, "%0*x", digestLength, xxh3.Hash(wholeString(v, key, r)))
}

// compare reports whether a condition holds for the string in the record of key.
func compare(v eval.View, key []byte, r *record.Record, c eval.Comparison) (holds bool, problem string) {
	switch {
	case !c.OfDigest():
		return stringEquals(v, key, r, c.Operand) != c.Negated(), ""
	case len(c.Operand) != digestLength:
		return false, "ERR must be exactly 16 hexadecimal characters"
	}
	return bytes.EqualFold(digest(v, key, r), c.Operand) != c.Negated(), ""
}

// setsWithLaterCondition reports whether the options of a SET are valid only with format.Strings3.
func setsWithLaterCondition(args [][]byte) bool {
	const shortest = 5 // SET key value IFNE operand
	if len(args) < shortest {
		return false
	}
	if _, ok := eval.ParseSetIn(format.Oldest, args[3:]); ok {
		return false
	}
	_, ok := eval.ParseSetIn(format.Strings3.Since, args[3:])
	return ok
}

func evalDigest(v eval.View, args [][]byte, out []byte) []byte {
	r, found := v.Get(args[1])
	switch {
	case !found:
		return resp.AppendNull(out)
	case r.Kind != record.String:
		return resp.AppendError(out, eval.ErrWrongType)
	}
	return resp.AppendBulk(out, digest(v, args[1], &r))
}

// evalDelEx implements DELEX key [comparison operand]. Without a comparison it removes a value of any type.
func evalDelEx(v eval.View, args [][]byte, out []byte) []byte {
	key, removes, problem := args[1], false, ""
	switch len(args) {
	case 2:
		_, removes = eval.Peek(v, key)
	case 4:
		removes, problem = existsAndMatches(v, key, eval.Comparison{Kind: eval.ComparisonOf(args[2]), Operand: args[3]})
	default:
		problem = eval.WrongArity("delex")
	}
	switch {
	case problem != "":
		return resp.AppendError(out, problem)
	case !removes:
		return resp.AppendInt(out, 0)
	}
	v.Delete(key)
	v.Notify(eval.GenericEvent, "del", key)
	return resp.AppendInt(out, 1)
}

// existsAndMatches reports whether a key holds a string for which a condition of DELEX holds.
func existsAndMatches(v eval.View, key []byte, c eval.Comparison) (matches bool, problem string) {
	r, found := v.Get(key)
	switch {
	case !found:
		return false, ""
	case r.Kind != record.String:
		return false, "ERR Key should be of string type if conditions are specified"
	case !c.Given():
		return false, "ERR Invalid condition. Use IFEQ, IFNE, IFDEQ, or IFDNE"
	}
	return compare(v, key, &r, c)
}
