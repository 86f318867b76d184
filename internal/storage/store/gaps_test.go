package store

import (
	"bytes"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/quorddb/quord/internal/base/short"
	"github.com/quorddb/quord/internal/storage/kv"
)

func numbered(from, to int) (ops []kv.Op) {
	for i := from; i < to; i++ {
		ops = append(ops, kv.Op{Kind: kv.Set, Key: fmt.Appendf(nil, "k%06d", i), Value: []byte("value")})
	}
	return ops
}

// page returns up to n keys of a snapshot.
func page(t *testing.T, snap kv.Snapshot, lower, upper string, n int) (keys []string) {
	t.Helper()
	if err := snap.Scan([]byte(lower), []byte(upper), func(key, _ []byte) bool { keys = append(keys, string(key)); return len(keys) < n }); err != nil {
		t.Fatal(err)
	}
	return keys
}

// The keys of the snapshot are in one source, and the other one gets only later keys.
func TestPagesOfASnapshotPassLaterKeysOnce(t *testing.T) {
	for _, laterInPebble := range []bool{true, false} {
		s, write := openForDeletions(t)
		checkpoint := func(now bool) {
			if now {
				if err := s.checkpointAside(); err != nil {
					t.Fatal(err)
				}
			}
		}
		write(numbered(0, 100)...)
		checkpoint(!laterInPebble)
		snap, err := s.Snapshot()
		if err != nil {
			t.Fatal(err)
		}
		write(numbered(100, 5000)...)
		checkpoint(laterInPebble)
		page(t, snap, "k", "l", 10)
		g := snap.(*snapshot).gaps.Load()
		if passed := map[bool]string{true: g.pebble, false: g.above[0]}[laterInPebble]; passed != "l" {
			t.Errorf("the next page would begin at %q", passed)
		}
		if keys := page(t, snap, "k000010", "l", 1000); len(keys) != 90 {
			t.Errorf("%d keys follow, want 90", len(keys))
		}
		if err := snap.Close(); err != nil {
			t.Fatal(err)
		}
	}
}

func TestPagesOfASnapshotInAnyOrder(t *testing.T) {
	for seed := range uint64(short.Choose(30, 10)) {
		s, write := openForDeletions(t)
		chance, model := rand.New(rand.NewPCG(seed, 1)), map[string]bool{}
		key := func() string { return fmt.Sprintf("k%06d", chance.IntN(300)) }
		change := func() {
			for range chance.IntN(6) {
				switch first, lower, upper := chance.IntN(280), key(), key(); chance.IntN(5) {
				case 0:
					if err := s.checkpointAside(); err != nil {
						t.Fatal(err)
					}
				case 1:
					write(kv.Op{Kind: kv.DeleteRange, Key: []byte(min(lower, upper)), Value: []byte(max(lower, upper))})
					maps.DeleteFunc(model, func(k string, _ bool) bool { return min(lower, upper) <= k && k < max(lower, upper) })
				default:
					for _, op := range numbered(first, first+chance.IntN(60)) {
						model[string(op.Key)] = true
						write(kv.Op{Kind: kv.Set, Key: bytes.Clone(op.Key), Value: op.Value})
					}
				}
			}
		}
		change()
		change()
		snap, err := s.Snapshot()
		if err != nil {
			t.Fatal(err)
		}
		all := slices.Sorted(maps.Keys(model))
		change()
		for range 200 {
			lower, upper, n := key(), key(), 1+chance.IntN(8)
			want := slices.DeleteFunc(slices.Clone(all), func(k string) bool { return k < lower || k >= upper })
			if got := page(t, snap, lower, upper, n); !slices.Equal(got, want[:min(n, len(want))]) {
				t.Fatalf("seed %d: [%s, %s) begins with %q, want %q", seed, lower, upper, got, want)
			}
		}
		if err := snap.Close(); err != nil {
			t.Fatal(err)
		}
	}
}
