package migrate

import (
	"io"
	"testing"
)

// A limit may be set or lifted between two looks, and a node may die with its count.
func TestEvictionsOfNodesThatComeAndGo(t *testing.T) {
	for name, c := range map[string]struct {
		counts             map[string]int64
		evicted, unwatched bool
	}{
		"nothing changes":        {map[string]int64{"a": 0, "b": 7}, false, false},
		"a node comes":           {map[string]int64{"a": 0, "b": 7, "c": 0}, false, false},
		"it has evicted already": {map[string]int64{"a": 0, "b": 7, "c": 1}, false, true},
		"a node evicts":          {map[string]int64{"a": 0, "b": 8}, true, false},
		"none answers":           {nil, false, true},
		"a node goes":            {map[string]int64{"a": 0}, false, true},
	} {
		r := &Mirror{m: &Migration{p: NewProgress(io.Discard, func(string) {})}, missing: missing{evictions: map[string]int64{"a": 0, "b": 7}}}
		if r.noteEvictions(c.counts); r.hasEvicted != c.evicted || r.unwatched != c.unwatched {
			t.Errorf("%s: evicted is %t, and unwatched is %t", name, r.hasEvicted, r.unwatched)
		}
	}
}
