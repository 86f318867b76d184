package shard

import (
	"github.com/quorddb/quord/internal/redis/search/query"
	"github.com/quorddb/quord/internal/redis/search/schema"
)

// Counts are the numbers on which the scores of a query depend, besides the document itself. Those of several shards add up.
type Counts struct {
	// Documents is their number, and Length the sum of their lengths.
	Documents, Length uint64
	// Terms holds the number of the documents with each term of the query, or may lack it for 0. A name is made of the term's text, not of
	// its place in the query, since two versions may parse that differently.
	Terms map[string]uint64
}

// Add adds the counts of other documents.
func (c *Counts) Add(o Counts) {
	c.Documents, c.Length = c.Documents+o.Documents, c.Length+o.Length
	if c.Terms == nil {
		c.Terms = make(map[string]uint64, len(o.Terms))
	}
	for name, n := range o.Terms {
		c.Terms[name] += n
	}
}

// Count returns the counts of the documents that the search sees, for a query.
func (s *Search) Count(q *query.Query) Counts {
	c := Counts{Documents: uint64(s.liveCount), Length: s.totalLength, Terms: map[string]uint64{}}
	if s.liveCount == 0 {
		return c
	}
	s.eachTerm(s.plan(q.Filter), func(t *term) {
		if _, known := c.Terms[t.name]; !known {
			c.Terms[t.name] = s.documentsWith(t)
		}
	})
	return c
}

// documentsWith returns the number of the live documents that have a term in any field where it has a weight.
func (s *Search) documentsWith(t *term) (n uint64) {
	fields := s.view.textFields
	if len(t.words) > 1 {
		seen := s.newSet()
		for batch := range s.occurrences(t) {
			for _, o := range batch {
				if t.weights[fields.ordinalOf(o.spot)] > 0 {
					seen[o.document/64] |= s.live[o.document/64] & (1 << (o.document % 64))
				}
			}
		}
		s.spendOnSet()
		s.release(seen)
		return uint64(seen.count())
	}
	next := uint32(0) // the occurrences in one document follow each other
	for batch := range s.occurrences(t) {
		for _, o := range batch {
			if o.document >= next && t.weights[fields.ordinalOf(o.spot)] > 0 {
				n, next = n+s.live[o.document/64]>>(o.document%64)&1, o.document+1
			}
		}
	}
	return n
}

// Scoring classifies how informative the scores of a query are.
type Scoring uint8

// The scorings, from the least to the most informative.
const (
	// Zero means that all matches have the score 0.
	Zero Scoring = iota
	// Incidental applies to * and to tags that every match must have. Their scores show little more than which documents are short.
	Incidental
	// Relevant applies to words, and to tags that a match may lack. With a SCORE_FIELD it takes the place of Incidental.
	Relevant
)

// ScoringOf returns the scoring of a query for an index.
func ScoringOf(x *schema.Index, q *query.Query) Scoring {
	if q.Nearest != nil && q.Filter.Kind == query.All { // as in Redis
		return Zero
	}
	scoring := scoringOf(x, q.Filter)
	if scoring == Incidental && x.ScoreField != nil {
		return Relevant
	}
	return scoring
}

func scoringOf(x *schema.Index, n *query.Node) (scoring Scoring) {
	switch {
	case hasTerms(n) && x.Fields[n.Fields[0]].Type == schema.Text:
		return Relevant
	case hasTerms(n) || n.Kind == query.All:
		return Incidental
	case n.Kind == query.Not:
		return Zero
	}
	for _, child := range n.Children {
		scoring = max(scoring, scoringOf(x, child))
	}
	if scoring == Incidental && n.Kind != query.And {
		return Relevant
	}
	return scoring
}
