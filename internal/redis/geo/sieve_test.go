package geo

import (
	"math"
	"math/rand/v2"
	"testing"
)

// Replicas of different releases must find the same places at the same distances, also on the border of an area.
func FuzzSieve(f *testing.F) {
	for seed := range uint64(20) {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, seed uint64) {
		random := rand.New(rand.NewPCG(seed, 0))
		around := func(size float64) float64 { return (2*random.Float64() - 1) * size }
		scale := func() float64 { return math.Pow(10, -12*random.Float64()) }
		sieved := 0
		for range 1000 {
			a := Area{Centre: Point{max(min(around(200), 180), -180), around(MaxLatitude)}, Box: random.IntN(2) == 0}
			size := 180 * math.Sqrt(scale())
			p := Point{math.Remainder(a.Centre.Longitude+around(size), 360), max(min(a.Centre.Latitude+around(size), MaxLatitude), -MaxLatitude)}
			a.Radius = Distance(a.Centre, p) * (1 + around(scale()))
			a.Width = 2 * Distance(p, Point{a.Centre.Longitude, p.Latitude}) * (1 + around(scale()))
			a.Height = 2 * distanceNorth(a.Centre, p) * (1 + around(scale()))
			want, inside := a.Contains(p)
			for _, distances := range []bool{false, true} {
				s := a.Sieve(distances)
				got, ok := s.Contains(p)
				if ok != inside || ok && distances && got != want {
					t.Fatalf("%+v, %v: got %v and %t, want %v and %t", a, p, got, ok, want, inside)
				}
				if got != want {
					sieved++
				}
			}
			x := [4]float64{around(math.Pi), around(scale()), 0, around(math.Pi)}
			if a, b, c, d := sines(x[0], x[1], x[2], x[3]); a != sin(x[0]) || b != sin(x[1]) || c != sin(x[2]) || d != sin(x[3]) {
				t.Fatalf("the sines of %v differ", x)
			}
		}
		if sieved == 0 {
			t.Error("all places got the exact test")
		}
	})
}
