package command_test

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/quorddb/quord/internal/redis/command/memview"
)

// The operations on sets give the same results for large sets as for small ones, and for sets of both kinds together. A result that is
// stored equals the reply of the command that stores nothing.
func TestOperationsOnLargeSets(t *testing.T) {
	v := &memview.View{}
	sizes := []int{0, 7, 200, 1500}
	all := make([]map[string]float64, 0, 2*len(sizes))
	var keys []string
	for _, sorted := range []bool{false, true} {
		for i, size := range sizes {
			key, set := fmt.Sprintf("s%d%t", i, sorted), map[string]float64{}
			add := []string{"SADD", key}
			if sorted {
				add[0] = "ZADD"
			}
			for n := range size {
				member := fmt.Sprint("m", n*(i+1))
				set[member] = 1
				if sorted {
					set[member] = float64(n % 50)
					add = append(add, fmt.Sprint(n%50))
				}
				add = append(add, member)
			}
			if size > 0 {
				run(v, words(strings.Join(add, " ")))
			}
			keys, all = append(keys, key), append(all, set)
		}
	}
	for i := range all {
		for j := range all {
			a, b := all[i], all[j]
			union, both, difference := maps.Clone(a), map[string]float64{}, maps.Clone(a)
			for m, score := range b {
				if _, found := a[m]; found {
					both[m] = a[m] + 10*score
				}
				union[m] += 10 * score
				delete(difference, m)
			}
			check := func(command string, want map[string]float64) {
				t.Helper()
				if got, want := run(v, words(command)), fmt.Sprintf(":%d\r\n", len(want)); got != want {
					t.Fatalf("%s replies %.60q, want %q", command, got, want)
				}
				members := slices.Sorted(maps.Keys(want))
				slices.SortStableFunc(members, func(a, b string) int { return int(want[a] - want[b]) })
				text := ""
				for _, m := range members {
					text += fmt.Sprintf("*2\r\n$%d\r\n%s\r\n,%v\r\n", len(m), m, want[m])
				}
				v.SetRESP3(true)
				defer v.SetRESP3(false)
				if got := run(v, words("ZRANGE to 0 -1 WITHSCORES")); got != fmt.Sprintf("*%d\r\n", len(want))+text {
					t.Fatalf("%s stores %.200q, want %.200q", command, got, text)
				}
			}
			check(fmt.Sprintf("ZUNIONSTORE to 2 %s %s WEIGHTS 1 10", keys[i], keys[j]), union)
			check(fmt.Sprintf("ZINTERSTORE to 2 %s %s WEIGHTS 1 10", keys[i], keys[j]), both)
			check(fmt.Sprintf("ZDIFFSTORE to 2 %s %s", keys[i], keys[j]), difference)
			if i < len(sizes) && j < len(sizes) {
				for command, want := range map[string]map[string]float64{"SUNION": union, "SINTER": both, "SDIFF": difference} {
					if got, want := run(v, words(fmt.Sprintf("%sSTORE to %s %s", command, keys[i], keys[j]))), fmt.Sprintf(":%d\r\n", len(want)); got != want {
						t.Fatalf("%sSTORE %s %s replies %.60q, want %q", command, keys[i], keys[j], got, want)
					}
					for m := range want {
						if run(v, words("SISMEMBER to "+m)) != ":1\r\n" {
							t.Fatalf("%sSTORE %s %s: %s is missing", command, keys[i], keys[j], m)
						}
					}
				}
			}
		}
	}
}
