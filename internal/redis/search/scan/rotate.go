package scan

import (
	"math"
	"math/rand/v2"
	"slices"
	"sync"
)

const (
	// block is the number of components that one Hadamard transform mixes. The width of a code is a multiple of it.
	block = 64
	// rounds is enough for every component to reach all others, since block^rounds exceeds MaxDimensions.
	rounds = 3
)

// flips holds fixed random signs for each round, which repeat after 16 blocks. Their size of 1/√block makes a transform keep lengths.
var flips = func() (all [rounds][16][block]float64) {
	source := rand.NewPCG(1, 2)
	for round := range all {
		for b := range all[round] {
			for i := range block {
				all[round][b][i] = 0.125 - 0.25*float64(source.Uint64()>>63)
			}
		}
	}
	return all
}()

// A workspace holds a rotated vector, and a second array of the same width for the steps before and after the rotation.
type workspace struct{ rotated, spare []float64 }

// workspaces is shared by all sets, because a workspace is as large as 14 codes.
var workspaces = sync.Pool{New: func() any { return new(workspace) }}

// widthOf returns the number of components in the code of a vector.
func widthOf(dimensions int) int { return (dimensions + block - 1) / block * block }

// rotate returns a workspace with v padded, rotated and, under Cosine, normalized. The caller puts it back into workspaces.
// A huge vector may come out infinite or NaN.
func rotate(m Metric, v []float64) *workspace {
	width := widthOf(len(v))
	w := workspaces.Get().(*workspace)
	from, to := slices.Grow(w.rotated[:0], width)[:width], slices.Grow(w.spare[:0], width)[:width]
	factor := 1.0
	if m == Cosine {
		var square float64
		if v, square = moderate(v); square > 0 {
			factor = 1 / math.Sqrt(square)
		}
	}
	for i, x := range v {
		from[i] = x * factor
	}
	clear(from[len(v):])
	for round := range flips {
		mix(to, from, &flips[round])
		from, to = to, from
	}
	w.rotated, w.spare = from, to
	return w
}

// mix is one round of the rotation. It flips signs, applies a Hadamard transform to each block, and deals the block's components out
// over all of dst. It overwrites src.
func mix(dst, src []float64, signs *[16][block]float64) {
	blocks := len(src) / block
	for b := range blocks {
		// The transform of 64 components is that of the rows of an 8 by 8 matrix, followed by that of its columns.
		m, flip := (*[block]float64)(src[b*block:]), &signs[b%len(signs)]
		for i := 0; i < block; i += 8 {
			x, s := (*[8]float64)(m[i:]), (*[8]float64)(flip[i:])
			x[0], x[1], x[2], x[3], x[4], x[5], x[6], x[7] = hadamard(
				x[0]*s[0], x[1]*s[1], x[2]*s[2], x[3]*s[3], x[4]*s[4], x[5]*s[5], x[6]*s[6], x[7]*s[7])
		}
		for i := range 8 {
			y, n := dst[8*i*blocks+b:], blocks
			y[0], y[n], y[2*n], y[3*n], y[4*n], y[5*n], y[6*n], y[7*n] = hadamard(
				m[i], m[i+8], m[i+16], m[i+24], m[i+32], m[i+40], m[i+48], m[i+56])
		}
	}
}

// hadamard returns the Hadamard transform of eight numbers, which is √8 times as long.
func hadamard(a, b, c, d, e, f, g, h float64) (_, _, _, _, _, _, _, _ float64) {
	a, b, c, d, e, f, g, h = a+b, a-b, c+d, c-d, e+f, e-f, g+h, g-h
	a, b, c, d, e, f, g, h = a+c, b+d, a-c, b-d, e+g, f+h, e-g, f-h
	return a + e, b + f, c + g, d + h, a - e, b - f, c - g, d - h
}
