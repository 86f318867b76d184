package json

import (
	"math/big"

	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/jsontext"
)

// width is the range of the integers in one command. Redis stores an array of integers in a packed form, whose arithmetic reaches from
// -2⁶³ to 2⁶⁴-1. Elsewhere in a document it has only the range of int64.
type width struct {
	wide bool // arrays have the wider range
	used bool // a result has depended on it
}

func widthOf(v eval.View) *width { return &width{wide: v.Format().Has(format.UnsignedJSON)} }

func (w *width) isWideAt(p place) bool {
	return w.wide && len(p.steps) > 0 && p.steps[len(p.steps)-1].Name == nil
}

// operations has the arithmetic by the names of its commands.
var operations = map[string]operation{addition.event: addition, multiplication.event: multiplication, exponentiation.event: exponentiation}

func (o operation) evaluation(w *width) eval.Func {
	return handler(func(c *call, args [][]byte) error { return o.runIn(c, args, w) }).eval
}

// Calculate evaluates JSON.NUMINCRBY or a relative, and reports whether a result has depended on the wider range. The history does not
// record such a command as itself, because an archive does not tell the formats of its commands.
func Calculate(v eval.View, s *eval.Spec, args [][]byte, out []byte) (reply []byte, wide bool) {
	w := widthOf(v)
	reply = operations[s.Name].evaluation(w)(v, args, out)
	return reply, w.used
}

// AsRecorded returns the entry that replays a command of a history: arithmetic without the wider range, and otherwise s.
func AsRecorded(s *eval.Spec) *eval.Spec {
	o, ok := operations[s.Name]
	if !ok {
		return s
	}
	narrow := *s
	narrow.Eval = o.evaluation(&width{})
	return &narrow
}

// applyWide returns the text of the exact result for two integers. It returns nil for other numbers, and if the result is out of range.
func (o operation) applyWide(a, b []byte) []byte {
	if jsontext.KindOf(a) != jsontext.Integer || jsontext.KindOf(b) != jsontext.Integer {
		return nil
	}
	var x, y big.Int
	x.SetString(string(a), 10)
	y.SetString(string(b), 10)
	if z := o.wide(&x, &x, &y); z != nil && (z.IsInt64() || z.IsUint64()) {
		return z.Append(nil, 10)
	}
	return nil
}

// widePower sets z to a power and returns it. It returns nil for a negative exponent, and if the power of 2 would be out of range already.
func widePower(z, base, exponent *big.Int) *big.Int {
	if !exponent.IsUint64() || exponent.Uint64() >= 64 {
		return nil
	}
	return z.Exp(base, exponent, nil)
}
