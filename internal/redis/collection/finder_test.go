package collection_test

import (
	"fmt"
	"testing"

	"github.com/quorddb/quord/internal/base/short"
	"github.com/quorddb/quord/internal/redis/collection"
	"github.com/quorddb/quord/internal/redis/command/memview"
	"github.com/quorddb/quord/internal/redis/record"
	"pgregory.net/rapid"
)

// A Finder finds the same keys as Get, whatever the sizes of the two maps.
func TestFinder(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		v := &memview.View{}
		var maps [2]collection.Map
		for i := range maps {
			maps[i], _ = collection.OpenMap(v, fmt.Append(nil, i), record.Set)
			size, step := rapid.SampledFrom([]int{0, 10, 200, 3000}).Draw(t, "size"), rapid.IntRange(1, 3).Draw(t, "step")
			for n := range size {
				maps[i].Add(fmt.Append(nil, n*step), fmt.Append(nil, i, n))
			}
			if maps[i].Len() != size {
				t.Fatalf("%d entries, want %d", maps[i].Len(), size)
			}
		}
		f := maps[0].Find(&maps[1], rapid.SampledFrom([]int{1, 1000, 1 << 20}).Draw(t, "finders"))
		maps[0].Each(func(key, _ []byte) bool {
			want, there := maps[1].Get(key)
			if got, found := f.Get(key); found != there || string(got) != string(want) {
				t.Fatalf("%s is %q, %t, want %q", key, got, found, want)
			}
			return true
		})
	})
}

// Union shows each key of any map once, with its values in all of them, whatever the sizes of the maps.
func TestUnion(t *testing.T) {
	short.AllCases(t)
	merged := 0
	rapid.Check(t, func(t *rapid.T) {
		v := &memview.View{}
		maps := make([]collection.Map, rapid.IntRange(1, 4).Draw(t, "maps"))
		want := map[string]string{}
		for i := range maps {
			maps[i], _ = collection.OpenMap(v, fmt.Append(nil, i), record.Set)
			from, step := rapid.IntRange(0, 600).Draw(t, "from"), rapid.IntRange(1, 3).Draw(t, "step")
			for n := range rapid.SampledFrom([]int{0, 10, 128, 511, 512, 513, 1500}).Draw(t, "size") {
				k := fmt.Append(nil, from+n*step)
				maps[i].Add(k, fmt.Append(nil, n))
				want[string(k)] += fmt.Sprint(" ", i, ":", n)
			}
			if maps[i].Len() > 128 {
				merged++
			}
		}
		total := len(want)
		limit, seen := rapid.IntRange(1, total+1).Draw(t, "limit"), 0
		collection.Union(maps, func(key []byte, values []collection.Value) bool {
			got := ""
			for _, v := range values {
				got += fmt.Sprint(" ", v.Map, ":", string(v.Value))
			}
			if got != want[string(key)] {
				t.Fatalf("%s has the values%s, want%s", key, got, want[string(key)])
			}
			delete(want, string(key))
			seen++
			return seen < limit
		})
		if seen != min(limit, total) {
			t.Fatalf("%d of %d keys were shown, the limit was %d", seen, total, limit)
		}
	})
	if merged < 20 {
		t.Errorf("%d maps were large: the test checks too little", merged)
	}
}

// numbers returns a set of numbers from one on, with a step between them.
func numbers(v *memview.View, key string, from, step, count int) collection.Map {
	m, _ := collection.OpenMap(v, []byte(key), record.Set)
	for n := range count {
		m.Add(fmt.Append(nil, from+n*step), nil)
	}
	return m
}

// The work of a union depends on its members and hardly on the number of maps: a command may name a million keys.
func TestUnionOfManyMapsTakesLittleWork(t *testing.T) {
	const size, count = 10_000, 1000
	v := &memview.View{}
	missing, disjoint := []collection.Map{numbers(v, "large", 0, 1, size)}, []collection.Map{}
	for i := range count {
		key := fmt.Sprint(i)
		missing = append(missing, numbers(v, "missing"+key, 0, 1, 0))
		disjoint = append(disjoint, numbers(v, key, i*size/count, 1, size/count))
	}
	for name, c := range map[string]struct {
		maps []collection.Map
		most int // comparisons for each member
	}{"missing": {missing, 1}, "disjoint": {disjoint, 3 * 10}} { // 10 is the depth of the heap
		if n := collection.MergeComparisons(c.maps); n > c.most*size {
			t.Errorf("%s: %d comparisons for %d members", name, n, size)
		}
		v.Reads = 0
		shown := 0
		collection.Union(c.maps, func(_ []byte, values []collection.Value) bool {
			shown += len(values)
			return true
		})
		if shown != size || v.Reads != size {
			t.Errorf("%s: %d values, and %d elements count as read, want %d", name, shown, v.Reads, size)
		}
	}
}

// A union of very many maps reads a few entries of each at once, but sorts a small map only once.
func TestUnionSortsSmallMapsOnce(t *testing.T) {
	const count, size = 5000, 128
	v := &memview.View{}
	small := numbers(v, "small", 0, 1, size)
	maps := make([]collection.Map, count)
	for i := range maps {
		maps[i] = small
	}
	shown := 0
	allocations := testing.AllocsPerRun(1, func() {
		shown = 0
		collection.Union(maps, func([]byte, []collection.Value) bool { shown++; return true })
	})
	if shown != size {
		t.Errorf("%d keys, want %d", shown, size)
	}
	// Each map is read in 5 parts. Sorting it again for each part would take more than 100.
	if allocations > 50*count {
		t.Errorf("%.0f allocations for each map", allocations/count)
	}
}

// A Finder reads a bounded number of elements for each lookup, and fewer among many Finders, because a command may read only a limited
// number.
func TestFinderReadsFewElements(t *testing.T) {
	const size = 5000
	v := &memview.View{}
	m := numbers(v, "wanted", 0, 1, size)
	for _, times := range []int{1, 2, 3, 5, 16} {
		in := numbers(v, fmt.Sprint(times), 0, 1, times*size)
		for _, every := range []int{1, 10, 1000} { // the others are not looked up
			for finders, most := range map[int]int{1: 16, 1000: 2} {
				f, lookups, number := m.Find(&in, finders), 0, 0
				v.Reads = 0
				m.Each(func(key, _ []byte) bool {
					v.Reads-- // that of m
					if number++; number%every == 0 {
						lookups++
						f.Has(key)
					}
					return true
				})
				if v.Reads > most*lookups+512 {
					t.Errorf("%d lookups, one of %d members, among %d times as many read %d elements, one of %d Finders",
						lookups, every, times, v.Reads, finders)
				}
			}
		}
	}
}
