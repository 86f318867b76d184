package scan

import "math"

// A Metric is a definition of the distance between two vectors.
type Metric uint8

// The metrics of Redis.
const (
	L2     Metric = iota // the square of the Euclidean distance
	IP                   // 1 minus the dot product
	Cosine               // 1 minus the cosine of the angle; 1 if either vector is zero
)

// Distance returns the distance between two finite vectors of the same length. It is infinite if it exceeds a float64, and never NaN.
//
// The result has the same bits on every processor, so that the answers of different nodes can be merged. For that, sums have a fixed
// order, and an explicit conversion of each product keeps the compiler from fusing it with an addition.
func Distance(m Metric, a, b []float64) float64 {
	if len(a) != len(b) {
		panic("scan: the vectors differ in their dimensions")
	}
	switch m {
	case L2:
		return squaredDifference(a, b)
	case IP:
		return 1 - wideDot(a, b)
	default:
		return 1 - cosine(a, b)
	}
}

func squaredDifference(a, b []float64) float64 {
	var s0, s1, s2, s3 float64
	for ; len(a) >= 4 && len(b) >= 4; a, b = a[4:], b[4:] {
		d0, d1, d2, d3 := a[0]-b[0], a[1]-b[1], a[2]-b[2], a[3]-b[3]
		s0 += float64(d0 * d0)
		s1 += float64(d1 * d1)
		s2 += float64(d2 * d2)
		s3 += float64(d3 * d3)
	}
	for i, x := range a {
		d := x - b[i]
		s0 += float64(d * d)
	}
	return (s0 + s1) + (s2 + s3)
}

func dot(a, b []float64) float64 {
	var s0, s1, s2, s3 float64
	for ; len(a) >= 4 && len(b) >= 4; a, b = a[4:], b[4:] {
		s0 += float64(a[0] * b[0])
		s1 += float64(a[1] * b[1])
		s2 += float64(a[2] * b[2])
		s3 += float64(a[3] * b[3])
	}
	for i, x := range a {
		s0 += float64(x * b[i])
	}
	return (s0 + s1) + (s2 + s3)
}

// wideDot is like dot, but overflows only if the result does.
func wideDot(a, b []float64) float64 {
	product := dot(a, b)
	if math.Abs(product) <= math.MaxFloat64 {
		return product
	}
	a, exponentA := rescaled(a)
	b, exponentB := rescaled(b)
	return math.Ldexp(dot(a, b), exponentA+exponentB)
}

func cosine(a, b []float64) float64 {
	a, squareA := moderate(a)
	b, squareB := moderate(b)
	if squareA == 0 || squareB == 0 {
		return 0
	}
	return max(-1, min(1, dot(a, b)/math.Sqrt(squareA*squareB)))
}

// moderate returns a vector with the direction of v, and the square of its length. The product of two such squares neither overflows
// nor underflows. The square is 0 only for the zero vector.
func moderate(v []float64) (_ []float64, square float64) {
	if square = dot(v, v); square >= 0x1p-400 && square <= 0x1p400 {
		return v, square
	}
	v, _ = rescaled(v)
	return v, dot(v, v)
}

// rescaled returns v divided by 2^exponent, so that its largest component is between 1/2 and 1.
func rescaled(v []float64) (_ []float64, exponent int) {
	top := largest(v)
	if top == 0 {
		return v, 0
	}
	_, exponent = math.Frexp(top)
	scaled := make([]float64, len(v))
	for i, x := range v {
		scaled[i] = math.Ldexp(x, -exponent)
	}
	return scaled, exponent
}

// largest returns the largest absolute value in v. It compares bits, which have the same order and need no care for NaN.
func largest(v []float64) float64 {
	var top uint64
	for _, x := range v {
		top = max(top, math.Float64bits(x)<<1)
	}
	return math.Float64frombits(top >> 1)
}
