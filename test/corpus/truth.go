package corpus

import "slices"

// tie is the difference up to which two similarities count as equal. It covers the rounding of float32.
const tie = 1e-6

// Truth knows how near the nearest vectors of some queries are.
type Truth struct {
	stored, queries [][]float32
	best            [][]float32 // for each query, the highest similarities in rising order
}

// NewTruth compares each query with each stored vector, and notes the k nearest. All vectors have the length 1, and k or more are stored.
func NewTruth(stored, queries [][]float32, k int) *Truth {
	t := &Truth{stored: stored, queries: queries, best: make([][]float32, len(queries))}
	for q := range t.best {
		t.best[q] = slices.Repeat([]float32{-2}, k)
	}
	const blockSize = 128 // vectors that stay in a processor's cache
	for block := range slices.Chunk(stored, blockSize) {
		inParallel(len(queries), func(q int) {
			for _, v := range block {
				if similarity := dot(queries[q], v); similarity > t.best[q][0] {
					t.best[q][0] = similarity
					slices.Sort(t.best[q])
				}
			}
		})
	}
	return t
}

// Recall returns the share of the nearest vectors that were found. found has at most k numbers of stored vectors for each query. A
// vector that is as near as the last of the k nearest counts in its place.
func (t *Truth) Recall(found [][]int) float64 {
	hits, wanted := 0, 0
	for q, best := range t.best {
		wanted += len(best)
		for _, i := range slices.Compact(slices.Sorted(slices.Values(found[q]))) {
			if dot(t.queries[q], t.stored[i]) >= best[0]-tie {
				hits++
			}
		}
	}
	return float64(hits) / float64(wanted)
}
