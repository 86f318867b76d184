package scan

import (
	"cmp"
	"math"
	"slices"
)

// A Search is a query, with the caller's means to read vectors and to limit the work. Each of its functions may panic to end the search.
type Search struct {
	// Vector is the query. It must be finite, and have the set's dimensions.
	Vector []float64
	// Allowed is the bit set of the documents that take part: document d has the bit d%64 of the word d/64. Documents beyond its
	// end do not take part.
	Allowed []uint64
	// Exact returns the Distance between Vector and the nearest vector of an allowed document. It may round it to float32.
	// A search calls it at most once for a document, and does not count its time.
	Exact func(document uint32) float64
	// Spend is told the estimated time of the search's own work, about every 10 µs. It may be nil.
	Spend func(nanoseconds int)
	// Hold is told of memory that grows with the number of vectors, before it is allocated. It may be nil.
	Hold func(bytes int)
	// Share lets Nearest leave out the documents that other sets beat. Rotation is that of Vector. Both may be nil.
	Share    *Share
	Rotation *Rotation
}

// A Hit is a document with the distance that Search.Exact has returned for it.
type Hit struct {
	Document uint32
	Distance float64
}

// Nearest returns the k nearest documents and all that tie with the last of them, ordered by distance and then by document.
// The result is exact unless sieve is set. Its memory depends on the number of vectors, however large k is.
func (v View) Nearest(s *Search, k int, sieve bool) []Hit {
	if k <= 0 {
		return nil
	}
	work := &meter{search: s}

	// At least k documents are within the k-th smallest upper bound. Until a hit is read, its distance is its lower bound.
	var hits []Hit
	nearest, own := s.Share.exchange(work, k, nil), smallest{k: k}
	v.scan(work, sieve && v.dimensions >= minSieveDimensions, nearest.limit(), func(c candidate) float64 {
		if last := len(hits) - 1; last >= 0 && hits[last].Document == c.document { // a document counts once towards k
			hits[last].Distance = min(hits[last].Distance, c.low)
		} else {
			hits = appendHeld(work, hits, Hit{c.document, c.low})
			nearest.add(work, c.high)
			if s.Share != nil {
				own.add(work, c.high)
			}
		}
		return nearest.limit()
	})
	limit := nearest.limit()
	if s.Share != nil {
		all := s.Share.exchange(work, k, own.heap)
		limit = min(limit, all.limit())
		s.Share.Limit = limit
	}
	hits = sortedWithin(work, hits, limit)

	nearest.reset()
	read := 0
	for ; read < len(hits) && hits[read].Distance <= nearest.limit(); read++ {
		hit := &hits[read]
		hit.Distance = s.Exact(hit.Document)
		nearest.add(work, hit.Distance)
	}
	hits = sortedWithin(work, hits[:read], nearest.limit())
	work.flush()
	return hits
}

// sortedWithin removes the hits beyond limit, and sorts the others.
func sortedWithin(work *meter, hits []Hit, limit float64) []Hit {
	hits = slices.DeleteFunc(hits, func(h Hit) bool { return h.Distance > limit })
	slices.SortFunc(hits, func(a, b Hit) int {
		work.spend(compareTime)
		return cmp.Or(cmp.Compare(a.Distance, b.Distance), cmp.Compare(a.Document, b.Document))
	})
	return hits
}

// Within returns the documents whose distance is at most radius, ordered by document. The result is exact.
//
// Unless distances is set, it reads only the vectors whose bounds lie on both sides of the radius, and the others have the distance NaN.
func (v View) Within(s *Search, radius float64, distances bool) []Hit {
	work := &meter{search: s}
	var hits []Hit
	decided := int64(-1) // the latest document
	v.scan(work, false, radius, func(c candidate) float64 {
		if int64(c.document) == decided {
			return radius
		}
		if decided = int64(c.document); !distances && c.high <= radius {
			hits = appendHeld(work, hits, Hit{c.document, math.NaN()})
		} else if distance := s.Exact(c.document); distance <= radius {
			hits = appendHeld(work, hits, Hit{c.document, distance})
		}
		return radius
	})
	work.flush()
	return hits
}

// scan calls visit for each vector of an allowed document whose distance can be at most limit, by ascending documents. visit returns the new limit.
func (v View) scan(work *meter, sieve bool, limit float64, visit func(candidate) float64) {
	v.checkDimensions(work.search.Vector)
	space := work.search.Rotation.of(v.metric, work.search.Vector)
	defer workspaces.Put(space)
	width, doubt := len(space.rotated), 1.0
	if sieve {
		doubt = sieveDoubt(width)
	}
	q := newQuery(v.metric, space, doubt)
	work.spend(rotateTime * width)

	var buffer [maxRows]uint8
	var results [maxRows]int32
	var candidates [maxRows]candidate
	for c := range v.chunks {
		rows := c.allowed(work.search.Allowed, &buffer)
		work.spend(chunkTime)
		if len(rows) == 0 {
			continue
		}
		if q.mean != c.mean {
			work.search.Rotation.center(q, c.mean)
			work.spend(centerTime * width)
		}
		if sieve && !math.IsInf(limit, 1) {
			differingSigns(q.signs, c.signs, rows, &results)
			work.spend(len(rows) * (rowTime + width/signsPerNanosecond))
			rows = q.sieve(c, rows, &results, limit)
		}
		codeProducts(q.code, c.codes, rows, &results)
		work.spend(len(rows) * (rowTime + width/bytesPerNanosecond))
		for _, found := range q.bound(candidates[:0], c, rows, &results, limit) {
			if found.low <= limit {
				limit = visit(found)
			}
		}
	}
}
