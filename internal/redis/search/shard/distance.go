package shard

import (
	"cmp"
	"math"
	"slices"

	"github.com/quorddb/quord/internal/redis/search/query"
	"github.com/quorddb/quord/internal/redis/search/scan"
	"github.com/quorddb/quord/internal/redis/search/schema"
)

// distance is a clause of a query that compares vectors.
type distance struct {
	field  int
	vector []float64
	radius float64 // is infinite for KNN
	// known holds the distances of the nearest documents after they have been chosen, in the order of the documents.
	known []scan.Hit
	// share and rotation are those of the scan.Search.
	share    *scan.Share
	rotation *scan.Rotation
}

// distanceOf returns the clause of a node of the kind VectorRange.
func distanceOf(n *query.Node) *distance {
	return &distance{field: n.Fields[0], vector: n.Vector, radius: n.Radius}
}

// distance returns the clause that yields one of the query's Distances, or nil if the parser has dropped it.
func (m *Matches) distance(name string) *distance {
	if m.distances == nil {
		m.distances = map[string]*distance{}
		m.addDistances(m.query.Filter)
		if n := m.query.Nearest; n != nil {
			m.distances[n.Distance] = &distance{field: n.Field, vector: n.Vector, radius: math.Inf(1)}
		}
	}
	return m.distances[name]
}

func (m *Matches) addDistances(n *query.Node) {
	if n.Distance != "" && n.Kind == query.VectorRange {
		m.distances[n.Distance] = distanceOf(n)
	}
	for _, child := range n.Children {
		m.addDistances(child)
	}
}

// measure reads the vectors of a document that has some, and returns the distance of the nearest. As in Redis, only FLOAT64 has more
// digits than a float32.
func (s *Search) measure(d *distance, document uint32) float64 {
	options := &s.view.index.Fields[d.field].Vector
	exact := math.Inf(1)
	for vector := range slices.Chunk(s.host.Vector(s.Place(document), d.field), options.Dimensions) {
		s.spend(stepTime + options.Dimensions)
		exact = min(exact, scan.Distance(metrics[options.Metric], d.vector, vector))
	}
	if options.Type == schema.Float64 {
		return exact
	}
	return schema.Float32.Round(exact)
}

// scanVectors calls fn with a search of package scan for the documents within a set. Then it gives the memory of that search back.
func (s *Search) scanVectors(d *distance, within bitset, fn func(*scan.Search)) {
	before := s.held
	fn(&scan.Search{
		Vector: d.vector, Allowed: within, Spend: s.spend, Hold: s.hold, Share: d.share, Rotation: d.rotation,
		Exact: func(document uint32) float64 { return s.measure(d, document) },
	})
	s.hold(before - s.held)
}

// nearest returns the n nearest documents and any that tie with the last, by ascending distance.
func (m *Matches) nearest(d *distance, n int, sieve bool) (hits []scan.Hit) {
	s := m.search
	s.scanVectors(d, m.set, func(search *scan.Search) { hits = s.view.fields[d.field].vectors.Nearest(search, n, sieve) })
	s.hold(int(bytesOf(hits)))
	return hits
}

// keepHits drops all other documents, and notes the distances.
func (m *Matches) keepHits(d *distance, hits []scan.Hit) {
	s := m.search
	set := s.newSet()
	for _, hit := range hits {
		set.add(hit.Document)
	}
	slices.SortFunc(hits, func(a, b scan.Hit) int {
		s.spend(compareTime)
		return cmp.Compare(a.Document, b.Document)
	})
	d.known = hits
	m.keep(set)
}

// WithVector returns the number of the documents that have a vector for the query's KNN clause.
func (m *Matches) WithVector() int {
	if m.count == 0 {
		return 0
	}
	s := m.search
	set := s.newSet()
	s.markRows(s.view.fields[m.query.Nearest.Field].values.documents, m.set, set, everyRow)
	s.release(set)
	return set.count()
}

// Pool lets KeepNearest leave out the documents that those of other shards beat.
func (m *Matches) Pool(share *scan.Share, rotation *scan.Rotation) {
	d := m.distance(m.query.Nearest.Distance)
	d.share, d.rotation = share, rotation
}

// KeepNearest keeps the n nearest documents by the query's KNN clause. Of those with equal distances it prefers the lower keys.
func (m *Matches) KeepNearest(n int) {
	if m.count == 0 {
		return
	}
	s, d := m.search, m.distance(m.query.Nearest.Distance)
	hits := m.nearest(d, n, s.view.index.Fields[d.field].Vector.Algorithm == schema.HNSW)
	if len(hits) > n {
		slices.SortFunc(hits, func(a, b scan.Hit) int {
			return cmp.Or(cmp.Compare(a.Distance, b.Distance), s.compareKeys(a.Document, b.Document))
		})
		hits = hits[:n]
	}
	m.keepHits(d, hits)
}

// DropDistant may drop documents that are not among the first n in the ascending order of one of the query's Distances. That saves
// reading all vectors within a radius only to sort them.
func (m *Matches) DropDistant(name string, n int) {
	d := m.distance(name)
	if d == nil || m.count <= n || n == 0 {
		return
	}
	if hits := m.nearest(d, n, false); len(hits) >= n && hits[n-1].Distance <= d.radius {
		m.keepHits(d, hits)
	}
}

// Distance returns one of the query's Distances for a document. It is missing if the document has no vector within the radius.
func (m *Matches) Distance(name string, document uint32) Value {
	s, d := m.search, m.distance(name)
	if d == nil {
		return Value{}
	}
	i, found := slices.BinarySearchFunc(d.known, document, func(h scan.Hit, document uint32) int { return cmp.Compare(h.Document, document) })
	if found {
		return NumberValue(d.known[i].Distance)
	}
	if _, found := slices.BinarySearch(s.view.fields[d.field].values.documents, document); !found {
		return Value{}
	}
	if measured := s.measure(d, document); measured <= d.radius {
		return NumberValue(measured)
	}
	return Value{}
}
