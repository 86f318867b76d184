package store

import (
	"context"
	"errors"
	"fmt"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/quorddb/quord/internal/storage/kv"
)

// filtered is a store with a filter for 2,730 keys, whose cache of values does not answer in its place.
type filtered struct {
	*Store
	t      *testing.T
	fs     vfs.FS
	stored int // number of keys
}

const filteredKeys = 64 << 10 / filterShare * 8 / bitsPerKey

func newFiltered(t *testing.T) *filtered {
	s := &filtered{t: t, fs: vfs.NewMem()}
	s.open()
	t.Cleanup(func() { s.must(s.Close()) })
	return s
}

func (s *filtered) must(err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatal(err)
	}
}

func (s *filtered) open() {
	var err error
	s.Store, err = Open(Config{Dir: "data", FS: s.fs, ValueCacheBytes: 64 << 10})
	s.must(err)
	s.valueCache = nil
}

func (s *filtered) restart() {
	s.must(s.Close())
	s.open()
}

// add moves n new keys to Pebble.
func (s *filtered) add(n int) {
	var w kv.Write
	for range n {
		w.State = append(w.State, setOp(fmt.Sprint("key", s.stored), "value"))
		s.stored++
	}
	_, err := s.Apply(&w, false)
	s.must(errors.Join(err, s.Checkpoint()))
}

func (s *filtered) mustHaveAll(when string) {
	s.t.Helper()
	for i := range s.stored {
		if _, err := s.Get(fmt.Append(nil, "key", i)); err != nil {
			s.t.Fatalf("%s, the filter hides a key: %v", when, err)
		}
	}
}

// miss looks up n absent keys, and returns how many of them have reached Pebble.
func (s *filtered) miss(n int) int64 {
	before := s.keys.missed.Load()
	for i := range n {
		if _, err := s.Get(fmt.Append(nil, "absent", i)); !errors.Is(err, kv.ErrNotFound) {
			s.t.Fatalf("an absent key: %v", err)
		}
	}
	return s.keys.missed.Load() - before
}

// A key that the filter hides is a lost write. Snapshots, splits and repairs of tablets are Writes like any other here.
func TestTheFilterHidesNoKey(t *testing.T) {
	s := newFiltered(t)
	s.add(200)
	s.mustHaveAll("after a checkpoint")
	s.restart()
	s.mustHaveAll("after a start")

	ended, cancel := context.WithCancel(t.Context())
	cancel()
	f, it := s.beginFilter()
	s.endFilter(f.fill(ended, it))
	s.mustHaveAll("after a renewal that has not ended")

	f, it = s.beginFilter()
	s.add(200)
	s.mustHaveAll("during a renewal")
	s.endFilter(f.fill(t.Context(), it))
	if s.keys.filter.Load() != f {
		t.Fatal("the new filter is not in service")
	}
	s.mustHaveAll("after a checkpoint during a renewal")
}

// Clients that add keys must not wait for Pebble, also after a start.
func TestAbsentKeysDoNotReachPebble(t *testing.T) {
	s := newFiltered(t)
	s.add(filteredKeys * 9 / 10)
	if n := s.miss(10_000); n > 300 {
		t.Errorf("%d of 10,000 absent keys reach Pebble", n)
	}
	s.restart()
	s.must(s.Reclaim(t.Context(), 0))
	if n := s.miss(minMissed); n != minMissed {
		t.Errorf("only %d absent keys reach Pebble: the store has read all keys before that was of use", n)
	}
	s.must(s.Reclaim(t.Context(), 0))
	if n := s.miss(10_000); n > 300 {
		t.Errorf("after a renewal, %d of 10,000 absent keys reach Pebble", n)
	}
	s.mustHaveAll("after a renewal")
}

// A store with more keys than the filter holds must neither use more memory nor ask a filter that lets all keys pass.
func TestAFullFilterIsDropped(t *testing.T) {
	s := newFiltered(t)
	s.add(2 * filteredKeys)
	for range 2 {
		if s.keys.filter.Load() != nil || s.keys.next != nil {
			t.Fatal("a full filter is kept")
		}
		s.mustHaveAll("beyond its bound")
		s.miss(minMissed)
		s.must(s.Reclaim(t.Context(), 0))
	}
}

// Keys that are gone fill a filter too, but only those that Pebble has make it grow. The caches give up that memory.
func TestTheFilterGrowsWithTheKeys(t *testing.T) {
	for _, gone := range []bool{false, true} {
		s := newFiltered(t)
		s.keys.bytes.Store(s.keys.most / filterGrowth / filterGrowth)
		s.keys.beginEmpty()
		room := s.cacheRoom()
		s.add(filteredKeys * 9 / 10)
		if gone {
			_, err := s.Apply(&kv.Write{State: []kv.Op{{Kind: kv.DeleteRange, Key: []byte("key"), Value: []byte("kez")}}}, false)
			s.must(errors.Join(err, s.Checkpoint()))
			s.stored = 0
		}
		if n := s.miss(minMissed); n != minMissed {
			t.Fatalf("only %d absent keys reach Pebble, though the filter is too small", n)
		}
		s.must(s.Reclaim(t.Context(), 0))
		if n := s.miss(10_000); n > 300 || (s.cacheRoom() == room) != gone {
			t.Errorf("gone: %t: %d of 10,000 absent keys reach Pebble, and the caches have %d of %d bytes", gone, n, s.cacheRoom(), room)
		}
		s.mustHaveAll("in the larger filter")
	}
}

// An ingestion drops the filter that is being built.
func TestAFilterIsDroppedWhileItIsBuilt(t *testing.T) {
	s := newFiltered(t)
	s.add(2 * filteredKeys)
	f, it := s.beginFilter()
	s.keys.next = nil
	if s.endFilter(f.fill(t.Context(), it)); s.keys.filter.Load() != nil {
		t.Error("a full filter is in service")
	}
}
