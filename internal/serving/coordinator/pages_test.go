package coordinator

import (
	"maps"
	"slices"
	"testing"

	"pgregory.net/rapid"

	_ "github.com/quorddb/quord/internal/base/seed"
	"github.com/quorddb/quord/internal/replica/txn"
)

// names are all names of the test, in order. Between two others lies one that is no bound.
var names = []string{"", "\x00", "a", "a\x00", "a\x00\x00", "ab", "b", "b\x00", "bb", "c", "c\x00", "cc"}

// Pages know exactly the ranges that were set, and visit their elements and the gaps in order.
func TestPagesAgreeWithAMap(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		var p pages
		known, values := map[string]bool{}, map[string]string{}
		drawRange := func() (r txn.Range, inside []string) {
			r = txn.Range{Lower: rapid.SampledFrom(names).Draw(t, "lower"), Upper: rapid.SampledFrom(names).Draw(t, "upper")}
			for _, n := range names {
				if n >= r.Lower && r.Before(n) {
					inside = append(inside, n)
				}
			}
			return r, inside
		}
		t.Repeat(map[string]func(*rapid.T){
			"set": func(t *rapid.T) {
				r, inside := drawRange()
				var list []txn.Element
				for _, n := range inside {
					known[n] = true
					delete(values, n)
					if rapid.Bool().Draw(t, "present") {
						values[n] = rapid.SampledFrom([]string{"", "v"}).Draw(t, "value")
						list = append(list, txn.Element{Key: []byte(n), Value: []byte(values[n])})
					}
				}
				p.set(r, list)
			},
			"visit": func(t *rapid.T) {
				r, inside := drawRange()
				descend := rapid.Bool().Draw(t, "descend")
				if descend {
					slices.Reverse(inside)
				}
				var got, want []string
				for _, n := range inside {
					if v, ok := values[n]; ok {
						want = append(want, n+"="+v)
					} else if !known[n] {
						want = append(want, n+"?")
					}
				}
				p.visit(r, descend, func(n string, v []byte) bool { got = append(got, n+"="+string(v)); return true }, func(gap txn.Range) {
					for _, n := range inside {
						if n >= gap.Lower && gap.Before(n) {
							got = append(got, n+"?")
						}
					}
				})
				if !slices.Equal(got, want) {
					t.Fatalf("%q: %q, want %q", r, got, want)
				}
				if empty := len(want) == 0; p.empty(r) != empty {
					t.Fatalf("%q is empty: %t, want %t", r, !empty, empty)
				}
			},
			"": func(t *rapid.T) {
				size := 0
				p.marks.Scan(func(n string, m mark) bool { size += markBytes + len(n) + len(m.value); return true })
				if p.bytes != size {
					t.Fatalf("%d bytes are counted, want %d", p.bytes, size)
				}
				for _, n := range names {
					v, present := values[n]
					if m := p.get(n); m.known != known[n] || m.present != present || string(m.value) != v {
						t.Fatalf("%q: %+v, want one of %q", n, m, slices.Collect(maps.Keys(values)))
					}
				}
			},
		})
	})
}
