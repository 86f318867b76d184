package recovery

import (
	"fmt"
	"strings"
	"testing"

	"github.com/quorddb/quord/internal/base/ident"
	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/replica/tablet"
)

// Directories hold replicas from before and after a split. Each slot goes to the copy that has its latest writes, and no
// slot is without a tablet.
func TestCopiesFromBeforeASplit(t *testing.T) {
	reg, ids := cluster(t, 5, 1)
	lower, upper := slot.All.Halves()
	copyOf := func(slots slot.Range, index uint64, nodes ...ident.NodeID) tablet.Copy {
		c := at(descriptor(4, nodes...), 3, index)
		c.Slots = slots
		return c
	}
	old, low, up := copyOf(slot.All, 10, ids[:3]...), copyOf(lower, 30, ids[:3]...), copyOf(upper, 20, ids[:3]...)
	moved := copyOf(upper, 40, ids[2:5]...)
	both := map[uint32]tablet.Copy{0: low, 8192: up}
	for _, c := range []struct {
		name string
		dirs []map[uint32]tablet.Copy // by node
		want string
	}{
		{"none has applied the split", []map[uint32]tablet.Copy{{0: old}, {0: old}}, "0-16383: 0 of b, nothing"},
		{"one lags", []map[uint32]tablet.Copy{both, {0: old}}, "0-8191: 0 of a, nothing; 8192-16383: 8192 of a, nothing"},
		{"the other one lags", []map[uint32]tablet.Copy{{0: old}, both}, "0-8191: 0 of b, nothing; 8192-16383: 8192 of b, nothing"},
		{
			"the upper half has moved, and the lower one is left as it was before",
			[]map[uint32]tablet.Copy{{0: old}, nil, nil, {8192: moved}, {8192: moved}},
			"0-8191: 0 of a, newest writes; 8192-16383: 8192 of d, nothing",
		},
		{
			"the upper half has moved and is lost, but for an older copy",
			[]map[uint32]tablet.Copy{{0: low}, {0: old}},
			"0-8191: 0 of a, nothing; 8192-16383: 0 of b, newest writes",
		},
		{"the upper half is lost", []map[uint32]tablet.Copy{{0: low}, {0: low}}, "0-8191: 0 of b, nothing; 8192-16383: everything"},
	} {
		var dirs []Directory
		for i, copies := range c.dirs {
			dirs = append(dirs, dir(string(rune('a'+i)), ids[i], reg, copies))
		}
		p, err := Make(dirs, system, ident.ClusterID{2})
		if err != nil {
			t.Fatal(err)
		}
		var got []string
		for i := range p.Tablets {
			x := &p.Tablets[i]
			from := fmt.Sprintf("%d of %s, ", x.From, dirs[x.Dir].Name)
			if x.Loss == AllData {
				from = ""
			}
			got = append(got, fmt.Sprintf("%d-%d: %s%v", x.Slots.First, x.Slots.Last(), from, x.Loss))
			if r := x.Restart; r.Tablet != x.Tablet || r.Slots != x.Slots || r.Node != dirs[x.Dir].Node || x.Tablet != x.Slots.Tablet() {
				t.Errorf("%s: tablet %d with slots %v goes on as %+v", c.name, x.Tablet, x.Slots, r)
			}
		}
		if s := strings.Join(got, "; "); s != c.want {
			t.Errorf("%s: %s, want %s", c.name, s, c.want)
		}
		if n := p.Registry.Slots().Len(); n != len(p.Tablets) {
			t.Errorf("%s: the registry names %d tablets, want %d", c.name, n, len(p.Tablets))
		}
	}
}
