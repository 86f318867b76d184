package scan

import "math"

// minSieveDimensions is the fewest dimensions for which a search uses the sieve. With fewer, the signs say too little about an angle,
// and the exact scan is about as fast.
const minSieveDimensions = 128

// sieveDoubt returns the doubt of a query with the sieve. A residue has a random direction, so its product with the query has
// a standard deviation of 1/√width of the largest possible one. The bounds allow for four of these.
func sieveDoubt(width int) float64 { return 4 / math.Sqrt(float64(width)) }

// angleSteps is the number of steps between the angles 0 and π in cosines.
const angleSteps = 1024

var cosines = func() (table [angleSteps + 1]float32) {
	for i := range table {
		table[i] = float32(math.Cos(math.Pi * float64(i) / angleSteps))
	}
	return table
}()

// sieve removes the rows of c that are very unlikely to be within limit. differing holds how many of their signs differ from the query's.
//
// After a random rotation, the share of differing signs estimates the angle between two vectors as a share of π. Their number has
// a standard deviation of at most √width/2. A row is removed if it would be too far even with √width fewer.
func (q *query) sieve(c *chunk, rows []uint8, differing *[maxRows]int32, limit float64) []uint8 {
	width := len(q.code)
	slack := int32(math.Ceil(math.Sqrt(float64(width))))
	const point = 20 // the binary places of step
	step := int32(angleSteps << point / width)
	perCosine := q.perProduct * q.fit.length
	perTerm, rest := q.perTerm, limit-q.constant
	n := 0
	for i, row := range rows {
		m := &c.measures[row]
		cosine := cosines[max(differing[i]-slack, 0)*step>>point]
		// The loop has no branch, since no processor could predict it. A NaN is not too far.
		kept := 1
		if perTerm*float64(m.term)-perCosine*float64(m.length*cosine) > rest {
			kept = 0
		}
		rows[n] = row
		n += kept
	}
	return rows[:n]
}
