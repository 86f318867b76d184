package deletions

import (
	"errors"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/quorddb/quord/internal/storage/kv"
)

type mapStore map[string][]byte

func (s mapStore) Get(key []byte) []byte { return s[string(key)] }
func (s mapStore) Set(key, value []byte) { s[string(key)] = value }

var prefix = []byte("ring")

func open(t *testing.T, s mapStore) *Ring {
	t.Helper()
	r, err := Open(s, prefix)
	if err != nil {
		t.Fatal(err)
	}
	return &r
}

// If the ring claims a deletion that it has overwritten, EXEC misses a change. If it grows without a bound, deleting fills the disk.
func TestTheRingHasExactlyTheLatestDeletions(t *testing.T) {
	s, random := mapStore{}, rand.New(rand.NewPCG(1, 2))
	var all []ID
	for _, n := range []int{1, 62, 1, 64, 65, 1000, Capacity - 1193, 1, 63, Capacity + 200, 56, 7} {
		for range n {
			all = append(all, ID(random.Uint64()))
		}
		open(t, s).Append(s, 0, all[len(all)-n:])
		r := open(t, s)
		for _, back := range []int{0, 1, 64, 100, Capacity} {
			from := max(len(all)-back, 0)
			got := make([]ID, 0, len(all)-from)
			err := r.Since(s, uint64(from), func(id ID) { got = append(got, id) })
			if err != nil || !r.Remembers(uint64(from)) || !slices.Equal(got, all[from:]) {
				t.Fatalf("the last %d of %d deletions differ: %v", back, len(all), err)
			}
		}
		if r.Remembers(r.Count()+1) || r.Remembers(r.Count()-Capacity-1) || len(s) > pages+1 {
			t.Fatalf("after %d deletions, the ring has %d values, or claims too much", len(all), len(s))
		}
	}
}

// EXEC searches the new slot of a key from the beginning of its move, also if a move had no deletions.
func TestTheRingKnowsWhenMovesBegan(t *testing.T) {
	s := mapStore{}
	var moves []uint64 // of each deletion
	for _, now := range []uint64{0, 1, 1, 2, 4, 4, 5, 9} {
		open(t, s).Append(s, now, []ID{99})
		moves = append(moves, now)
		for move := range now + 3 {
			want, _ := slices.BinarySearch(moves, move)
			if got, known := open(t, s).CountAtMove(move); known != (move+2 > now) || known && got != uint64(want) {
				t.Errorf("after deletions in the moves %v, move %d began at %d (%t), want %d", moves, move, got, known, want)
			}
		}
	}
}

// Any stored tail gives an error or a ring that works.
func FuzzTail(f *testing.F) {
	f.Add(make([]byte, tailHeadSize))
	f.Fuzz(func(t *testing.T, tail []byte) {
		s := mapStore{string(prefix): kv.Seal(prefix, tail)}
		r, err := Open(s, prefix)
		if errors.Is(err, kv.ErrCorrupt) || r.Count() > 1<<63 {
			return
		}
		before := r.Count()
		r.Append(s, 1, []ID{7, 8})
		var got []ID
		if err := open(t, s).Since(s, before, func(id ID) { got = append(got, id) }); err != nil || !slices.Equal(got, []ID{7, 8}) {
			t.Errorf("the ring returns %v, %v", got, err)
		}
	})
}
