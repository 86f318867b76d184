package scan

import "math/bits"

// These are the two loops in which a search spends its time, in plain Go. codeProducts and differingSigns have the same contracts, and
// use assembly where there is some. The assembly checks no bounds: the query must not be empty, and all rows must exist.

// plainCodeProducts sets out[i] to the dot product of the query with the row rows[i] of codes. The length of the query is that of
// a row, and a multiple of 64.
func plainCodeProducts(query []int16, codes []int8, rows []uint8, out *[maxRows]int32) {
	for i, row := range rows {
		var s0, s1 int32
		for q, c := query, codes[int(row)*len(query):]; len(q) >= 8 && len(c) >= 8; q, c = q[8:], c[8:] {
			s0 += int32(q[0])*int32(c[0]) + int32(q[1])*int32(c[1]) + int32(q[2])*int32(c[2]) + int32(q[3])*int32(c[3])
			s1 += int32(q[4])*int32(c[4]) + int32(q[5])*int32(c[5]) + int32(q[6])*int32(c[6]) + int32(q[7])*int32(c[7])
		}
		out[i] = s0 + s1
	}
}

// plainDifferingSigns sets out[i] to the Hamming distance between the query and the row rows[i] of signs. The length of the query is
// that of a row.
func plainDifferingSigns(query, signs []uint64, rows []uint8, out *[maxRows]int32) {
	for i, row := range rows {
		n := 0
		for j, word := range signs[int(row)*len(query):][:len(query)] {
			n += bits.OnesCount64(word ^ query[j])
		}
		out[i] = int32(n)
	}
}
