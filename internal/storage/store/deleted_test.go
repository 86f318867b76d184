package store

import (
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"testing"

	"github.com/quorddb/quord/internal/storage/kv"
)

func openForDeletions(t *testing.T) (s *Store, write func(ops ...kv.Op)) {
	s, err := Open(Config{Dir: t.TempDir()})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := s.Close(); err != nil {
			t.Error(err)
		}
	})
	return s, func(ops ...kv.Op) {
		t.Helper()
		if _, err := s.Apply(&kv.Write{State: ops}, false); err != nil {
			t.Fatal(err)
		}
	}
}

// wastedBy returns the live keys of a scan, and the steps that it has reported.
func wastedBy(t *testing.T, s *Store, scan func(lower, upper []byte, fn func(key, value []byte) bool) error) (live int, steps int64) {
	t.Helper()
	total := func() int64 {
		if r := s.wasted.ranges['k']; r != nil {
			return r.steps
		}
		return 0
	}
	before := total()
	if err := scan([]byte("k"), []byte("l"), func(_, _ []byte) bool { live++; return true }); err != nil {
		t.Fatal(err)
	}
	return live, total() - before
}

// churn returns the operations that create many keys, and those that delete all but every hundredth.
func churn(n int) (create, remove []kv.Op) {
	for _, i := range rand.New(rand.NewPCG(1, 1)).Perm(n) {
		key := fmt.Appendf(nil, "k%06d", i)
		create = append(create, kv.Op{Kind: kv.Set, Key: key, Value: []byte("value"), New: true})
		if i%100 > 0 {
			remove = append(remove, kv.Op{Kind: kv.Delete, Key: key})
		}
	}
	return create, remove
}

func TestShortLivedKeysLeaveNothingBehind(t *testing.T) {
	WithoutResidents(t)
	s, write := openForDeletions(t)
	create, remove := churn(3000)
	write(create...)
	version := s.Version()
	write(remove...)
	if _, err := s.GetAt(version, remove[0].Key); !errors.Is(err, kv.ErrStaleVersion) {
		t.Errorf("a read at the version before the deletion: %v", err)
	}
	c := s.capture(s.journal.Last)
	if n := c.state.Len(); n != 30 {
		t.Errorf("the memtable has %d keys, want 30", n)
	}
	if err := errors.Join(s.journal.Sync(c.number), s.flushCapture(&c)); err != nil {
		t.Fatal(err)
	}
	if live, steps := wastedBy(t, s, s.Scan); live != 30 || steps != 0 {
		t.Errorf("%d keys, and %d steps over deleted ones", live, steps)
	}
}

// SCAN, RANDOMKEY and the search for expired keys are quick again soon after many keys were deleted.
func TestScansOverDeletedKeysCauseACompaction(t *testing.T) {
	for _, inTables := range []bool{false, true} {
		s, write := openForDeletions(t)
		create, remove := churn(6000)
		write(create...)
		err := s.checkpointAside()
		write(remove...)
		if inTables && err == nil {
			var snap kv.Snapshot // keeps Pebble from dropping the deleted keys by itself
			snap, err = s.Snapshot()
			err = errors.Join(err, s.checkpointAside(), snap.Close())
		}
		if err != nil {
			t.Fatal(err)
		}
		for range 2 {
			for _, scan := range []func(lower, upper []byte, fn func(key, value []byte) bool) error{s.Scan, s.Descend} {
				if live, steps := wastedBy(t, s, scan); live != 60 || !inTables && steps < 5940 {
					t.Fatalf("%d keys, and %d steps over deleted ones", live, steps)
				}
			}
		}
		if err := s.Reclaim(t.Context(), 0); err != nil {
			t.Fatal(err)
		}
		if live, steps := wastedBy(t, s, s.Scan); live != 60 || steps != 0 {
			t.Errorf("deletions in tables: %t; afterwards %d keys, and %d steps over deleted ones", inTables, live, steps)
		}
	}
}

// A key that is forgotten must not uncover an older value, for the store or for a snapshot.
func TestForgottenKeysUncoverNothing(t *testing.T) {
	s, write := openForDeletions(t)
	r, model := rand.New(rand.NewPCG(2, 2)), map[string]string{}
	check := func(from kv.Reader, want map[string]string) {
		t.Helper()
		got := map[string]string{}
		err := from.Scan(nil, nil, func(key, value []byte) bool { got[string(key)] = string(value); return true })
		for i := range 8 {
			key := fmt.Sprint("k", i)
			if value, _ := from.Get([]byte(key)); string(value) != want[key] {
				t.Fatalf("the key %s has the wrong value %q, want %q", key, value, want[key])
			}
		}
		if err != nil || !maps.Equal(got, want) {
			t.Fatalf("%v, want %v: %v", got, want, err)
		}
	}
	var snap kv.Snapshot
	var then map[string]string
	for step := range 3000 {
		var ops []kv.Op
		for i := range 1 + r.IntN(5) {
			key := fmt.Sprint("k", r.IntN(8))
			switch n := r.IntN(30); {
			case n == 0:
				ops = append(ops, kv.Op{Kind: kv.DeleteRange, Key: []byte(key), Value: []byte("k6")})
				maps.DeleteFunc(model, func(k, _ string) bool { return k >= key && k < "k6" })
			case n < 15:
				ops = append(ops, kv.Op{Kind: kv.Delete, Key: []byte(key)})
				delete(model, key)
			default:
				value := fmt.Sprint(step, "-", i)
				ops = append(ops, kv.Op{Kind: kv.Set, Key: []byte(key), Value: []byte(value), New: model[key] == ""})
				model[key] = value
			}
		}
		write(ops...)
		check(s, model)
		var err error
		switch n := r.IntN(60); {
		case n == 0:
			err = s.checkpointAside()
		case n < 6 && snap == nil:
			snap, err = s.Snapshot()
			then = maps.Clone(model)
		case n < 20 && snap != nil:
			check(snap, then)
			snap, err = nil, snap.Close()
		}
		if err != nil {
			t.Fatal(err)
		}
	}
}
