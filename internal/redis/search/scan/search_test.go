package scan

import (
	"math"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/quorddb/quord/internal/base/short"
)

// checkSearches compares Nearest and Within with a ranking of all vectors, under a random filter.
func checkSearches(t *testing.T, r *rand.Rand, f *fixture, query []float64) {
	t.Helper()
	s := f.search(query)
	if share := []float64{1, 0.5, 0.03}[r.IntN(3)]; share < 1 {
		s.Allowed = nil
		for document := range r.Uint32N(2*f.next + 1) {
			if r.Float64() < share {
				s.Allowed = withBit(s.Allowed, document)
			}
		}
	}
	ranking := f.ranking(s)
	for _, k := range []int{0, 1, 1 + r.IntN(30), math.MaxInt} {
		if got, want := f.View().Nearest(s, k, false), firstWithTies(ranking, k); !slices.Equal(got, want) {
			t.Fatalf("%s: the %d nearest are %v, want %v", metrics[f.view.metric], k, got, want)
		}
	}
	radii := []float64{0, 1, math.Inf(1)}
	if len(ranking) > 0 {
		d := ranking[r.IntN(len(ranking))].Distance
		radii = append(radii, d, math.Nextafter(d, math.Inf(-1)))
	}
	for _, radius := range radii {
		want := slices.DeleteFunc(slices.Clone(ranking), func(h Hit) bool { return h.Distance > radius })
		slices.SortFunc(want, byDocument)
		if got := f.View().Within(s, radius, true); !slices.Equal(got, want) {
			t.Fatalf("%s: within %v are %v, want %v", metrics[f.view.metric], radius, got, want)
		}
		same := func(got, want Hit) bool {
			return got == want || got.Document == want.Document && math.IsNaN(got.Distance)
		}
		if got := f.View().Within(s, radius, false); !slices.EqualFunc(got, want, same) {
			t.Fatalf("%s: without distances, within %v are %v, want %v", metrics[f.view.metric], radius, got, want)
		}
	}
}

// FLAT and VECTOR_RANGE promise the result of comparing the query with every vector, also after deletions and splits.
func TestSearchesAreExact(t *testing.T) {
	r := newRand()
	for range short.Choose(300, 80) {
		dimensions := []int{1, 2, 5, 16, 70, 130}[r.IntN(6)]
		draw := awkward(r, dimensions)
		if r.IntN(2) == 0 {
			draw = embeddings(r, dimensions, 1)
		}
		f := newFixture(dimensions, Metric(r.IntN(3)))
		f.rounded = r.IntN(2) == 0
		for range 3 {
			gap := []uint32{1, 3, 100}[r.IntN(3)]
			for range r.IntN(1 << r.IntN(10)) {
				f.next += r.Uint32N(gap)
				f.fill(1, draw)
			}
			checkSearches(t, r, f, draw())
			if r.IntN(2) == 0 {
				share := r.Float64()
				f = f.compact(func(uint32) bool { return r.Float64() < share })
				checkSearches(t, r, f, draw())
			}
		}
	}
}

// recall returns the share of the 10 nearest vectors that searches with the sieve find, and the reads of a search.
func recall(f *fixture, draw source, queries int) (share, reads float64) {
	const k = 10
	found, read := 0, 0
	for range queries {
		s := f.search(draw())
		want := f.View().Nearest(s, k, false)
		f.reads = 0
		for _, hit := range f.View().Nearest(s, k, true)[:k] {
			if slices.Contains(want, hit) {
				found++
			}
		}
		read += f.reads
	}
	return float64(found) / float64(k*queries), float64(read) / float64(queries)
}

// An HNSW field promises at least 99% of the nearest vectors. Vectors without any structure are the hardest for the sieve.
func TestSieveFindsNearlyAll(t *testing.T) {
	r := newRand()
	for i, dimensions := range short.First(4, []int{16, 128, 129, 300, 384, 768, 1536}) {
		for kind, draw := range []source{embeddings(r, dimensions, 1), func() []float64 { return normal(r, dimensions, 1) }} {
			m := Metric((i + kind) % 3)
			if share, reads := recall(newFixture(dimensions, m).fill(2500, draw), draw, 200); share < 0.99 || reads > 12 {
				t.Errorf("%s, %d dimensions, kind %d: a recall of %.3f with %.1f reads", metrics[m], dimensions, kind, share, reads)
			}
		}
	}
}

// Texts that differ in a word have vectors that differ by less than their codes can tell. The sieve must leave their order to the reads.
func TestSieveRanksNearDuplicates(t *testing.T) {
	const dimensions = 256
	r := newRand()
	for m := range Metric(3) {
		for _, spread := range []float64{1e-5, 1e-3, 3e-3, 1e-2, 0.1} {
			originals := drawn(10, func() []float64 { return normal(r, dimensions, 1) })
			draw := func() []float64 {
				v := normal(r, dimensions, spread)
				for i, x := range originals[r.IntN(len(originals))] {
					v[i] += x
				}
				return v
			}
			if share, _ := recall(newFixture(dimensions, m).fill(600, draw), draw, 30); share < 0.99 {
				t.Errorf("%s, a spread of %v: a recall of %.3f", metrics[m], spread, share)
			}
		}
	}
}

// A vector without a code has no signs either. If the sieve judged it by them, the best match under IP could be lost.
func TestSieveKeepsVectorsWithoutCodes(t *testing.T) {
	draw := embeddings(newRand(), 256, 1)
	query := draw()
	huge := slices.Clone(query)
	for i := range huge {
		huge[i] *= 1e300
	}
	f := newFixture(256, IP).fill(300, draw).fill(1, func() []float64 { return huge })
	for _, s := range []*Search{f.search(query), f.search(huge)} {
		if got, want := f.View().Nearest(s, 1, true), f.ranking(s)[:1]; !slices.Equal(got, want) {
			t.Errorf("the nearest is %v, want %v", got, want)
		}
	}
}

// A read from the store costs as much as the codes of a thousand vectors. Small sets, offsets and outliers must not multiply the reads.
func TestExactSearchesReadFewVectors(t *testing.T) {
	const dimensions, k, queries = 384, 10, 20
	r := newRand()
	for _, c := range []struct {
		n             int
		offset, first float64 // first is the size of an outlier that comes before all other vectors
		reads         int
	}{
		{n: 30, offset: 2, reads: k + 2},
		{n: 200, offset: 2, reads: k + 4},
		{n: 2500, offset: 2, reads: k + 5},
		{n: 600, offset: 0, reads: k + 4},
		{n: 600, offset: 100, reads: k + 8},
		{n: 600, offset: 2, first: 1e9, reads: k + 5},
		{n: 600, offset: 2, first: 1e300, reads: k + 5},
	} {
		for m := range Metric(3) {
			f, draw := newFixture(dimensions, m), embeddings(r, dimensions, c.offset)
			if c.first > 0 {
				f.fill(1, func() []float64 { return normal(r, dimensions, c.first) })
			}
			f.fill(c.n, draw)
			for range queries {
				f.View().Nearest(f.search(draw()), k, false)
			}
			if f.reads > c.reads*queries {
				t.Errorf("%s, %+v: a search reads %.1f vectors", metrics[m], c, float64(f.reads)/queries)
			}
		}
	}
}

// A range that only filters must not read every vector that it matches.
func TestWithinReadsOnlyTheBorder(t *testing.T) {
	draw := embeddings(newRand(), 100, 1)
	f := newFixture(100, Cosine).fill(1000, draw)
	s := f.search(draw())
	if hits := f.View().Within(s, f.ranking(s)[499].Distance, false); len(hits) != 500 || f.reads > 100 {
		t.Errorf("%d hits with %d reads, want 500 with at most 100", len(hits), f.reads)
	}
}

// A search that did not report its time and memory could stall other clients, or take the node beyond its memory.
// Identical vectors are its worst case: all tie, so all are read and returned.
func TestSearchesReportTheirWork(t *testing.T) {
	const n = 20000
	v := normal(newRand(), minSieveDimensions, 1)
	f := newFixture(len(v), L2).fill(n, func() []float64 { return v })
	for name, run := range map[string]func(*Search) []Hit{
		"exact":  func(s *Search) []Hit { return f.View().Nearest(s, 10, false) },
		"sieve":  func(s *Search) []Hit { return f.View().Nearest(s, 10, true) },
		"huge k": func(s *Search) []Hit { return f.View().Nearest(s, math.MaxInt32, false) },
		"within": func(s *Search) []Hit { return f.View().Within(s, 0, true) },
	} {
		var spent, longest, held int
		s := f.search(v)
		s.Spend = func(nanoseconds int) { spent, longest = spent+nanoseconds, max(longest, nanoseconds) }
		s.Hold = func(bytes int) { held += bytes }
		f.reads = 0
		hits := run(s)
		if len(hits) != n || f.reads != n {
			t.Errorf("%s: %d hits with %d reads, want %d of each", name, len(hits), f.reads, n)
		}
		if spent < 10*n || spent > 1000*n || longest > 2*reportTime {
			t.Errorf("%s: spent %d ns, and up to %d at once", name, spent, longest)
		}
		if held < int(bytesOf(hits)) || held > 50*n {
			t.Errorf("%s: held %d bytes for a result of %d", name, held, bytesOf(hits))
		}

		s.Spend = func(int) { panic("timeout") }
		if f.reads = 0; panicOf(func() { run(s) }) != "timeout" || f.reads > 1000 {
			t.Errorf("%s: the search went on for %d reads after its time was over", name, f.reads)
		}
	}
}

func panicOf(f func()) (reason any) {
	defer func() { reason = recover() }()
	f()
	return nil
}
