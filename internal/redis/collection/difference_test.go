package collection_test

import (
	"fmt"
	"testing"

	"github.com/quorddb/quord/internal/redis/collection"
	"github.com/quorddb/quord/internal/redis/command/memview"
	"pgregory.net/rapid"
)

// Difference shows the keys of the first map that no other has, whatever the sizes of the maps.
func TestDifference(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		v := &memview.View{}
		maps := make([]collection.Map, rapid.IntRange(1, 6).Draw(t, "maps"))
		for i := range maps {
			size, step := rapid.SampledFrom([]int{0, 1, 10, 120, 200, 1000}).Draw(t, "size"), rapid.IntRange(1, 3).Draw(t, "step")
			maps[i] = numbers(v, fmt.Sprint(i), rapid.IntRange(0, 200).Draw(t, "from"), step, size)
		}
		want := map[string]bool{}
		maps[0].Each(func(key, _ []byte) bool {
			want[string(key)] = true
			return true
		})
		for i := range maps[1:] {
			maps[i+1].Each(func(key, _ []byte) bool {
				delete(want, string(key))
				return true
			})
		}
		total := len(want)
		limit, shown := rapid.IntRange(1, total+1).Draw(t, "limit"), 0
		collection.Difference(maps, func(key, _ []byte) bool {
			if !want[string(key)] {
				t.Fatalf("%s is shown", key)
			}
			delete(want, string(key))
			shown++
			return shown < limit
		})
		if shown != min(limit, total) {
			t.Fatalf("%d of %d keys were shown, the limit was %d", shown, total, limit)
		}
	})
}
