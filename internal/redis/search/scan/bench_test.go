package scan

import "testing"

const benchDimensions = 768

func BenchmarkAdd(b *testing.B) {
	vectors := drawn(100, embeddings(newRand(), benchDimensions, 1))
	var s *Set
	for i := 0; b.Loop(); i = (i + 1) % 10000 {
		if i == 0 {
			s = New(benchDimensions, Cosine)
		}
		s.Add(uint32(i), vectors[i%len(vectors)])
	}
}

// The true vectors are in memory here. A node adds the time of its store for each read.
func BenchmarkNearest(b *testing.B) {
	r := newRand()
	draw := embeddings(r, benchDimensions, 1)
	large, small := newFixture(benchDimensions, Cosine).fill(10000, draw), newFixture(benchDimensions, Cosine).fill(200, draw)
	queries := drawn(100, draw)
	var few []uint64
	for range 100 {
		few = withBit(few, r.Uint32N(large.next))
	}
	for _, c := range []struct {
		name    string
		set     *fixture
		allowed []uint64
		sieve   bool
	}{
		{"10000/exact", large, large.all, false},
		{"10000/sieve", large, large.all, true},
		{"10000/filter", large, few, false},
		{"200/exact", small, small.all, false},
	} {
		b.Run(c.name, func(b *testing.B) {
			c.set.reads = 0
			spent := 0
			for i := 0; b.Loop(); i++ {
				s := c.set.search(queries[i%len(queries)])
				s.Allowed, s.Spend = c.allowed, func(nanoseconds int) { spent += nanoseconds }
				c.set.View().Nearest(s, 10, c.sieve)
			}
			b.ReportMetric(float64(c.set.reads)/float64(b.N), "reads/op")
			b.ReportMetric(float64(spent)/float64(b.N), "spent-ns/op")
		})
	}
}

func BenchmarkDistance(b *testing.B) {
	vectors := drawn(2, embeddings(newRand(), benchDimensions, 1))
	for m := range Metric(3) {
		b.Run(metrics[m], func(b *testing.B) {
			for b.Loop() {
				Distance(m, vectors[0], vectors[1])
			}
		})
	}
}
