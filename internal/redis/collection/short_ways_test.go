package collection

import (
	"bytes"
	"cmp"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/quorddb/quord/internal/redis/record"
)

// stampless is a Store for small collections that are not saved.
type stampless struct{ Store }

func (stampless) Stamp(record.Stamp, []byte, []byte) {}

// The index of a small map must change no byte, or replicas of different releases would differ.
func FuzzKeyIndex(f *testing.F) {
	f.Add(uint64(1))
	f.Fuzz(func(t *testing.T, seed uint64) {
		random, indexed := rand.New(rand.NewPCG(seed, 0)), 0
		m, plain := Map{head: head{store: stampless{}}}, Map{head: head{store: stampless{}}, packed: packed{kept: true}}
		for range 5000 {
			key, value := fmt.Append(nil, random.IntN(maxEntries)), fmt.Append(nil, random.IntN(100))
			var got, want bool
			if random.IntN(10) == 0 {
				got, want = m.Delete(key), plain.Delete(key)
			} else {
				got, want = m.Put(key, value), plain.Put(key, value)
			}
			if got != want || !bytes.Equal(m.packed.b, plain.packed.b) || plain.packed.index != nil {
				t.Fatalf("%s: got %t and %q, want %t and %q", key, got, m.packed.b, want, plain.packed.b)
			}
			if m.packed.index != nil {
				indexed++
			}
		}
		if indexed == 0 {
			t.Error("the map never had an index")
		}
	})
}

// A tree that is built in a wrong order loses elements.
func FuzzSortRanked(f *testing.F) {
	f.Add(uint64(1))
	f.Fuzz(func(t *testing.T, seed uint64) {
		random := rand.New(rand.NewPCG(seed, 0))
		tie := func(a, b ranked) int { return b.at - a.at }
		for spread := range 80 {
			got := make([]ranked, random.IntN(2<<(spread%11)))
			for i := range got {
				got[i] = ranked{rank: random.Uint64() >> random.IntN(spread+1), at: i}
			}
			want := slices.SortedFunc(slices.Values(got), func(a, b ranked) int { return cmp.Or(cmp.Compare(a.rank, b.rank), tie(a, b)) })
			if sortRanked(got, tie); !slices.Equal(got, want) {
				t.Fatalf("got %v, want %v", got, want)
			}
		}
	})
}
