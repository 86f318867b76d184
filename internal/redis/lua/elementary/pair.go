package elementary

import "math"

// pair is the sum of two numbers, of which lo is at most half a unit in the last place of hi. It has twice the precision
// of a float64.
//
// Every product that is added to another number is converted to float64, because the compiler may otherwise combine both
// operations into one with another result.
type pair struct{ hi, lo float64 }

// sum returns a+b exactly.
func sum(a, b float64) pair {
	s := a + b
	t := s - a
	return pair{s, (a - (s - t)) + (b - t)}
}

// product returns a*b exactly.
func product(a, b float64) pair {
	p := float64(a * b)
	return pair{p, math.FMA(a, b, -p)}
}

// normal returns a+b for a much larger than b.
func normal(a, b float64) pair {
	s := a + b
	return pair{s, b - (s - a)}
}

func (a pair) plus(b pair) pair {
	s, t := sum(a.hi, b.hi), sum(a.lo, b.lo)
	r := normal(s.hi, s.lo+t.hi)
	return normal(r.hi, r.lo+t.lo)
}

func (a pair) minus(b pair) pair { return a.plus(negative(b)) }

func negative(a pair) pair { return pair{-a.hi, -a.lo} }

func (a pair) times(b pair) pair {
	p := product(a.hi, b.hi)
	return normal(p.hi, p.lo+(float64(a.hi*b.lo)+float64(a.lo*b.hi)))
}

func (a pair) over(b pair) pair {
	q := a.hi / b.hi
	r := a.minus(b.times(pair{q, 0}))
	q2 := r.hi / b.hi
	r = r.minus(b.times(pair{q2, 0}))
	return normal(q, q2).plus(pair{r.hi / b.hi, 0})
}

func (a pair) sqrt() pair {
	if a.hi <= 0 {
		return pair{}
	}
	s := math.Sqrt(a.hi)
	r := a.minus(product(s, s))
	return normal(s, r.hi/(2*s))
}

// scale returns a * 2^n. It is exact unless the result is too large or too small.
func (a pair) scale(n int) pair { return pair{math.Ldexp(a.hi, n), math.Ldexp(a.lo, n)} }

func (a pair) value() float64 { return a.hi + a.lo }

// Constants with twice the precision.
var (
	pi      = pair{3.141592653589793116, 1.2246467991473532072e-16}
	halfPi  = pi.scale(-1)
	ln2     = pair{0.69314718055994528623, 2.3190468138462995584e-17}
	ln10    = pair{2.302585092994045901, -2.1707562233822493508e-16}
	one     = pair{1, 0}
	inverse [40]pair // inverse[n] is 1/n
)

func init() {
	for n := 1; n < len(inverse); n++ {
		inverse[n] = one.over(pair{float64(n), 0})
	}
}
