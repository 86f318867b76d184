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
	rows      int // the number of these

	// place is that of the document placed, if it has a key. It saves a copy of the key for each column.
	place  shard.Place
	placed uint32
}

// rows returns the part of FT.SEARCH or FT.AGGREGATE, or the size that it needs.
func (e *evaluation) rows(searches []*shard.Search, encodedCounts []byte, content Window, room int) (part []byte, needs int) {
	if content == AllRows && len(searches) == 1 && e.HoldsAll() && e.call.query.Nearest == nil { // no other rows will be merged with these
		content.First = e.call.offset
	}
	var own *shard.Counts
	if e.call.scored && len(encodedCounts) == 0 && len(searches) > 1 {
		own = new(e.count(searches))
	}
	selections, total, rows := make([]*selection, len(searches)), 0, 0
	for i, search := range searches {
		s := e.choose(search, i == 0)
		s.score(encodedCounts, own)
		s.keepBest(content != AllRows)
		selections[i], total, rows = s, total+s.total, rows+s.rows
	}
	w := newPartWriter(e, room)
	w.header(total, e.call.columns)
	e.loader.Close()
	e.SetTouching(!e.call.plan.Grouped())
	if !e.HoldsAll() {
		content = content.in(rows)
	}
	position := 0
	for _, s := range selections {
		for document := range s.documents {
			s.write(w, document, content.has(position))
			position++
		}
	}
	return w.end()
}

// score scores the matches if the call needs that. It uses the encoded counts of all tablets, or else own, or else those of its search.
func (s *selection) score(encoded []byte, own *shard.Counts) {
	switch {
	case !s.call.scored:
	case len(encoded) > 0:
		terms := s.matches.Terms()
		counts, err := decodeCounts(encoded, func(name []byte) bool { return terms[string(name)] })
		must(err)
		s.matches.Score(s.call.scorer, &counts)
	default:
		s.matches.Score(s.call.scorer, own)
	}
}

// keepBest selects the rows that the result can have. They are in the order of the call if ordered is set.
func (s *selection) keepBest(ordered bool) {
	m := s.matches
	if s.rows, s.documents = m.Len(), m.All; s.call.query.Nearest == nil {
		s.rows = min(s.rows, s.call.rows)
	}
	if ordered || s.rows < m.Len() {
		s.documents = slices.Values(m.Best(s.rows, s.order()))
	}
}

// choose evaluates the query. Only the first search of a tablet uses the call's pool.
func (e *evaluation) choose(search *shard.Search, first bool) *selection {
	c, m := e.call, search.Match(e.call.query)
	if c.keys != nil {
		m.KeepKeys(c.keys)
	}
	s := &selection{evaluation: e, search: search, matches: m, total: m.Len()}
	nearest := c.query.Nearest
	if nearest != nil && first && c.share != nil {
		m.Pool(c.share, c.rotation)
	}
	switch by, ok := c.nearestFirst(); {
	case nearest != nil && c.nearestRows() < nearest.K:
		s.total = min(m.WithVector(), nearest.K)
		m.KeepNearest(c.rows)
	case nearest != nil: // only the merge shows which of them are among the nearest of all tablets
		m.KeepNearest(nearest.K)
		s.total = m.Len()
	case ok:
		m.DropDistant(by, c.rows)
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
	case fromMerge:
		return shard.Value{}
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
func (s *selection) write(w *partWriter, document uint32, hasContent bool) {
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
	for i := range c.columns {
		var v shard.Value
		if hasContent || c.columns[i].sorts {
			v = s.value(&c.columns[i], document)
		}
		w.value(v)
	}
	if hasContent && c.allFields {
		must(s.loader.EachField(s.placeOf(document), w.field))
	}
	w.endRow()
}
