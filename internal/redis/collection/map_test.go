package collection_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"
	"pgregory.net/rapid"

	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/base/short"
	"github.com/quorddb/quord/internal/redis/collection"
	"github.com/quorddb/quord/internal/redis/command/memview"
	"github.com/quorddb/quord/internal/redis/record"
)

var key = []byte("key")

func openMap(t *rapid.T, v *memview.View) collection.Map {
	m, ok := collection.OpenMap(v, key, record.Hash)
	if !ok {
		t.Fatal("the key holds another kind of value")
	}
	return m
}

// draw returns a byte string that is mostly short, and sometimes so long that a small collection cannot hold many.
func draw(t *rapid.T, name string) []byte {
	if rapid.IntRange(0, 9).Draw(t, name) == 0 {
		return []byte(strings.Repeat("x", rapid.IntRange(100, 3000).Draw(t, "length")))
	}
	return fmt.Append(nil, rapid.IntRange(0, 200).Draw(t, "number"))
}

// drawFill returns the number of entries with which a test fills a collection at once: often 0, or next to a size at which a collection
// becomes large.
func drawFill(t *rapid.T) int {
	return rapid.SampledFrom([]int{0, 0, 0, 0, 0, 1, 127, 128, 129, 300}).Draw(t, "fill")
}

// drawFormat returns the format whose form a large collection has.
func drawFormat(t *rapid.T) format.Number {
	return rapid.SampledFrom([]format.Number{format.Number(2), format.Oldest}).Draw(t, "format")
}

// mustKnowSize fails unless the record knows the size of its elements.
func mustKnowSize(t *rapid.T, v *memview.View) {
	r, _ := v.Get(key)
	if r.Elements.Number == 0 {
		return
	}
	want := 0
	collection.EachElement(v, &r, func(k, value []byte) bool {
		switch k[0] {
		case 'n', 'x': // not counted
		case 'o':
			want += 9 + len(k)
		default:
			want += 9 + len(k) + len(value)
		}
		return true
	})
	if got := collection.ElementBytes(&r); got != int64(want) {
		t.Fatalf("%d bytes of elements, the record says %d", want, got)
	}
}

// A map holds what was put into it, whether it is small or large, and also after it was stored.
func TestMap(t *testing.T) {
	short.AllCases(t)
	large := 0
	rapid.Check(t, func(t *rapid.T) {
		v, model := &memview.View{Rules: drawFormat(t)}, map[string]string{}
		m := openMap(t, v)
		if n := drawFill(t); n > 0 {
			name := func(i int) []byte { return fmt.Append(nil, i%n) }
			m.Fill(n+n/10, name, func(i int) []byte {
				model[string(name(i))] = fmt.Sprint(i)
				return fmt.Append(nil, i)
			})
			for i := range n / 10 { // the later value counts
				model[string(name(n+i))] = fmt.Sprint(n + i)
			}
		}
		t.Repeat(map[string]func(*rapid.T){
			"put": func(t *rapid.T) {
				k, value := draw(t, "key"), draw(t, "value")
				_, had := model[string(k)]
				model[string(k)] = string(value)
				if m.Put(k, value) == had {
					t.Fatalf("%q is new: %t", k, !had)
				}
			},
			"put many": func(t *rapid.T) {
				for i := range rapid.IntRange(1, 300).Draw(t, "count") {
					k := fmt.Append(nil, i)
					model[string(k)] = "many"
					m.Put(k, []byte("many"))
				}
			},
			"delete": func(t *rapid.T) {
				k := draw(t, "key")
				_, had := model[string(k)]
				delete(model, string(k))
				if m.Delete(k) != had {
					t.Fatalf("%q was there: %t", k, had)
				}
			},
			"delete all": func(t *rapid.T) {
				for k := range model {
					m.Delete([]byte(k))
				}
				clear(model)
			},
			"save": func(t *rapid.T) {
				m.Save()
				r, found := v.Get(key)
				if found != (len(model) > 0) {
					t.Fatalf("the key exists: %t, with %d entries", found, len(model))
				}
				if r.Elements.Number > 0 {
					large++
				}
				mustKnowSize(t, v)
				m = openMap(t, v)
			},
			"": func(t *rapid.T) {
				got := map[string]string{}
				last := uint64(0)
				m.From(0, func(position uint64, k, value []byte) bool {
					if position < last {
						t.Fatalf("position %d follows %d", position, last)
					}
					last, got[string(k)] = position, string(value)
					return true
				})
				if diff := cmp.Diff(model, got, cmpopts.EquateEmpty()); diff != "" || m.Len() != len(model) {
					t.Fatalf("%d entries, want %d: %s", m.Len(), len(model), diff)
				}
				for k, want := range model {
					if value, ok := m.Get([]byte(k)); !ok || string(value) != want {
						t.Fatalf("%q is %q, %t, want %q", k, value, ok, want)
					}
				}
				if _, ok := m.Get([]byte("none")); ok {
					t.Fatal("an entry that was never put is there")
				}
				if len(model) > 0 {
					k, value := m.Random(func() uint64 { return rapid.Uint64().Draw(t, "random") })
					if want, ok := model[string(k)]; !ok || string(value) != want {
						t.Fatalf("a random entry is %q %q", k, value)
					}
				}
			},
		})
	})
	if large < 20 {
		t.Errorf("%d large maps were stored: the test checks too little", large)
	}
}

// Each entry of a map can be chosen at random; otherwise SPOP would never return some members.
func TestRandomReachesAllEntries(t *testing.T) {
	for _, size := range []int{1, 3, 100, 2000} {
		v := &memview.View{}
		m, _ := collection.OpenMap(v, key, record.Set)
		for i := range size {
			m.Put(fmt.Append(nil, i), nil)
		}
		seen, state := map[string]int{}, uint64(1)
		for range size * 60 {
			k, _ := m.Random(func() uint64 {
				state = state*6364136223846793005 + 1442695040888963407
				return state ^ state>>32
			})
			seen[string(k)]++
		}
		if len(seen) != size {
			t.Errorf("%d of %d entries were chosen", len(seen), size)
		}
	}
}
