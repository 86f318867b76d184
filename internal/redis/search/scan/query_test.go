package scan

import (
	"math"
	"testing"

	"github.com/quorddb/quord/internal/base/short"
)

// checkBounds fails unless the bounds of every vector enclose its distance, both before and after rounding to float32.
func checkBounds(t *testing.T, f *fixture, query []float64) {
	t.Helper()
	seen := 0
	f.View().scan(&meter{search: f.search(query)}, false, math.Inf(1), func(c candidate) float64 {
		seen++
		d := Distance(f.view.metric, query, f.vectors[c.document])
		if rounded := float64(float32(d)); !(c.low <= min(d, rounded) && max(d, rounded) <= c.high) {
			t.Fatalf("%s, %d dimensions: document %d has the distance %v, outside of [%v, %v]",
				metrics[f.view.metric], len(query), c.document, d, c.low, c.high)
		}
		return math.Inf(1)
	})
	if seen != len(f.vectors) {
		t.Fatalf("the scan has bounded %d of %d vectors", seen, len(f.vectors))
	}
}

// A distance outside of its bounds is a document that an exact search can miss.
func TestBoundsEncloseDistances(t *testing.T) {
	r := newRand()
	for i := range short.Choose(1500, 400) {
		dimensions, n := []int{1, 2, 3, 17, 64, 65, 200}[r.IntN(7)], 50
		if i%100 == 0 {
			dimensions, n = MaxDimensions-r.IntN(2), 8
		}
		draw := awkward(r, dimensions)
		f := newFixture(dimensions, Metric(r.IntN(3))).fill(n, draw)
		checkBounds(t, f, f.vectors[uint32(r.IntN(n))])
		for range 3 {
			checkBounds(t, f, draw())
		}
	}
}

// unrotated returns the vector that the rotation turns into v.
func unrotated(v []float64) []float64 {
	original := make([]float64, len(v))
	for i := range original {
		unit := make([]float64, len(v))
		unit[i] = 1
		original[i] = dot(rotate(L2, unit).rotated, v)
	}
	return original
}

// Random queries use a small part of the bounds. One that points along a vector's residue uses all, and must still find the vector.
func TestBoundsHoldForTheWorstQuery(t *testing.T) {
	r := newRand()
	for m := range Metric(3) {
		f := newFixture(block, m).fill(40, embeddings(r, block, 1))
		for c := range f.View().chunks {
			for row, document := range c.documents {
				x := rotate(m, f.vectors[document]).rotated
				residue := make([]float64, block)
				for i, n := range c.code(row) {
					residue[i] = x[i] - float64(c.mean.point[i]) - float64(c.measures[row].scale)*float64(n)
				}
				residue = unrotated(residue)
				for _, step := range []float64{-1e4, -100, -1, 1, 100, 1e4} {
					query := make([]float64, block)
					for i, component := range f.vectors[document] {
						query[i] = component + step*residue[i]
					}
					checkBounds(t, f, query)
				}
			}
		}
	}
}

// A rotation that left some components small would waste their bytes and signs, and the sieve would miss near vectors.
func TestRotationSpreadsEveryComponent(t *testing.T) {
	for _, dimensions := range []int{100, 768, 960, 1088, 4160, MaxDimensions} {
		for _, i := range []int{0, dimensions / 2, dimensions - 1} {
			unit := make([]float64, dimensions)
			unit[i] = 1
			v := rotate(L2, unit).rotated
			if square := dot(v, v); math.Abs(square-1) > 1e-12 {
				t.Errorf("component %d of %d: the square of the length has become %v", i, dimensions, square)
			}
			for start := 0; start < len(v); start += block {
				part := v[start : start+block]
				if share := dot(part, part) * float64(len(v)/block); share < 0.3 || share > 3 {
					t.Errorf("component %d of %d: the block at %d has %.2f times its share", i, dimensions, start, share)
				}
			}
		}
	}
}
