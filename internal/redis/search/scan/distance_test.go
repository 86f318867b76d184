package scan

import (
	"math"
	"math/rand/v2"
	"testing"
)

// Users compare distances with thresholds that they have chosen for Redis, and a NaN would have no place in a ranking.
func TestDistance(t *testing.T) {
	type vector = []float64
	for _, c := range []struct {
		metric Metric
		a, b   vector
		want   float64
	}{
		{L2, vector{1, 2, 3, 4, 5}, vector{2, 4, 6, 8, 10}, 55},
		{L2, vector{1e300}, vector{1e300}, 0},
		{L2, vector{math.MaxFloat64}, vector{-math.MaxFloat64}, math.Inf(1)},
		{IP, vector{1, 2, 3, 4, 5}, vector{2, 4, 6, 8, 10}, -109},
		{IP, vector{0, 0}, vector{1, 2}, 1},
		{IP, vector{1e300, 1e300}, vector{1e300, -1e300}, 1},
		{IP, vector{1e300}, vector{1e300}, math.Inf(-1)},
		{IP, vector{0x1p1000, 0x1p1000}, vector{0x1p24, -0x1p23}, -0x1p1023},
		{Cosine, vector{0.1, 0.2, 0.7}, vector{0.1, 0.2, 0.7}, 0},
		{Cosine, vector{1, 0}, vector{0, 3}, 1},
		{Cosine, vector{1, 2}, vector{-2, -4}, 2},
		{Cosine, vector{1, 1, 1, 1}, vector{5, 0, 0, 0}, 0.5},
		{Cosine, vector{0x1p1000, 0x1p1000, 0x1p1000, 0x1p1000}, vector{5e-324, 0, 0, 0}, 0.5},
		{Cosine, vector{0, 0}, vector{1, 2}, 1},
		{Cosine, vector{0, 0}, vector{0, 0}, 1},
	} {
		if got, back := Distance(c.metric, c.a, c.b), Distance(c.metric, c.b, c.a); got != c.want || back != c.want {
			t.Errorf("%s of %v and %v is %v, and %v the other way, want %v", metrics[c.metric], c.a, c.b, got, back, c.want)
		}
	}
}

// If nodes with different processors disagreed in the last bit, the order of results would change with the leader.
func TestDistanceHasTheSameBitsOnEveryProcessor(t *testing.T) {
	for m, want := range map[Metric]uint64{L2: 0xba55124a652c30ce, IP: 0xe71d3a307dddf8f0, Cosine: 0x79ceaa836a3fdb82} {
		source := rand.NewPCG(1, 1)
		var a, b []float64
		var hash uint64
		for range 200 {
			a, b = append(a, float64(int64(source.Uint64()))/3e18), append(b, float64(int64(source.Uint64()))/3e18)
			hash = hash*31 + math.Float64bits(Distance(m, a, b))
		}
		if hash != want {
			t.Errorf("the distances under %s have the hash %#x, want %#x", metrics[m], hash, want)
		}
	}
}
