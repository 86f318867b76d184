package scan

import (
	"math"
	"slices"
	"testing"

	"github.com/quorddb/quord/internal/base/short"
)

// A split would cost an HNSW field some of its recall. Vectors without any structure are the hardest for the sieve.
func TestAPoolFindsAsManyAsOneSet(t *testing.T) {
	const dimensions, vectors, k = 128, 4000, 10
	r, queries := newRand(), short.Choose(2000, 500)
	for kind, draw := range []source{embeddings(r, dimensions, 1), func() []float64 { return normal(r, dimensions, 1) }} {
		whole := newFixture(dimensions, Cosine).fill(vectors, draw)
		var sets [16]*Set
		means := new(Means)
		for i := range sets {
			sets[i] = New(dimensions, Cosine)
			sets[i].Means = means
		}
		for document := range uint32(vectors) {
			sets[r.IntN(len(sets))].Add(document, whole.vectors[document])
		}
		var missed [2]int // by one set, and by the pool
		for range queries {
			s, pool := whole.search(draw()), new(Pool)
			want, found := whole.View().Nearest(s, k, false), [2][]Hit{whole.View().Nearest(s, k, true)}
			s.Rotation = new(Rotation)
			for i, set := range sets {
				s.Share = pool.Share(uint32(i))
				found[1] = append(found[1], set.View().Nearest(s, k, true)...)
			}
			for _, hit := range want {
				for i := range found {
					if !slices.Contains(found[i], hit) {
						missed[i]++
					}
				}
			}
		}
		t.Logf("kind %d: of %d nearest vectors, one set misses %d, and the pool %d", kind, k*queries, missed[0], missed[1])
		if float64(missed[1]-missed[0]) > 3*math.Sqrt(float64(missed[0]+missed[1])) { // three standard deviations
			t.Errorf("kind %d: the pool misses more than chance explains", kind)
		}
	}
}

// A query would be encoded again for each tablet. Or a set would take the mean of quite different vectors, and then read most of its own.
func TestOnlySimilarSetsShareTheirMeans(t *testing.T) {
	const dimensions, k = 256, 3
	r, means := newRand(), new(Means)
	for m := range Metric(3) {
		draw := embeddings(r, dimensions, 20)
		query, rotation, reads := draw(), new(Rotation), 0
		for range 8 {
			f := newFixture(dimensions, m)
			f.Means = means
			s := f.fill(100, draw).search(query)
			s.Rotation = rotation
			if got, want := f.View().Nearest(s, k, false), firstWithTies(f.ranking(s), k); !slices.Equal(got, want) {
				t.Fatalf("%s: got %v, want %v", metrics[m], got, want)
			}
			reads += f.reads
		}
		if len(rotation.codes) > 8 || reads > 8*(k+8) {
			t.Errorf("%s: 8 sets need %d codes of the query, and %d reads", metrics[m], len(rotation.codes), reads)
		}
	}
}
