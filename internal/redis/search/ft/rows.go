package ft

import (
	"iter"
	"slices"

	"github.com/quorddb/quord/internal/redis/search/shard"
)

// selection holds the documents of one search that a leader sends.
type selection struct {
	*evaluation
	search  *shard.Search
	matches *shard.Matches
	// total counts the matches, but no more than the k of KNN.
	total     int
	documents iter.Seq[uint32]
	// skipped is the number of the first documents that LIMIT is sure to skip. They need no content.
	skipped int

	// place is that of the document placed, if it has a key. It saves a copy of the key for each column.
	place  shard.Place
	placed uint32
}

// rows returns the part of FT.SEARCH or FT.AGGREGATE, or the size that it needs.
func (e *evaluation) rows(searches []*shard.Search, encodedCounts []byte, room int) (part []byte, needs int) {
	counts := e.countsFor(searches, encodedCounts)
	selections, total := make([]*selection, len(searches)), 0
	for i, s := range searches {
		selections[i] = e.choose(s, counts, len(searches) == 1 && e.HoldsAll())
		total += selections[i].total
	}
	w := newPartWriter(e, room)
	w.header(total, e.call.columns)
	e.loader.Close()
	e.SetTouching(!e.call.plan.Grouped())
	for _, s := range selections {
		for document := range s.documents {
			s.write(w, document)
		}
	}
	return w.end()
}

// countsFor returns the counts from which the scores follow, or nil if the only search can use its own.
func (e *evaluation) countsFor(searches []*shard.Search, encoded []byte) *shard.Counts {
	switch {
	case e.call.scored && len(encoded) > 0:
		counts, err := decodeCounts(encoded)
		must(err)
		return &counts
	case e.call.scored && len(searches) > 1:
		return new(e.count(searches))
	}
	return nil
}

// choose evaluates the query, and selects the rows that the result can have. alone is set if no other rows will be merged with them.
func (e *evaluation) choose(search *shard.Search, counts *shard.Counts, alone bool) *selection {
	c, m := e.call, search.Match(e.call.query)
	if c.keys != nil {
		m.KeepKeys(c.keys)
	}
	s := &selection{evaluation: e, search: search, matches: m, total: m.Len(), documents: m.All}
	nearest := c.query.Nearest
	switch by, ok := c.nearestFirst(); {
	case nearest != nil && c.rows < nearest.K && (c.rows == 0 || ok && by == nearest.Distance):
		s.total = min(m.WithVector(), nearest.K)
		m.KeepNearest(c.rows)
	case nearest != nil: // only the merge shows which of them are among the nearest of all tablets
		m.KeepNearest(nearest.K)
		s.total = m.Len()
	case ok:
		m.DropDistant(by, c.rows)
	}
	if c.scored {
		m.Score(c.scorer, counts)
	}
	if alone && nearest == nil {
		s.skipped = c.offset
	}
	if nearest == nil && (m.Len() > c.rows || s.skipped > 0) {
		s.documents = slices.Values(m.Best(c.rows, s.order()))
	}
	return s
}

// nearestFirst returns the name of the distance by which the rows are sorted first, if that order ascends.
func (c *Call) nearestFirst() (distance string, ok bool) {
	if len(c.order) == 0 {
		return "", false
	}
	first := &c.order[0]
	return first.distance, first.origin == fromDistance && !first.descending
}

func (s *selection) order() shard.Order {
	order := shard.Order{KeysDescend: s.call.keysDescend}
	for i := range s.call.order {
		c := &s.call.order[i]
		of := func(document uint32) shard.Value { return s.sortValue(&c.column, document) }
		order.By = append(order.By, shard.SortValue{Of: of, Descending: c.descending})
	}
	return order
}

// sortValue is like value. For FT.SEARCH a JSON null is missing, as it is in a SORTABLE field.
func (s *selection) sortValue(c *column, document uint32) shard.Value {
	v := s.value(c, document)
	if v.Kind == shard.Null && s.call.command == searchCommand {
		return shard.Value{}
	}
	return v
}

func (s *selection) value(c *column, document uint32) shard.Value {
	switch c.origin {
	case fromScore:
		return shard.NumberValue(s.matches.ScoreOf(document))
	case fromShard:
		return s.search.Value(c.position, document)
	case fromKey:
		return shard.TextValue(s.search.Key(document))
	case fromDistance:
		return s.matches.Distance(c.distance, document)
	}
	v, err := s.loader.Value(s.placeOf(document), &c.stored)
	must(err)
	return v
}

func (s *selection) placeOf(document uint32) shard.Place {
	if s.place.Key == "" || s.placed != document {
		s.place, s.placed = s.search.Place(document), document
	}
	return s.place
}

// write writes the row of a document.
func (s *selection) write(w *partWriter, document uint32) {
	c := s.call
	var h rowHead
	if nearest := c.query.Nearest; nearest != nil {
		h.distance = s.matches.Distance(nearest.Distance, document)
	}
	if c.command == searchCommand && len(c.order) > 0 {
		h.sortValue = s.sortValue(&c.order[0].column, document)
	}
	if c.withScores {
		h.score = shard.NumberValue(s.matches.ScoreOf(document))
	}
	w.beginRow(s.search.Key(document), &h)
	hasContent := s.skipped == 0
	s.skipped = max(s.skipped-1, 0)
	for i := range c.columns {
		var v shard.Value
		if hasContent {
			v = s.value(&c.columns[i], document)
		}
		w.value(v)
	}
	if hasContent && c.allFields {
		must(s.loader.EachField(s.placeOf(document), w.field))
	}
	w.endRow()
}
