package elementary

import "math"

// expm1 returns e^x - 1 for |x| < 0.4.
func expm1(x pair) pair {
	const halvings = 8
	x = x.scale(-halvings)
	// The Taylor series, from its last term to its first.
	y := pair{}
	for n := 10; n >= 1; n-- {
		y = x.times(inverse[n]).times(one.plus(y))
	}
	for range halvings { // (1+y)^2 - 1 = y*(2+y)
		y = y.times(pair{2, 0}.plus(y))
	}
	return y
}

// exp returns e^x as y * 2^n.
func exp(x pair) (y pair, n int) {
	k := math.RoundToEven(x.hi / ln2.hi)
	r := x.minus(ln2.times(pair{k, 0}))
	return one.plus(expm1(r)), int(k)
}

// tooLarge is beyond the exponents of all results that are neither infinite nor 0.
const tooLarge = 800

// Exp returns e^x.
func Exp(x float64) float64 {
	switch {
	case x != x || math.IsInf(x, 1):
		return x
	case x > tooLarge:
		return math.Inf(1)
	case x < -tooLarge:
		return 0
	}
	y, n := exp(pair{x, 0})
	return math.Ldexp(y.value(), n)
}

// log returns the natural logarithm of a positive number.
func log(x float64) pair {
	m, n := math.Frexp(x)
	if m < math.Sqrt2/2 {
		m *= 2
		n--
	}
	// log(m) = 2 * atanh(s) with s = (m-1) / (m+1), so that |s| < 0.18
	s := pair{m - 1, 0}.over(sum(m, 1))
	square := s.times(s)
	y := pair{}
	for k := 39; k >= 3; k -= 2 {
		y = square.times(inverse[k].plus(y))
	}
	return ln2.times(pair{float64(n), 0}).plus(s.times(one.plus(y)).scale(1))
}

// Log returns the natural logarithm.
func Log(x float64) float64 {
	if y, special := logOfSpecial(x); special {
		return y
	}
	return log(x).value()
}

// Log10 returns the logarithm to the base 10.
func Log10(x float64) float64 {
	if y, special := logOfSpecial(x); special {
		return y
	}
	return log(x).over(ln10).value()
}

// Log2 returns the logarithm to the base 2.
func Log2(x float64) float64 {
	if y, special := logOfSpecial(x); special {
		return y
	}
	return log(x).over(ln2).value()
}

func logOfSpecial(x float64) (y float64, special bool) {
	switch {
	case x != x || x < 0:
		return math.NaN(), true
	case x == 0:
		return math.Inf(-1), true
	}
	return x, math.IsInf(x, 1)
}

// Pow returns x^y, with the special cases of pow in C.
func Pow(x, y float64) float64 {
	odd := math.Abs(y) < 1<<53 && y == math.Trunc(y) && math.Mod(y, 2) != 0
	switch {
	case y == 0 || x == 1:
		return 1
	case x != x || y != y:
		return math.NaN()
	case x == 0 || math.IsInf(x, 0):
		r := math.Inf(1)
		if (x == 0) == (y > 0) {
			r = 0
		}
		if math.Signbit(x) && odd {
			return -r
		}
		return r
	case math.IsInf(y, 0):
		switch {
		case x == -1:
			return 1
		case (math.Abs(x) > 1) == (y > 0):
			return math.Inf(1)
		}
		return 0
	case x < 0 && y != math.Trunc(y):
		return math.NaN()
	}
	exponent := log(math.Abs(x)).times(pair{y, 0})
	var r float64
	switch {
	case !(exponent.hi < tooLarge): // also if it is not a number, after an overflow
		r = math.Inf(1)
		if (math.Abs(x) > 1) != (y > 0) {
			r = 0
		}
	case exponent.hi < -tooLarge:
		r = 0
	default:
		e, n := exp(exponent)
		r = math.Ldexp(e.value(), n)
	}
	if x < 0 && odd {
		return -r
	}
	return r
}

// Sinh returns the hyperbolic sine.
func Sinh(x float64) float64 {
	if math.Abs(x) < 0.3 {
		if math.Abs(x) < linear {
			return x
		}
		y := expm1(pair{x, 0})
		return y.plus(y.over(one.plus(y))).scale(-1).value()
	}
	return hyperbolic(x, -1)
}

// Cosh returns the hyperbolic cosine.
func Cosh(x float64) float64 { return hyperbolic(x, 1) }

// hyperbolic returns (e^x + sign*e^-x) / 2.
func hyperbolic(x, sign float64) float64 {
	if !(math.Abs(x) < tooLarge) {
		if sign < 0 {
			return x * math.MaxFloat64
		}
		return math.Abs(x) * math.MaxFloat64
	}
	y, n := exp(pair{math.Abs(x), 0})
	r := y
	if n < 60 { // the other term does not matter otherwise
		r = y.plus(pair{sign, 0}.over(y).scale(-2 * n))
	}
	if x < 0 && sign < 0 {
		r = negative(r)
	}
	return math.Ldexp(r.value(), n-1)
}

// Tanh returns the hyperbolic tangent.
func Tanh(x float64) float64 {
	switch a := math.Abs(x); {
	case x != x || a < linear:
		return x
	case a > 40:
		return math.Copysign(1, x)
	case a < 0.15:
		y := expm1(pair{2 * x, 0})
		return y.over(y.plus(pair{2, 0})).value()
	default:
		y, n := exp(pair{2 * a, 0})
		y = y.scale(n)
		return math.Copysign(y.minus(one).over(y.plus(one)).value(), x)
	}
}
