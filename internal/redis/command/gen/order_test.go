package gen

import (
	"math"
	"testing"
)

func TestSameScore(t *testing.T) {
	for _, c := range []struct {
		a, b float64
		same bool
	}{
		{1.00000000000005, math.Nextafter(1.00000000000005, 0), true}, // rounded to 14 digits, they may differ
		{0, math.Copysign(0, -1), true},
		{math.Inf(1), math.Inf(1), true},
		{math.Inf(1), math.Inf(-1), false},
		{math.Inf(1), 1e308, false},
		{10, 10.000000001, false},
		{0, 1e-300, false},
	} {
		if sameScore(c.a, c.b) != c.same || sameScore(c.b, c.a) != c.same {
			t.Errorf("%v and %v are the same: want %t", c.a, c.b, c.same)
		}
	}
}
