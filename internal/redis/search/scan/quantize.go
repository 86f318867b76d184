package scan

import "math"

const (
	// maxLength is the length of the longest vector that gets a code. All distances between such vectors fit a float32.
	maxLength = 0x1p50
	// minComponent is the least that a vector's largest component must be for a code other than zero. The scale then fits a float32.
	minComponent = 0x1p-70
	// roundUp makes a length so much larger that it is still an upper bound as a float32.
	roundUp = 1 + 0x1p-22
)

// A fit tells how a code relates to its vector: vector = scale·code + a residue, which is perpendicular to the code.
type fit struct {
	scale   float64
	length  float64 // at least the length of the vector
	residue float64 // at least the length of the residue
}

// quantize rounds v to a code between -limit and limit, and sets a bit in signs for each negative component.
// square is the square of v's length.
func quantize[T int8 | int16](code []T, signs []uint64, v []float64, square float64, limit int) fit {
	for word := range signs {
		var negative uint64
		for _, x := range (*[block]float64)(v[word*block:]) {
			negative = negative>>1 | math.Float64bits(x)&(1<<63)
		}
		signs[word] = negative
	}
	top := largest(v)
	if top < minComponent {
		clear(code)
		length := minComponent * math.Sqrt(float64(len(v))) * roundUp
		return fit{length: length, residue: length}
	}
	// A conversion rounds towards zero, so the numbers are shifted to be positive.
	const shift = 1 << 15
	factor := float64(limit) / top
	code = code[:len(v)]
	var product float64
	var codeSquare int64
	for i, x := range v {
		n := int64(x*factor+(shift+0.5)) - shift
		code[i] = T(n)
		product += x * float64(n)
		codeSquare += n * n
	}
	// The scale of least squares makes the residue perpendicular, so Pythagoras gives its length. Each sum has a relative error of at
	// most MaxDimensions·2^-53 = 2^-38, which the last term covers.
	scale := product / float64(codeSquare)
	return fit{
		scale:   scale,
		length:  math.Sqrt(square) * roundUp,
		residue: math.Sqrt(square-scale*product+0x1p-35*square) * roundUp,
	}
}
