package scan

import (
	"math"
	"slices"
	"testing"
)

// A wrong product in the assembly of one processor would silently drop results on its nodes.
func TestLoopsAgreeWithSimpleSums(t *testing.T) {
	r := newRand()
	for _, width := range []int{64, 128, 192, 256, 320, 448, 512, 768, 1600, MaxDimensions} {
		words, limit := width/block, queryLimit(width)
		query, codes := make([]int16, width), make([]int8, maxRows*width)
		querySigns, signs := make([]uint64, words), make([]uint64, maxRows*words)
		for i := range codes {
			codes[i], signs[i/block] = int8(r.IntN(255)-127), r.Uint64()
		}
		// The first two rows have the largest products with the query, and all and none of its signs.
		for i := range query {
			sign := 1 - 2*r.IntN(2)
			query[i], codes[i], codes[width+i] = int16(sign*limit), int8(sign*math.MaxInt8), int8(-sign*math.MaxInt8)
			querySigns[i/block], signs[words+i/block] = signs[i/block], ^signs[i/block]
		}
		var all []uint8
		for row := range maxRows {
			all = append(all, uint8(row))
		}
		for _, rows := range [][]uint8{nil, {63}, {0, 1}, {3, 17, 18, 40}, all} {
			// The sums are 64 bits wide, so that an overflow shows. Entries beyond the rows must stay 0.
			var products, differing [maxRows]int64
			for i, row := range rows {
				for j := range width {
					products[i] += int64(query[j]) * int64(codes[int(row)*width+j])
					differing[i] += int64((querySigns[j/block] ^ signs[int(row)*words+j/block]) >> (j % block) & 1)
				}
			}
			check := func(name string, want [maxRows]int64, loop func(out *[maxRows]int32)) {
				var got [maxRows]int32
				loop(&got)
				if !slices.EqualFunc(got[:], want[:], func(a int32, b int64) bool { return int64(a) == b }) {
					t.Errorf("%s of the rows %v at width %d = %v, want %v", name, rows, width, got, want)
				}
			}
			check("codeProducts", products, func(out *[maxRows]int32) { codeProducts(query, codes, rows, out) })
			check("plainCodeProducts", products, func(out *[maxRows]int32) { plainCodeProducts(query, codes, rows, out) })
			check("differingSigns", differing, func(out *[maxRows]int32) { differingSigns(querySigns, signs, rows, out) })
			check("plainDifferingSigns", differing, func(out *[maxRows]int32) { plainDifferingSigns(querySigns, signs, rows, out) })
		}
	}
}
