package store_test

import (
	"fmt"
	"slices"
	"testing"

	"github.com/quorddb/quord/internal/storage/kv"
)

// A scan passes deleted ranges with many keys in the tables, and finds all keys between and within them that are there.
func TestScanPassesDeletedRanges(t *testing.T) {
	s := openStore(t, t.TempDir())
	write := func(ops ...kv.Op) {
		t.Helper()
		if _, err := s.Apply(&kv.Write{State: ops}, true); err != nil {
			t.Fatal(err)
		}
	}
	key := func(i int) []byte { return fmt.Appendf(nil, "a%04d", i) }
	var ops []kv.Op
	for i := range 1000 {
		ops = append(ops, kv.Op{Kind: kv.Set, Key: key(i), Value: []byte("old")})
	}
	write(ops...)
	if err := s.Checkpoint(); err != nil { // the keys are in the tables now, and the deletions in memory
		t.Fatal(err)
	}
	want := map[int]string{}
	for i := range 1000 {
		want[i] = "old"
	}
	for _, r := range [][2]int{{100, 300}, {300, 500}, {510, 530}, {700, 701}, {900, 1000}} {
		write(kv.Op{Kind: kv.DeleteRange, Key: key(r[0]), Value: key(r[1])})
		for i := r[0]; i < r[1]; i++ {
			delete(want, i)
		}
	}
	for _, i := range []int{200, 299, 300, 999} {
		write(kv.Op{Kind: kv.Set, Key: key(i), Value: []byte("new")})
		want[i] = "new"
	}
	for _, bounds := range [][2]int{{0, 1000}, {150, 1000}, {150, 250}, {400, 520}, {950, 990}} {
		var keys []string
		for i := bounds[0]; i < bounds[1]; i++ {
			if v, ok := want[i]; ok {
				keys = append(keys, string(key(i))+v)
			}
		}
		for _, scan := range []func(lower, upper []byte, fn func(k, v []byte) bool) error{s.Scan, s.Descend} {
			var got []string
			if err := scan(key(bounds[0]), key(bounds[1]), func(k, v []byte) bool {
				got = append(got, string(k)+string(v))
				return true
			}); err != nil {
				t.Fatal(err)
			}
			slices.Sort(got)
			if !slices.Equal(got, keys) {
				t.Errorf("from %d to %d: %d keys, want %d", bounds[0], bounds[1], len(got), len(keys))
			}
		}
	}
}
