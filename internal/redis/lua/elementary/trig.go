package elementary

import (
	"math"
	"math/big"
	"sync"
)

// reduce returns r and n with x = r + n*pi/2 and |r| <= pi/4; of n only the last two bits.
func reduce(x float64) (r pair, n int) {
	if math.Abs(x) <= math.Pi/4 {
		return pair{x, 0}, 0
	}
	if math.Abs(x) > 1<<20 {
		return reduceLarge(x)
	}
	k := math.RoundToEven(x / halfPi.hi)
	// Each part of pi/2 has 33 bits, and k has 20, so the products are exact.
	r = pair{x - float64(k*halfPiParts[0]), 0}
	for _, part := range halfPiParts[1:] {
		r = r.minus(product(k, part))
	}
	return r, int(k) & 3
}

// halfPiParts are numbers. Their sum is pi/2 with 150 bits.
var halfPiParts = [...]float64{
	0x1.921fb544p+0, 0x1.0b4611a6p-34, 0x1.3198a2ep-69, 0x1.b839a252049c1p-104,
}

// reduceLarge is like reduce. It calculates with enough bits for the largest numbers.
func reduceLarge(x float64) (r pair, n int) {
	const precision = 1024 + 160
	half := preciseHalfPi()
	v := new(big.Float).SetPrec(precision).SetFloat64(x)
	k, _ := new(big.Float).SetPrec(precision).Quo(v, half).Int(nil)
	v.Sub(v, new(big.Float).SetPrec(precision).Mul(new(big.Float).SetPrec(precision).SetInt(k), half))
	hi, _ := v.Float64()
	lo, _ := v.Sub(v, new(big.Float).SetFloat64(hi)).Float64()
	r, n = pair{hi, lo}, int(new(big.Int).And(k, big.NewInt(3)).Int64())
	switch {
	case r.hi > math.Pi/4:
		return r.minus(halfPi), (n + 1) & 3
	case r.hi < -math.Pi/4:
		return r.plus(halfPi), (n + 3) & 3
	}
	return r, n
}

// preciseHalfPi returns pi/2 with 1300 bits, from Machin's formula pi/4 = 4*atan(1/5) - atan(1/239).
var preciseHalfPi = sync.OnceValue(func() *big.Float {
	const bits = 1300
	atanOfInverse := func(n int64) *big.Int {
		term := new(big.Int).Div(new(big.Int).Lsh(big.NewInt(1), bits), big.NewInt(n))
		total, square := new(big.Int), big.NewInt(n*n)
		for k := int64(1); term.Sign() != 0; k += 2 {
			part := new(big.Int).Div(term, big.NewInt(k))
			if k%4 == 1 {
				total.Add(total, part)
			} else {
				total.Sub(total, part)
			}
			term.Div(term, square)
		}
		return total
	}
	quarter := new(big.Int).Sub(new(big.Int).Lsh(atanOfInverse(5), 2), atanOfInverse(239))
	f := new(big.Float).SetPrec(bits).SetInt(quarter)
	return f.SetMantExp(f, 1-bits)
})

// sinCos returns the sine and the cosine of r, which is at most pi/4.
func sinCos(r pair) (sin, cos pair) {
	square := r.times(r)
	for n := 26; n >= 2; n -= 2 { // the Taylor series, from their last terms to their first
		sin = square.times(inverse[n]).times(inverse[n+1]).times(negative(one.plus(sin)))
		cos = square.times(inverse[n]).times(inverse[n-1]).times(negative(one.plus(cos)))
	}
	return r.times(one.plus(sin)), one.plus(cos)
}

// circular returns the sine and the cosine.
func circular(x float64) (sin, cos pair) {
	r, n := reduce(x)
	sin, cos = sinCos(r)
	switch n {
	case 1:
		return cos, negative(sin)
	case 2:
		return negative(sin), negative(cos)
	case 3:
		return negative(cos), sin
	}
	return sin, cos
}

// Sin returns the sine.
func Sin(x float64) float64 {
	if x != x || math.IsInf(x, 0) {
		return math.NaN()
	}
	if math.Abs(x) < linear {
		return x
	}
	sin, _ := circular(x)
	return sin.value()
}

// Cos returns the cosine.
func Cos(x float64) float64 {
	if x != x || math.IsInf(x, 0) {
		return math.NaN()
	}
	_, cos := circular(x)
	return cos.value()
}

// Tan returns the tangent.
func Tan(x float64) float64 {
	if x != x || math.IsInf(x, 0) {
		return math.NaN()
	}
	if math.Abs(x) < linear {
		return x
	}
	sin, cos := circular(x)
	return sin.over(cos).value()
}

// linear is the bound below which sin(x), tan(x) and other functions round to x.
const linear = 1.0 / (1 << 28)

// atanSeries returns the arc tangent of x, which is at most 1/8.
func atanSeries(x pair) pair {
	square, y := x.times(x), pair{}
	for k := 39; k >= 3; k -= 2 {
		y = square.times(negative(inverse[k].plus(y)))
	}
	return x.times(one.plus(y))
}

// atanOfEighths[n] is the arc tangent of n/8.
var atanOfEighths [9]pair

func init() {
	for n := 1; n < len(atanOfEighths); n++ { // atan(a) - atan(b) = atan((a-b) / (1+ab))
		step := pair{8, 0}.over(pair{float64(64 + n*(n-1)), 0})
		atanOfEighths[n] = atanOfEighths[n-1].plus(atanSeries(step))
	}
}

// atan returns the arc tangent of a number from 0 to 1.
func atan(x pair) pair {
	n := math.RoundToEven(x.hi * 8)
	near := pair{n / 8, 0}
	return atanOfEighths[int(n)].plus(atanSeries(x.minus(near).over(one.plus(x.times(near)))))
}

// angle returns the angle of the point (x, y), without the signs of zeros. Not both are 0.
func angle(y, x pair) pair {
	ay, ax := y, x
	if y.hi < 0 {
		ay = negative(y)
	}
	if x.hi < 0 {
		ax = negative(x)
	}
	var a pair
	if ay.hi <= ax.hi {
		a = atan(ay.over(ax))
	} else {
		a = halfPi.minus(atan(ax.over(ay)))
	}
	if x.hi < 0 {
		a = pi.minus(a)
	}
	if y.hi < 0 {
		a = negative(a)
	}
	return a
}

// Atan returns the arc tangent.
func Atan(x float64) float64 {
	if math.Abs(x) < linear || x != x {
		return x
	}
	return Atan2(x, 1)
}

// Atan2 returns the angle of the point (x, y).
func Atan2(y, x float64) float64 {
	switch {
	case x != x || y != y:
		return math.NaN()
	case y == 0:
		if math.Signbit(x) {
			return math.Copysign(math.Pi, y)
		}
		return y
	case math.IsInf(x, 0) || math.IsInf(y, 0): // as far as the direction matters, infinity is like 1 beside 0
		x, y = direction(x, math.IsInf(y, 0)), direction(y, math.IsInf(x, 0))
		if y == 0 {
			return Atan2(y, x)
		}
	}
	// Scaling avoids an overflow or the loss of bits in the quotient.
	_, n := math.Frexp(math.Max(math.Abs(x), math.Abs(y)))
	return math.Copysign(angle(pair{math.Ldexp(y, 1-n), 0}, pair{math.Ldexp(x, 1-n), 0}).value(), y)
}

// direction returns the coordinate for a point at infinity. other is set if the other coordinate is infinite.
func direction(v float64, other bool) float64 {
	if math.IsInf(v, 0) {
		return math.Copysign(1, v)
	}
	if other {
		return math.Copysign(0, v)
	}
	return v
}

// Asin returns the arc sine.
func Asin(x float64) float64 {
	if !(math.Abs(x) <= 1) {
		return math.NaN()
	}
	if math.Abs(x) < linear {
		return x
	}
	return angle(pair{x, 0}, cathetus(x)).value()
}

// Acos returns the arc cosine.
func Acos(x float64) float64 {
	if !(math.Abs(x) <= 1) {
		return math.NaN()
	}
	if x == 1 {
		return 0
	}
	return angle(cathetus(x), pair{x, 0}).value()
}

// cathetus returns sqrt(1 - x*x).
func cathetus(x float64) pair { return sum(1, x).times(sum(1, -x)).sqrt() }
