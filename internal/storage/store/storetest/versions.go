package storetest

import (
	"errors"
	"fmt"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/quorddb/quord/internal/storage/kv"
)

// After a client has read one key of an atomic write, a read of another key returns the same write or a later one. Each
// Write sets all keys to the same number, or deletes them all with a range. Readers use a new version for each key,
// like two consecutive GETs.
func testReadersSeeWholeWrites(t *testing.T, h Harness) {
	const keys, writes, readers = 64, 600, 3
	s := h.Store()
	key := func(k int) []byte { return fmt.Appendf(nil, "key%02d", k) }
	// number returns the number of a key. For a deleted key, it returns the number of the deletion, which is stored in
	// another key.
	number := func(read func([]byte) ([]byte, error), k int) (int, error) {
		v, err := read(key(k))
		if errors.Is(err, kv.ErrNotFound) {
			v, err = read([]byte("deletion"))
		}
		if err != nil {
			return 0, err
		}
		return strconv.Atoi(string(v))
	}
	// settled repeats a read until no Write overtakes it.
	settled := func(k int) (n int, err error) {
		for {
			view := kv.View{Store: s, Version: s.Version()}
			if n, err = number(view.Get, k); !errors.Is(err, kv.ErrStaleVersion) {
				return n, err
			}
		}
	}
	write := func(n int) {
		value := strconv.Itoa(n)
		var ops []kv.Op
		if n%5 == 0 {
			ops = append(ops, delRange("key", "kez"), set("deletion", value))
		} else {
			for k := range keys {
				if k%2 == 0 {
					ops = append(ops, set(string(key(k)), value))
				} else {
					ops = append(ops, recipe(string(key(k)), value))
				}
			}
		}
		if _, err := s.Apply(&kv.Write{State: ops}, false); err != nil {
			t.Errorf("apply: %v", err)
		}
	}
	write(0)
	var done atomic.Bool
	var wg sync.WaitGroup
	for r := range readers {
		wg.Go(func() {
			last := 0
			for k := r; !done.Load(); k += 7 {
				n, err := settled(k % keys)
				if err != nil || n < last {
					t.Errorf("key %d shows write %d (%v) after another key has shown write %d", k%keys, n, err, last)
					return
				}
				last = n
			}
		})
	}
	wg.Go(func() { // one scan shows one write
		for !done.Load() {
			shown := map[string]int{}
			err := s.ScanAt(s.Version(), []byte("key"), []byte("kez"), func(_, v []byte) bool { shown[string(v)]++; return true })
			if errors.Is(err, kv.ErrStaleVersion) {
				continue
			}
			if err != nil || len(shown) > 1 {
				t.Errorf("a scan shows the writes %v (%v)", shown, err)
				return
			}
			for _, n := range shown {
				if n != keys {
					t.Errorf("a scan shows %d of %d keys", n, keys)
				}
			}
		}
	})
	for n := 1; n <= writes && !t.Failed(); n++ {
		write(n)
	}
	done.Store(true)
	wg.Wait()
}

// A view shows its version, or returns ErrStaleVersion.
func testViewsAreOvertaken(t *testing.T, h Harness) {
	s := h.Store()
	state(t, s, set("a", "1"), set("b", "1"))
	view := kv.View{Store: s, Version: s.Version()}
	if v, err := view.Get([]byte("a")); err != nil || string(v) != "1" {
		t.Fatalf("a is %q (%v), want 1", v, err)
	}
	state(t, s, set("b", "2"))
	if v, err := view.Get([]byte("b")); !errors.Is(err, kv.ErrStaleVersion) {
		t.Errorf("b is %q (%v) as of an earlier write, want ErrOvertaken", v, err)
	}
	view.Version = s.Version()
	state(t, s, delRange("a", "c"))
	for _, k := range []string{"a", "b", "bb"} {
		if v, err := view.Get([]byte(k)); !errors.Is(err, kv.ErrStaleVersion) {
			t.Errorf("%s is %q (%v) as of before its range was deleted, want ErrOvertaken", k, v, err)
		}
	}
	if err := view.Scan(nil, nil, func(_, _ []byte) bool { return true }); !errors.Is(err, kv.ErrStaleVersion) {
		t.Errorf("a scan as of an earlier write: %v, want ErrOvertaken", err)
	}
	if err := view.Descend(nil, nil, func(_, _ []byte) bool { return true }); !errors.Is(err, kv.ErrStaleVersion) {
		t.Errorf("a descending scan as of an earlier write: %v, want ErrOvertaken", err)
	}
}
