package shard

import (
	"github.com/quorddb/quord/internal/redis/geo"
	"github.com/quorddb/quord/internal/redis/search/query"
	"github.com/quorddb/quord/internal/redis/search/scan"
)

// Matches are the documents that a search has found for a query. Some of its methods drop documents.
type Matches struct {
	search *Search
	query  *query.Query
	root   *step // nil if the search sees no document
	// set is replaced, and never modified.
	set       bitset
	count     int
	distances map[string]*distance
	scores    *scores // nil before Score
}

// Match returns the documents that match the filter of a query. For its KNN clause see Matches.KeepNearest.
func (s *Search) Match(q *query.Query) *Matches {
	m := &Matches{search: s, query: q}
	if s.liveCount > 0 {
		m.root = s.plan(q.Filter)
		m.keep(s.match(m.root, s.live))
	}
	return m
}

func (m *Matches) keep(set bitset) {
	m.search.spendOnSet()
	m.set, m.count = set, set.count()
}

// Len returns the number of the documents.
func (m *Matches) Len() int { return m.count }

// All yields the documents in the order of their numbers.
func (m *Matches) All(yield func(document uint32) bool) { m.set.ascending(yield) }

// KeepKeys drops the documents whose keys are not in a set.
func (m *Matches) KeepKeys(keys map[string]bool) {
	s := m.search
	kept := s.newSet()
	for document := range m.All {
		key := s.Key(document)
		if s.spend(listTime + len(key)/8); keys[string(key)] {
			kept.add(document)
		}
	}
	m.keep(kept)
}

// match returns a new set of the documents within another set that match a step.
func (s *Search) match(st *step, within bitset) bitset {
	switch st.Kind {
	case query.All, query.Optional:
		return s.clone(within)
	case query.Not:
		set := s.match(st.order[0], within)
		s.spendOnSet()
		for i := range set {
			set[i] = within[i] &^ set[i]
		}
		return set
	case query.And:
		return s.matchAll(st, within)
	case query.Or:
		set := s.match(st.order[0], within)
		for _, child := range st.order[1:] {
			s.mark(child, within, set)
		}
		return set
	}
	set := s.newSet()
	s.mark(st, within, set)
	return set
}

func (s *Search) matchAll(st *step, within bitset) bitset {
	set := s.match(st.order[0], within)
	for _, child := range st.order[1:] {
		if s.spendOnSet(); set.isEmpty() {
			return set
		}
		fewer := s.match(child, set)
		s.release(set)
		set = fewer
	}
	if st.Positional() {
		s.keepInPosition(st, set)
	}
	return set
}

// mark is like match, but adds the documents to a set. A word then costs only its occurrences, however many documents there are.
func (s *Search) mark(st *step, within, into bitset) {
	switch st.Kind {
	case query.None:
	case query.Word, query.Prefix, query.Suffix, query.Infix, query.Fuzzy:
		for i := range s.terms(st) {
			s.markTerm(&st.terms[i], within, into)
		}
	case query.Range:
		c, lowest, highest := &s.view.fields[st.Fields[0]].values, st.Min, st.Max
		s.markRows(c.documents, within, into, func(row int) bool { return c.numbers[row] >= lowest && c.numbers[row] <= highest })
	case query.Circle:
		c, sieve := &s.view.fields[st.Fields[0]].values, (&geo.Area{Centre: st.Centre, Radius: st.Radius}).Sieve(false)
		s.markRows(c.documents, within, into, func(row int) bool {
			s.spend(pointTime)
			_, inside := sieve.Contains(geo.Decode(uint64(c.numbers[row])))
			return inside
		})
	case query.Missing:
		s.markRows(s.view.fields[st.Fields[0]].missing, within, into, everyRow)
	case query.VectorRange:
		d := distanceOf(st.Node)
		s.scanVectors(d, within, func(search *scan.Search) {
			for _, hit := range s.view.fields[d.field].vectors.Within(search, d.radius, false) {
				into.add(hit.Document)
			}
		})
	default:
		set := s.match(st, within)
		s.spendOnSet()
		for i := range set {
			into[i] |= set[i]
		}
		s.release(set)
	}
}

func (s *Search) markTerm(t *term, within, into bitset) {
	fields := s.view.textFields
	for batch := range s.occurrences(t) {
		for _, o := range batch {
			if t.fields.has(fields.ordinalOf(o.spot)) {
				into[o.document/64] |= within[o.document/64] & (1 << (o.document % 64))
			}
		}
	}
}

func everyRow(int) bool { return true }

// markRows marks the documents that have a row of a column that passes a test. It skips the rows of 64 documents at once if none of them
// is within the set.
func (s *Search) markRows(documents []uint32, within, into bitset, passes func(row int) bool) {
	s.spendOnSet()
	row := 0
	for i, candidates := range within {
		if candidates == 0 {
			continue
		}
		first := uint32(i * 64)
		last := first + 63
		s.spend(compareTime)
		for row = seek(documents, row, first); row < len(documents) && documents[row] <= last; row++ {
			s.spend(rowTime)
			if bit := candidates & (1 << (documents[row] % 64)); bit != 0 && passes(row) {
				into[i] |= bit
			}
		}
	}
}
