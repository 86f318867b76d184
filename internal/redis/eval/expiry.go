package eval

import (
	"math"

	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/redis/resp"
)

// ExpireOptions holds the conditions of the EXPIRE family. A key without expiry counts as one with an infinite expiry.
type ExpireOptions struct{ nx, xx, gt, lt bool }

func ParseExpire(words [][]byte) (o ExpireOptions, problem []byte) {
	for _, w := range words {
		switch {
		case EqualFold(w, "nx"):
			o.nx = true
		case EqualFold(w, "xx"):
			o.xx = true
		case EqualFold(w, "gt"):
			o.gt = true
		case EqualFold(w, "lt"):
			o.lt = true
		default:
			return o, append([]byte("ERR Unsupported option "), w...)
		}
	}
	switch {
	case o.nx && (o.xx || o.gt || o.lt):
		problem = []byte(errNXAndOthers)
	case o.gt && o.lt:
		problem = []byte(errGTAndLT)
	}
	return o, problem
}

// Allow reports whether the conditions permit a change of the expiry from present (0 for none) to at.
func (o ExpireOptions) Allow(at, present int64) bool {
	switch {
	case o.nx && present != 0,
		o.xx && present == 0,
		o.gt && (present == 0 || at <= present),
		o.lt && present != 0 && at >= present:
		return false
	}
	return true
}

// SetOptions holds the options of SET and GETEX.
type SetOptions struct {
	NX, XX, Get, KeepTTL, Persist bool
	If                            Comparison
	// Unit is the form of Expire, or NoExpiry.
	Unit   ExpireUnit
	Expire []byte
}

// ExpireUnit is the form of an expiry: in seconds or milliseconds, relative to now or to 1970.
type ExpireUnit uint8

const (
	NoExpiry ExpireUnit = iota
	EX
	PX
	EXAT
	PXAT
)

var expireWords = [...]string{EX: "ex", PX: "px", EXAT: "exat", PXAT: "pxat"}

// Command returns the name of the command that sets a key's expiry in this form.
func (u ExpireUnit) Command() string {
	return [...]string{EX: "expire", PX: "pexpire", EXAT: "expireat", PXAT: "pexpireat"}[u]
}

// Scale returns the milliseconds in a unit, and the time from which units count. Only the relative forms ask for the time.
func (u ExpireUnit) Scale(now func() int64) (unit, base int64) {
	if u == EX || u == PX {
		base = now()
	}
	return [...]int64{EX: 1000, PX: 1, EXAT: 1000, PXAT: 1}[u], base
}

// ParseSet parses the options of SET, or the smaller set of GETEX. If an option is repeated, the last one counts. ok is
// false for unknown options and for those that exclude each other.
func ParseSet(words [][]byte, getex bool) (o SetOptions, ok bool) {
	return parseSet(format.Oldest, words, getex)
}

// ParseSetIn is like ParseSet for SET itself, which has gained conditions.
func ParseSetIn(f format.Number, words [][]byte) (o SetOptions, ok bool) {
	return parseSet(f, words, false)
}

func parseSet(f format.Number, words [][]byte, getex bool) (o SetOptions, ok bool) {
	for i := 0; i < len(words); i++ {
		w := words[i]
		switch {
		case !getex && EqualFold(w, "nx") && !o.XX && !o.If.Given():
			o.NX = true
		case !getex && EqualFold(w, "xx") && !o.NX && !o.If.Given():
			o.XX = true
		case !getex && o.takesComparison(f, w) && i+1 < len(words):
			i++
			o.If = Comparison{ComparisonOf(w), words[i]}
		case !getex && EqualFold(w, "get"):
			o.Get = true
		case !getex && EqualFold(w, "keepttl") && o.Unit == NoExpiry:
			o.KeepTTL = true
		case getex && EqualFold(w, "persist") && o.Unit == NoExpiry:
			o.Persist = true
		default:
			unit := ExpireUnitOf(w)
			if unit == NoExpiry || o.KeepTTL || o.Persist || (o.Unit != NoExpiry && o.Unit != unit) || i+1 == len(words) {
				return o, false
			}
			i++
			o.Unit, o.Expire = unit, words[i]
		}
	}
	return o, true
}

// takesComparison reports whether a word names a comparison that may follow the options so far.
func (o *SetOptions) takesComparison(f format.Number, word []byte) bool {
	kind := ComparisonOf(word)
	return !o.NX && !o.XX && !o.If.Given() && (kind == IfEqual || kind != 0 && f.Has(format.Strings3))
}

// ExpireUnitOf returns the unit that a word names, or NoExpiry.
func ExpireUnitOf(w []byte) ExpireUnit {
	for unit := EX; unit <= PXAT; unit++ {
		if EqualFold(w, expireWords[unit]) {
			return unit
		}
	}
	return NoExpiry
}

// Expiry returns the time at which the key expires, or 0 for never. problem is the error text for an invalid number.
func (o *SetOptions) Expiry(now int64, name string) (at int64, problem string) {
	if o.Unit == NoExpiry {
		return 0, ""
	}
	n, ok := resp.ParseInt(o.Expire)
	if !ok {
		return 0, ErrNotInteger
	}
	seconds := o.Unit == EX || o.Unit == EXAT
	if n <= 0 || (seconds && n > math.MaxInt64/1000) {
		return 0, InvalidExpire(name)
	}
	if seconds {
		n *= 1000
	}
	if o.Unit == EX || o.Unit == PX {
		if n > math.MaxInt64-now {
			return 0, InvalidExpire(name)
		}
		n += now
	}
	return n, ""
}
