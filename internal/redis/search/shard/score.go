package shard

import (
	"math/bits"
	"slices"

	"github.com/quorddb/quord/internal/redis/lua/elementary"
	"github.com/quorddb/quord/internal/redis/search/query"
)

// By default, scores are those of Redis's BM25STD. Each term that a document matches adds
//
//	weight × idf × f × (k1 + 1) / (f + k1 × (1 - b + b × length / average length))    with idf = ln(1 + (N - n + 0.5) / (n + 0.5))
//
// N counts the documents, and n those with the term. f and the length count words with the weights of their fields. The weight is the
// product of the document's score and of the weights of the nodes above the term. A tag is a term, and * is one with an idf and an f of 1.
// Other nodes add nothing.
//
// A score has the same bits on every processor. For that, sums have the order of the steps, and an explicit conversion of each product
// keeps the compiler from fusing it with an addition.
const bm25K1, bm25B = 1.2, 0.75

// logTime is the time of a logarithm, in nanoseconds.
const logTime = 500

// scores holds a score for each document of a set.
type scores struct {
	set bitset
	// before has the number of the documents before each word of the set.
	before []uint32
	values []float64
}

// rank returns the number of the documents in the set that are below one.
func (c *scores) rank(document uint32) int {
	return int(c.before[document/64]) + bits.OnesCount64(c.set[document/64]&(1<<(document%64)-1))
}

// scorer calculates scores.
type scorer struct {
	*Search
	scores
	kind   Scorer
	counts *Counts
	// k1 × (1 - b + b × length / average length) is base + perLength × length.
	base, perLength float64
	// tallies holds by rank the f of the current term, and the bit matched. tallied lists the documents for which that is not 0.
	tallies []uint64
	tallied []uint32
}

// matched is set in a tally if the term is in one of the fields that the query names.
const matched = 1 << 63

// Score calculates the scores of the documents, from the counts of all shards. If counts is nil or lacks a term, it uses those of the search.
func (m *Matches) Score(kind Scorer, counts *Counts) {
	s := m.search
	if m.count == 0 {
		return
	}
	if counts == nil {
		counts = &Counts{Documents: uint64(s.liveCount), Length: s.totalLength}
	}
	c := &scorer{Search: s, kind: kind, counts: counts, base: bm25K1, tallies: makeHeld[uint64](s, m.count), tallied: makeHeld[uint32](s, m.count)[:0]}
	c.scores = scores{m.set, makeHeld[uint32](s, len(m.set)), makeHeld[float64](s, m.count)}
	if counts.Length > 0 { // otherwise every document has the average length
		c.base, c.perLength = bm25K1*(1-bm25B), float64(bm25K1*bm25B*float64(counts.Documents))/float64(counts.Length)
	}
	if kind == OldBM25 {
		c.base = float64(oldBM25K1*(1+float64(counts.Length)/float64(max(counts.Documents, 1)))) / 2
	}
	s.spendOnSet()
	for i := 1; i < len(m.set); i++ {
		c.before[i] = c.before[i-1] + uint32(bits.OnesCount64(m.set[i-1]))
	}
	set := s.clone(m.set)
	if x := s.view.index; x.ScoreField == nil {
		c.add(m.root, set, x.Score)
	} else {
		c.add(m.root, set, 1)
		for document := range m.All {
			c.spend(scoreTime)
			c.values[c.rank(document)] *= float64(c.traits[document].score)
		}
	}
	s.release(set)
	if kind != BM25 {
		c.divide(m.root)
	}
	s.hold(-int(bytesOf(c.tallies) + bytesOf(c.tallied)))
	m.scores = &scores{c.set, c.before, c.values}
}

// Terms returns the names of the terms whose counts Score needs.
func (m *Matches) Terms() map[string]bool {
	names := map[string]bool{}
	if m.count > 0 {
		m.search.eachTerm(m.root, func(t *term) { names[t.name] = true })
	}
	return names
}

// ScoreOf returns the score of one of the documents. It is 0 before Score.
func (m *Matches) ScoreOf(document uint32) float64 {
	if m.scores == nil {
		return 0
	}
	return m.scores.values[m.scores.rank(document)]
}

// add adds the scores of a step to the documents of a set. Unless the step has terms, all of them must match it, and add may change the set.
func (c *scorer) add(st *step, set bitset, weight float64) {
	weight *= st.Weight
	switch {
	case !st.scores:
	case st.Kind == query.All:
		c.spendOnSet()
		for document := range set.ascending {
			c.addTo(document, weight, 1)
		}
	case hasTerms(st.Node):
		for i := range c.terms(st) {
			c.addTerm(&st.terms[i], set, weight)
		}
	default:
		c.addChildren(st, set, weight)
	}
}

// addChildren goes through the children backwards, so that the largest one can take over the set: see Search.plan.
func (c *scorer) addChildren(st *step, set bitset, weight float64) {
	for i, child := range slices.Backward(st.order) {
		if !child.scores || hasTerms(child.Node) {
			c.add(child, set, weight)
			continue
		}
		var own bitset
		if st.Kind == query.And {
			own = c.clone(set)
		} else {
			own = c.match(child, set)
		}
		switch c.spendOnSet(); {
		case own.isEmpty():
			c.release(own)
		case i > 0:
			c.add(child, own, weight)
			c.release(own)
		default:
			copy(set, own)
			c.release(own)
			c.add(child, set, weight)
		}
	}
}

func (c *scorer) addTerm(t *term, set bitset, weight float64) {
	fields := c.view.textFields
	c.tallied = c.tallied[:0]
	n, known := c.counts.Terms[t.name]
	var having bitset // the live documents with the term, unless their number is known
	if !known {
		having = c.newSet()
		defer c.release(having)
	}
	for batch := range c.occurrences(t) {
		for _, o := range batch {
			ordinal := fields.ordinalOf(o.spot)
			if !known && t.weights[ordinal] > 0 {
				having[o.document/64] |= c.live[o.document/64] & (1 << (o.document % 64))
			}
			if !set.has(o.document) {
				continue
			}
			tally := &c.tallies[c.rank(o.document)]
			if *tally == 0 && t.weights[ordinal] > 0 {
				c.tallied = append(c.tallied, o.document)
			}
			if *tally += uint64(t.weights[ordinal]); t.fields.has(ordinal) {
				*tally |= matched
			}
		}
	}
	if len(c.tallied) == 0 {
		return
	}
	if !known {
		c.spendOnSet()
		n = uint64(having.count())
	}
	weight *= c.idf(n)
	for _, document := range c.tallied {
		tally := &c.tallies[c.rank(document)]
		if *tally&matched != 0 {
			c.addTo(document, weight, float64(int64(*tally&^matched)))
		}
		*tally = 0
	}
}

// idf returns the idf of a term that n documents have.
func (c *scorer) idf(n uint64) float64 {
	if c.kind != BM25 {
		return float64(bits.Len64(1+c.counts.Documents/max(n, 1)) - 1)
	}
	c.spend(logTime)
	without := max(c.counts.Documents, n) - n
	return elementary.Log(1 + (float64(without)+0.5)/(float64(n)+0.5))
}

// addTo adds the score of one term to a document. weight includes the idf.
func (c *scorer) addTo(document uint32, weight, f float64) {
	if c.kind == OldBM25 {
		f /= f + c.base
	}
	if c.spend(scoreTime); c.kind != BM25 {
		c.values[c.rank(document)] += float64(weight * f)
		return
	}
	c.values[c.rank(document)] += weight * f * (bm25K1 + 1) / (f + c.base + float64(c.perLength*float64(c.lengths[document])))
}
