package scan

import "math"

// rounding covers the relative errors of float32, with room to spare: 2^-24 each for a measure's scale, its term, and the result
// of Search.Exact, which under L2 can be twice the sum of the squared lengths.
const rounding = 0x1p-20

// A query bounds the distances between one vector and the rows of chunks.
//
// Let q and x be the rotated query and vector, m the mean, and x' = x - m. Each metric is a sum of a constant, a multiple of the
// measure's term, and a multiple of the product of x' with a short vector q':
//
//	L2:          |q - x|² = |q'|² + |x'|² - 2 q'·x'                where q' = q - m
//	IP, Cosine:  1 - q·x  = (1 - q·m) - (q·u)(u·x') - q'·x'        where u = m/|m| and q' = q - (q·u)u
//
// The codes give that product except for their residues. With q' = Q + r and x' = X + e, where Q and X are the scaled codes:
//
//	q'·x' = Q·X + Q·e + r·x'
//
// By Cauchy and Schwarz, |r·x'| is at most |r||x'|. Since e is perpendicular to X, |Q·e| is at most |e| times the part of Q that is
// perpendicular to X. So the bounds are tightest for the vectors that are nearest.
type query struct {
	metric Metric
	space  *workspace
	length float64 // of q
	// doubt is the share of the largest possible Q·e that the bounds allow for. It is 1 in an exact search.
	doubt float64

	centered
}

// centered is the part of a query that depends on the mean. Its slices never change, so searches may share them.
type centered struct {
	mean           *mean
	code           []int16
	signs          []uint64
	fit            fit     // of q'
	constant       float64 // NaN if the query is too long for a code
	perTerm        float64
	perProduct     float64
	margin         float64 // the error that every row has
	marginByLength float64 // the further error for each unit of a row's length
}

// newQuery returns a query for the rotated vector in w, which it uses until the search ends.
func newQuery(m Metric, w *workspace, doubt float64) *query {
	return &query{metric: m, space: w, length: math.Sqrt(dot(w.rotated, w.rotated)), doubt: doubt}
}

// center prepares the query for chunks with the given mean.
func (q *query) center(m *mean) {
	q.centered = centered{mean: m, code: make([]int16, len(m.point)), signs: make([]uint64, len(m.point)/block)}
	if fits := q.length <= maxLength; !fits {
		q.constant = math.NaN()
		return
	}
	along, multiple := 0.0, 1.0
	if q.metric != L2 && m.length > 0 {
		along = m.along(q.space.rotated)
		multiple = along / m.length
	}
	centered := q.space.spare
	m.subtract(centered, q.space.rotated, multiple)
	square := dot(centered, centered)
	q.fit = quantize(q.code, q.signs, centered, square, queryLimit(len(centered)))

	// The arithmetic in float64, here and in Distance, has errors relative to the whole vectors, however near they are to the mean.
	if q.metric == L2 {
		q.constant, q.perTerm, q.perProduct = square, 1, 2
		// The rotation is off by 2^-47 |m|, and so the distance by 2^-45 |m| (|q'| + |x'|). That is less than this margin together
		// with the spare part of rounding. The second summand is for distances below the range of float32.
		q.margin, q.marginByLength = 0x1p-60*m.length*m.length+0x1p-140, 0
	} else {
		q.constant, q.perTerm, q.perProduct = 1-along*m.length, -along, 1
		// A dot product is off by 2^-38 |q||x|, and |x| is at most |m| + |x'|.
		q.margin, q.marginByLength = 0x1p-34*(1+q.length*m.length), 0x1p-34*q.length
	}
	q.margin += rounding * math.Abs(q.constant)
	q.marginByLength += q.perProduct * (q.fit.residue + rounding*q.fit.length)
}

// queryLimit returns the largest component of a query's code with which its product with any row fits an int32.
func queryLimit(width int) int { return min(math.MaxInt16, math.MaxInt32/(math.MaxInt8*width)) }

// A candidate is a document with the bounds of its distance.
type candidate struct {
	document  uint32
	low, high float64
}

// bound appends to dst the rows of c whose distance can be at most limit. products holds their codes' products with the query's.
func (q *query) bound(dst []candidate, c *chunk, rows []uint8, products *[maxRows]int32, limit float64) []candidate {
	for i, row := range rows {
		m := &c.measures[row]
		length, term := float64(m.length), q.perTerm*float64(m.term)
		product := q.fit.scale * float64(m.scale) * float64(products[i])
		estimate := q.constant + term - q.perProduct*product
		margin := q.margin + q.marginByLength*length + rounding*math.Abs(term)
		residue := float64(m.residue)
		// Most rows are too far even if all of the query is perpendicular to them, which saves a division and a root.
		if estimate-margin-q.perProduct*residue*q.fit.length > limit {
			continue
		}
		parallel := product / length
		perpendicular := math.Sqrt(max(0, q.fit.length*q.fit.length-parallel*parallel))
		// A query in the vector's own direction contains the residue, so that much of it is no matter of chance.
		shared := q.fit.length * residue / length
		margin += q.perProduct * residue * min(perpendicular, q.doubt*perpendicular+shared)
		low, high := estimate-margin, estimate+margin
		if math.IsNaN(low) {
			low, high = math.Inf(-1), math.Inf(1)
		}
		if low <= limit {
			dst = append(dst, candidate{c.documents[row], low, high})
		}
	}
	return dst
}
