package main

import "testing"

// A table that is measured row by row has the latest figures of each row, and none from other conditions.
func TestRowsOfGrowthAreKept(t *testing.T) {
	o := options{out: t.TempDir(), cores: 0.1}
	measure := func(row int, perSecond float64) *results {
		r := newResults()
		for _, l := range []load{onFew, onMany} {
			r.add(growthRows[row].name, l, measurement{perSecond: perSecond, grown: grown{32, 0.5, 2}})
		}
		if err := keepRows(o, r); err != nil {
			t.Fatal(err)
		}
		return r
	}
	measure(0, 100)
	measure(0, 200)
	if m, _ := measure(1, 300).median(growthRows[0].name, onMany); m.perSecond != 200 || m.grown != (grown{32, 0.5, 2}) {
		t.Errorf("the earlier row has %+v", m)
	}
	o.cores = 0
	if m, ok := measure(1, 300).median(growthRows[0].name, onMany); ok {
		t.Errorf("a run without a cap has taken %+v", m)
	}
}
