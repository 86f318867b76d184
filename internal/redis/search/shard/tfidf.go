package shard

import (
	"math"
	"slices"

	"github.com/quorddb/quord/internal/redis/search/query"
	"github.com/quorddb/quord/internal/redis/search/schema"
)

// With Redis's TFIDF, each term that a document matches adds
//
//	weight × idf × f / (norm × slop)    with idf = floor(log2(1 + N / n))
//
// The names are those of score.go. The norm is the f of the document's most frequent word, or with TFIDF.DOCNORM its length. A document
// without words has the score 0. The slop grows with the distances between the words of the query.
//
// Departs from Redis: Redis pairs the words for the slop in the order of their frequencies, and counts positions across fields. Its norm
// also counts the words with one stem together.

// The scorer that Redis calls BM25 is older than BM25STD, and ignores the length of the document. With the idf and the slop of TFIDF, a term adds
//
//	weight × idf × f / (f + k1 × (1 + average length) / 2) / slop
const oldBM25K1 = float64(float32(bm25K1)) // Redis's digits

// Scorer selects the formula of the scores.
type Scorer uint8

// The scorers.
const (
	BM25 Scorer = iota
	TFIDF
	TFIDFByLength
	OldBM25
)

// tally sums the weights of the words of a document. Each element has the number of a word in its upper half, and a weight in the lower one.
type tally []uint64

// with returns the tally with a further occurrence. A long tally is merged before it grows, so that its memory follows the distinct words.
func (t tally) with(word, weight uint32) tally {
	const long = 1 << 16
	if len(t) == cap(t) && len(t) >= long {
		t = t.merged()
		t = slices.Grow(t, len(t)/2)
	}
	return append(t, uint64(word)<<32|uint64(weight))
}

// merged returns the tally with one element for each word. It overwrites t.
func (t tally) merged() tally {
	slices.Sort(t)
	sums := t[:0]
	for _, o := range t {
		if last := len(sums) - 1; last >= 0 && sums[last]>>32 == o>>32 {
			sums[last] += min(o&math.MaxUint32, math.MaxUint32-sums[last]&math.MaxUint32)
		} else {
			sums = append(sums, o)
		}
	}
	return sums
}

// peak returns the highest f among the words. It overwrites t.
func (t tally) peak() (peak uint32) {
	for _, sum := range t.merged() {
		peak = max(peak, uint32(sum))
	}
	return peak
}

// divide divides the sums of the terms by the norm and the slop of their documents.
func (c *scorer) divide(root *step) {
	norms := c.peaks
	if c.kind == TFIDFByLength {
		norms = c.lengths
	}
	c.eachTerm(root, func(*term) {}) // load the terms first: they outlive the locators' memory
	before, rank := c.held, 0
	var words []locator
	for _, child := range root.children {
		if child.Kind == query.Optional {
			child = child.children[0]
		}
		if len(root.Children) > 1 && c.hasOnlyWords(child) {
			words = appendHeld(c.Search, words, c.newLocator(child))
		}
	}
	for document := range c.set.ascending {
		switch c.spend(scoreTime); {
		case c.kind == OldBM25:
			c.values[rank] /= c.slop(root, words, document)
		case norms[document] == 0:
			c.values[rank] = 0
		default:
			c.values[rank] /= float64(norms[document]) * c.slop(root, words, document)
		}
		rank++
	}
	c.hold(before - c.held)
}

// hasOnlyWords reports whether a step can have a locator.
func (s *Search) hasOnlyWords(st *step) bool {
	if hasTerms(st.Node) {
		return s.view.index.Fields[st.Fields[0]].Type == schema.Text
	}
	return (st.Kind == query.And || st.Kind == query.Or) && !slices.ContainsFunc(st.children, func(child *step) bool { return !s.hasOnlyWords(child) })
}

// slop takes the root's words that a document has in pairs, and returns the root of the sum of their squared distances. Without a pair, it
// is one less than the number of the clauses that match, but at least 1. Documents must come in ascending order.
func (s *Search) slop(root *step, words []locator, document uint32) float64 {
	var first *locator
	squares, clauses := 0.0, 0
	for i := range words {
		l := &words[i]
		if s.locate(l, document); len(l.positions) == 0 {
			continue
		}
		if clauses++; first == nil {
			first = l
			continue
		}
		gap := float64(leastGap(first.positions, l.positions))
		first, squares = nil, squares+float64(gap*gap)
	}
	if root.Kind == query.And {
		clauses = len(root.children)
	}
	if squares == 0 {
		return float64(max(clauses-1, 1))
	}
	return math.Floor(math.Sqrt(squares))
}

// leastGap returns the least distance between the positions of two locators. For a word in a later field it counts only the words before it
// in that field.
func leastGap(a, b []uint64) uint64 {
	least := uint64(math.MaxUint32)
	for len(a) > 0 && len(b) > 0 {
		if a[0] > b[0] {
			a, b = b, a
		}
		gap := b[0] - a[0]
		if a[0]>>32 != b[0]>>32 {
			gap = b[0]&math.MaxUint32 + 1
		}
		least, a = min(least, gap), a[1:]
	}
	return least
}
