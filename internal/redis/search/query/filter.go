package query

import "github.com/quorddb/quord/internal/redis/search/schema"

// AddFilter restricts the query by the words after FILTER in FT.SEARCH, before Nearest chooses. The text of an error is the whole error
// reply. In dialect 1, a field that is unknown or has another type is no error, and matches nothing.
func (q *Query) AddFilter(field, lowest, highest string) error {
	low, ok := parseBound(lowest)
	if !ok {
		return refuse("Bad lower range: %.64s", lowest)
	}
	high, ok := parseBound(highest)
	if !ok {
		return refuse("Bad upper range: %.64s", highest)
	}
	n := newNode(None)
	n.setRange(low, high)
	return q.restrict(field, schema.Numeric, n)
}

// AddGeoFilter is like AddFilter for the words after GEOFILTER.
func (q *Query) AddGeoFilter(field, longitude, latitude, radius, unit string) error {
	var numbers [3]bound
	for i, word := range []string{longitude, latitude, radius} {
		var ok bool
		if numbers[i], ok = parseBound(word); !ok {
			return refuse("Bad arguments for GEOFILTER: `%.64s` is no number", word)
		}
	}
	n := newNode(None)
	if problem := n.setCircle(numbers[0], numbers[1], numbers[2], unit); problem != "" {
		return refusal(problem)
	}
	return q.restrict(field, schema.Geo, n)
}

// restrict adds a node for a field to the conditions of the query.
func (q *Query) restrict(field string, want schema.Type, n *Node) error {
	position, known := q.index.Field(field)
	fits := known && q.index.Fields[position].Type == want
	switch {
	case q.nodes >= MaxNodes:
		return refuse("%s: a query may have at most %d words, tags, filters and other clauses", tooLarge, MaxNodes)
	case !known && q.dialect > 1:
		return refuse("Unknown Field '%.64s'", field)
	case !fits && q.dialect > 1:
		return refuse("Field '%.64s' is not a %s field", field, want)
	case !fits || q.index.Fields[position].NoIndex || n.Kind == None:
		n = newNode(None)
	default:
		n.Fields = []int{position}
	}
	q.nodes++
	if q.Filter.Kind == And && !q.Filter.Positional() {
		q.Filter.Children = append(q.Filter.Children, n)
	} else {
		q.Filter = newNode(And, q.Filter, n)
	}
	return nil
}
