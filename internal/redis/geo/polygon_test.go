package geo

import (
	"math/rand/v2"
	"slices"
	"testing"
)

// A search reads only the cover of a polygon, so a place outside of it would never be found.
func TestTheCoverHasAllPlacesOfAPolygon(t *testing.T) {
	random, inside := rand.New(rand.NewPCG(1, 2)), 0
	for range 500 {
		size := []float64{1e-5, 0.1, 20, 400}[random.IntN(4)]
		middle := Point{(random.Float64()*2 - 1) * MaxLongitude, (random.Float64()*2 - 1) * MaxLatitude}
		near := func() Point {
			return Point{
				min(max(middle.Longitude+size*(random.Float64()-0.5), -MaxLongitude), MaxLongitude),
				min(max(middle.Latitude+size*(random.Float64()-0.5), -MaxLatitude), MaxLatitude),
			}
		}
		g := NewPolygon([]Point{near(), near(), near(), near(), near()})
		cover := g.Cover()
		for range 50 {
			cell := Encode(near())
			if _, ok := g.Contains(Decode(cell)); !ok {
				continue
			}
			inside++
			if !g.Near(Decode(cell)) || !slices.ContainsFunc(cover, func(r Range) bool { return r.Start <= cell && cell < r.End }) {
				t.Fatalf("%v is in the polygon %v, but not in its cover", Decode(cell), g.vertices)
			}
		}
	}
	if inside < 1000 {
		t.Errorf("only %d places were inside", inside)
	}
}
