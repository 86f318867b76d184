package str

import (
	"math"
	"math/big"
	"strconv"

	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/resp"
)

const errBoundOrder = "ERR LBOUND can't be greater than UBOUND"

// counter is the arithmetic of INCREX: an increment and two bounds, as integers or as floating-point numbers.
type counter interface {
	// setBounds parses the bounds. Each has one word, or none if it is the limit of the type.
	setBounds(lower, upper [][]byte) (problem string)
	// add adds the increment to the number in a text.
	add(text []byte, saturate bool) (s sum, problem string)
}

// sum is the result of a counter, in decimal digits.
type sum struct {
	value, added []byte
	isFloat      bool
	// refused is set if the sum is beyond a bound. value is then the old number.
	refused bool
}

// appendTo appends the reply of INCREX. A floating-point number has more digits than a float64.
func (s *sum) appendTo(out []byte) []byte {
	kind := byte(':')
	if s.isFloat {
		kind = ','
	}
	out = resp.AppendArray(out, 2)
	for _, digits := range [...][]byte{s.value, s.added} {
		out = append(append(append(out, kind), digits...), "\r\n"...)
	}
	return out
}

func (s *sum) event() string {
	if s.isFloat {
		return "incrbyfloat"
	}
	return "incrby"
}

type integerCounter struct{ by, lower, upper int64 }

func newIntegerCounter(by int64) *integerCounter {
	return &integerCounter{by, math.MinInt64, math.MaxInt64}
}

func parseIntegerCounter(word []byte) (c counter, problem string) {
	by, ok := resp.ParseInt(word)
	if !ok {
		return nil, "ERR Increment is not an integer or out of range"
	}
	return newIntegerCounter(by), ""
}

func (c *integerCounter) setBounds(lower, upper [][]byte) (problem string) {
	lowerOK, upperOK := true, true
	if lower != nil {
		c.lower, lowerOK = resp.ParseInt(lower[0])
	}
	if upper != nil {
		c.upper, upperOK = resp.ParseInt(upper[0])
	}
	switch {
	case !lowerOK:
		return "ERR LBOUND is not an integer or out of range"
	case !upperOK:
		return "ERR UBOUND is not an integer or out of range"
	case c.lower > c.upper:
		return errBoundOrder
	}
	return ""
}

func (c *integerCounter) add(text []byte, saturate bool) (s sum, problem string) {
	old, ok := resp.ParseInt(text)
	if !ok {
		return s, eval.ErrNotInteger
	}
	n, fits := eval.AddInt(old, c.by)
	above, below := fits && n > c.upper || !fits && c.by > 0, fits && n < c.lower || !fits && c.by < 0
	switch {
	case (above || below) && !saturate:
		n, s.refused = old, true
	case above:
		n = c.upper
	case below:
		n = c.lower
	}
	added := n - old
	if (added < 0) != (n < old) {
		return s, "ERR applied increment would overflow"
	}
	s.value, s.added = strconv.AppendInt(nil, n, 10), strconv.AppendInt(nil, added, 10)
	return s, ""
}

// floatCounter calculates like INCRBYFLOAT, in software, so all processors agree.
type floatCounter struct {
	view             eval.View
	by, lower, upper *big.Float
}

func parseFloatCounter(v eval.View, word []byte) (_ counter, problem string) {
	c := &floatCounter{view: v, lower: new(big.Float).Neg(eval.MaxLongDouble), upper: eval.MaxLongDouble}
	var ok bool
	c.by, ok = c.parse(word)
	switch {
	case !ok:
		return nil, "ERR Increment is not a valid float"
	case c.by.IsInf():
		return nil, "ERR BYFLOAT increment cannot be Infinity"
	}
	return c, ""
}

func (c *floatCounter) setBounds(lower, upper [][]byte) (problem string) {
	lowerOK, upperOK := true, true
	if lower != nil {
		c.lower, lowerOK = c.parse(lower[0])
	}
	if upper != nil {
		c.upper, upperOK = c.parse(upper[0])
	}
	switch {
	case !lowerOK:
		return "ERR LBOUND is not a valid float"
	case !upperOK:
		return "ERR UBOUND is not a valid float"
	case c.lower.Cmp(c.upper) > 0:
		return errBoundOrder
	}
	return ""
}

func (c *floatCounter) add(text []byte, saturate bool) (s sum, problem string) {
	old, ok := c.parse(text)
	switch {
	case !ok:
		return s, eval.ErrNotFloat
	case old.IsInf():
		return s, "ERR value cannot be Infinity"
	}
	n, finite := eval.AddLongDouble(old, c.by)
	if !finite {
		n.SetInf(n.Signbit())
	}
	switch above, below := n.Cmp(c.upper) > 0, n.Cmp(c.lower) < 0; {
	case (above || below) && !saturate:
		n, s.refused = old, true
	case above:
		n = c.upper
	case below:
		n = c.lower
	}
	added, finite := eval.AddLongDouble(n, new(big.Float).Neg(old))
	if !finite {
		return s, "ERR applied increment would be Infinity"
	}
	s.value, s.added, s.isFloat = c.digits(n), c.digits(added), true
	return s, ""
}

// The work of converting a number from or to decimal digits grows with the square of its exponent, up to milliseconds.
const conversionWork, squaredBitsPerWork = 1000, 64

func (c *floatCounter) parse(word []byte) (f *big.Float, ok bool) {
	f, ok = eval.ParseLongDouble(word)
	if !ok {
		c.countConversion(eval.MaxLongDouble) // a number may be invalid because of its size
		return nil, false
	}
	c.countConversion(f)
	return f, true
}

func (c *floatCounter) digits(f *big.Float) []byte {
	c.countConversion(f)
	return eval.AppendLongDouble(nil, f)
}

func (c *floatCounter) countConversion(f *big.Float) {
	exponent := f.MantExp(nil)
	c.view.Spend(conversionWork + exponent*exponent/squaredBitsPerWork)
}
