package geo

import "math"

// Replicas store the results of searches, so all machines must calculate the same. The functions of the package math differ in
// the last bit between architectures, and so may sums of products, which some processors round only once. The conversions to
// float64 prevent that.

// sin returns the sine of x, which is between -π and π.
func sin(x float64) float64 {
	if x < 0 {
		return -sin(-x)
	}
	if x > math.Pi/2 {
		x = math.Pi - x
	}
	square := float64(x * x)
	sum := 1.0
	for n := 20.0; n > 1; n -= 2 { // the Taylor series from its end
		sum = 1 - float64(sum*square/(n*(n+1)))
	}
	return x * sum
}

// sines returns exactly the results of sin for four numbers. Each step of a series waits for a division, so four take little longer than one.
func sines(a, b, c, d float64) (_, _, _, _ float64) {
	a, b, c, d = folded(a), folded(b), folded(c), folded(d)
	sumA, sumB, sumC, sumD := 1.0, 1.0, 1.0, 1.0
	for n := 20.0; n > 1; n -= 2 {
		sumA = 1 - float64(sumA*squared(a)/(n*(n+1)))
		sumB = 1 - float64(sumB*squared(b)/(n*(n+1)))
		sumC = 1 - float64(sumC*squared(c)/(n*(n+1)))
		sumD = 1 - float64(sumD*squared(d)/(n*(n+1)))
	}
	return a * sumA, b * sumB, c * sumC, d * sumD
}

// folded returns the angle between -π/2 and π/2 that has the sine of x.
func folded(x float64) float64 {
	if math.Abs(x) > math.Pi/2 {
		return math.Copysign(math.Pi, x) - x
	}
	return x
}

// cos returns the cosine of x, which is between -π and π.
func cos(x float64) float64 { return sin(math.Pi/2 - math.Abs(x)) }

// asin returns the arc sine of x, which is between 0 and 1.
func asin(x float64) float64 {
	x = min(x, 1)
	factor := 1.0
	for range 3 { // halve the angle, so that few terms are enough
		x /= math.Sqrt(2 + 2*math.Sqrt(1-float64(x*x)))
		factor *= 2
	}
	square := float64(x * x)
	sum := 1.0
	for n := 23.0; n > 0; n -= 2 { // the Taylor series from its end
		sum = 1/n + float64(sum*square*n/(n+1))
	}
	return factor * x * sum
}
