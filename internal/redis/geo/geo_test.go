package geo

import (
	"math"
	"testing"

	"pgregory.net/rapid"
)

func drawPoint(t *rapid.T, name string) Point {
	return Point{
		rapid.OneOf(rapid.Float64Range(-180, 180), rapid.SampledFrom([]float64{-180, 180, 0, 179.9999, -179.9999})).Draw(t, name+" longitude"),
		rapid.OneOf(rapid.Float64Range(-MaxLatitude, MaxLatitude), rapid.SampledFrom([]float64{-MaxLatitude, MaxLatitude, 0, 85})).Draw(t, name+" latitude"),
	}
}

// A place moves by less than a metre when it is stored.
func TestCellsAreSmall(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		p := drawPoint(t, "point")
		cell := Encode(p)
		if d := Distance(p, Decode(cell)); d > 1 || cell >= 1<<(2*steps) {
			t.Errorf("%v is in cell %x, whose centre is %v m away", p, cell, d)
		}
		if again := Encode(Decode(cell)); again != cell {
			t.Errorf("the centre of cell %x is in cell %x", cell, again)
		}
	})
}

// A search finds every place in the area, also across the date line and near the poles, and looks at few cells.
func TestCoverMissesNothing(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		length := rapid.Custom(func(t *rapid.T) float64 { return math.Pow(10, rapid.Float64Range(-1, 7.5).Draw(t, "log10")) })
		a := Area{
			Centre: drawPoint(t, "centre"), Box: rapid.Bool().Draw(t, "box"),
			Radius: length.Draw(t, "radius"), Width: length.Draw(t, "width"), Height: length.Draw(t, "height"),
		}
		ranges := rapid.SampledFrom([][]Range{a.Cover(), a.CoverFormat1()}).Draw(t, "ranges")
		if len(ranges) > 9 {
			t.Fatalf("%d ranges", len(ranges))
		}
		covered := func(cell uint64) bool {
			for _, r := range ranges {
				if cell >= r.Start && cell < r.End {
					return true
				}
			}
			return false
		}
		p := drawPoint(t, "point")
		if rapid.Bool().Draw(t, "near") { // around the border of the area
			east, north := a.Radius, a.Radius
			if a.Box {
				east, north = a.Width/2, a.Height/2
			}
			border := rapid.SampledFrom([]float64{-1, -0.99, -0.7, 0, 0.5, 0.99, 1})
			p.Latitude = a.Centre.Latitude + degrees(north/earthRadius)*border.Draw(t, "north")
			p.Latitude = min(max(p.Latitude, -MaxLatitude), MaxLatitude)
			p.Longitude = math.Remainder(a.Centre.Longitude+degrees(east/earthRadius)/math.Cos(radians(p.Latitude))*border.Draw(t, "east"), 360)
		}
		cell := Encode(p)
		if distance, ok := a.Contains(Decode(cell)); ok && !covered(cell) {
			t.Fatalf("%v is %v m away, and its cell %x is not in %x", p, distance, cell, ranges)
		}
	})
}

// The trigonometric functions are as precise as those of the package math.
func TestTrigonometry(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		x := rapid.Float64Range(-math.Pi, math.Pi).Draw(t, "angle")
		if got, want := sin(x), math.Sin(x); math.Abs(got-want) > 1e-15 {
			t.Errorf("sin(%v) is %v instead of %v", x, got, want)
		}
		if got, want := cos(x/2), math.Cos(x/2); math.Abs(got-want) > 1e-15 {
			t.Errorf("cos(%v) is %v instead of %v", x/2, got, want)
		}
		y := rapid.Float64Range(0, 1).Draw(t, "sine")
		if got, want := asin(y), math.Asin(y); math.Abs(got-want) > 1e-15 {
			t.Errorf("asin(%v) is %v instead of %v", y, got, want)
		}
	})
}
