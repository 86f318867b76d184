package eviction

import (
	"math"
	"testing"
)

// Each node evicts as much as it has of the cluster's coldest keys.
func TestShares(t *testing.T) {
	spread := func(keys int64, from, step Rank) Profile {
		p := Profile{Keys: keys}
		for i := range Rank(10) {
			p.Ranks = append(p.Ranks, from-i*step)
		}
		return p
	}
	old := spread(100, 100, 10)
	old.Age = 10_000
	for name, c := range map[string]struct {
		own, other  Profile
		share, part float64
	}{
		"alike":                     {spread(100, 1000, 100), spread(300, 1000, 100), 0.25, 0.2},
		"hotter":                    {spread(100, 100, 10), spread(100, 1000, 100), 0, 0},
		"colder":                    {spread(100, 1000, 100), spread(100, 100, 10), 1, 0.4},
		"an old profile":            {spread(100, 1000, 100), old, 0, 0},
		"keys that no table has":    {spread(100, timeMask, 0), Profile{100, spread(100, timeMask, 0).Ranks, 500}, 0.5, 1},
		"the other has no keys now": {spread(100, 100, 10), spread(0, 1000, 100), 1, 0.2},
	} {
		if share, part := Share([]Profile{c.own, c.other}, 0.2); math.Abs(share-c.share) > 0.001 || math.Abs(part-c.part) > 0.001 {
			t.Errorf("%s: the share is %.3f, from %.3f of the keys, want %.3f and %.3f", name, share, part, c.share, c.part)
		}
	}
}
