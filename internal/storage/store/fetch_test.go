package store

import (
	"bytes"
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/quorddb/quord/internal/base/short"
	"github.com/quorddb/quord/internal/storage/kv"
	"github.com/quorddb/quord/internal/storage/store/memstore"
)

// newFetched returns a store with a cache of a MiB, and with keys of a size that only Pebble has.
func newFetched(t *testing.T, keys, size int) *Store {
	t.Helper()
	cfg := Config{Dir: "data", FS: vfs.NewMem(), ValueCacheBytes: 1 << 20}
	s, err := Open(cfg)
	if err != nil {
		t.Fatal(err)
	}
	var w kv.Write
	for i := range keys {
		w.State = append(w.State, setOp(string(fetchedKey(i)), strings.Repeat("v", size)))
	}
	_, err = s.Apply(&w, false)
	if err = errors.Join(err, s.SeparateValues(), s.Checkpoint(), s.Close()); err == nil {
		s, err = Open(cfg)
	}
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := s.Close(); err != nil {
			t.Error(err)
		}
	})
	return s
}

func fetchedKey(i int) []byte { return fmt.Appendf(nil, "key%04d", i) }

// The jobs of a fetch wait side by side. Otherwise a tablet does what one thread can read.
func TestAFetchReadsSideBySide(t *testing.T) {
	const jobs = 32
	s := newFetched(t, jobs, 1000)
	var begun sync.WaitGroup
	begun.Add(jobs)
	s.Fetch(jobs, func(state kv.Reader, i int) {
		if _, cached := s.Cached(fetchedKey(i)); cached {
			t.Errorf("key %d is in memory before its fetch", i)
		}
		begun.Done()
		begun.Wait()
		if _, err := state.Get(fetchedKey(i)); err != nil {
			t.Error(err)
		}
	})
	for i := range jobs {
		if value, cached := s.Cached(fetchedKey(i)); !cached || len(value) != 1000 {
			t.Errorf("after its fetch, key %d is in memory: %v, with %d bytes", i, cached, len(value))
		}
	}
}

// A fetch that read more than a part of the cache would displace its own values, and those of the entries before it.
func TestAFetchLeavesRoomForOthers(t *testing.T) {
	s, read := newFetched(t, 1000, 1000), 0
	s.Fetch(1, func(state kv.Reader, _ int) {
		for ; read < 1000; read++ {
			if _, err := state.Get(fetchedKey(read)); errors.Is(err, kv.ErrFetchFull) {
				return
			}
		}
	})
	if want := 1 << 20 / fetchesPerCache / 1000; read < want-1 || read > want+1 {
		t.Errorf("a fetch has read %d values, want about %d", read, want)
	}
}

// Dozens of readers must not each load a long value at once, neither for the store nor for a snapshot. A snapshot's fetch
// leaves the cache of values to others.
func TestAFetchLeavesOutLongValues(t *testing.T) {
	for _, size := range []int{1000, 100 << 10} {
		s := newFetched(t, 1, size)
		old, err := s.snapshot()
		if err != nil {
			t.Fatal(err)
		}
		for _, f := range []kv.Fetcher{old, s} {
			if _, cached := s.Cached(fetchedKey(0)); cached {
				t.Errorf("the value of %d bytes is in the cache before the store has fetched it", size)
			}
			f.Fetch(1, func(state kv.Reader, _ int) {
				value, err := state.Get(fetchedKey(0))
				if long := size > s.valueCache.Longest(); long != errors.Is(err, kv.ErrFetchFull) || !long && len(value) != size {
					t.Errorf("%T has fetched %d of %d bytes: %v", f, len(value), size, err)
				}
			})
		}
	}
}

// A store is cold while few of its keys come from the disk, but not after pauses of the process, nor when all keys are in memory again.
func TestColdnessFollowsTheDisk(t *testing.T) {
	s := newFetched(t, 1, 1)
	_, _ = s.Get(fetchedKey(0))
	for _, c := range []struct {
		what                          string
		rounds, waited, quick, cached int
		cold                          bool
	}{
		{"pauses", 100, 4, 200, 0, false},
		{"one of ten lookups waits", 20, 1, 9, 0, true},
		{"one of 500 keys is cold", 200, 1, 0, 500, true},
		{"fetched keys are looked up again", 10, 800, 800, 0, true},
		{"all keys are in memory", 1, 0, 0, 70_000, false},
	} {
		for range c.rounds {
			for i := range c.waited + c.quick {
				s.noteLookup(byClient, map[bool]time.Duration{true: time.Millisecond, false: time.Microsecond}[i < c.waited], i < c.waited)
			}
			for range c.cached {
				s.Cached(fetchedKey(0))
			}
		}
		if s.Cold() != c.cold {
			t.Errorf("%s: the store is cold: %v", c.what, !c.cold)
		}
	}
}

// On a busy processor, lookups in memory take long. Fetches would only make them slower.
func TestALookupWaitsOnlyWithAMiss(t *testing.T) {
	s := &Store{misses: new(atomic.Uint64)}
	for _, misses := range []uint64{0, 1} {
		w := s.watchLookup()
		w.begun = w.begun.Add(-time.Second)
		s.misses.Add(misses)
		if _, waited := w.end(); waited != (misses > 0) {
			t.Errorf("a long lookup with %d misses has waited: %v", misses, waited)
		}
	}
}

// Fetches race with writes, deleted ranges, checkpoints and ingestions. If one leaves an old value in a cache, an acknowledged write is lost.
func TestFetchesLeaveNoOldValue(t *testing.T) {
	const keys = 64
	s, model, chance := newFetched(t, 0, 0), memstore.New(), rand.New(rand.NewPCG(1, 2))
	var stop atomic.Bool
	var fetchers sync.WaitGroup
	defer fetchers.Wait()
	defer stop.Store(true)
	for range 2 {
		fetchers.Go(func() {
			for !stop.Load() {
				s.Fetch(keys, func(state kv.Reader, i int) { _, _ = state.Get(fetchedKey(i)) })
			}
		})
	}
	for round := range short.Choose(300, 40) {
		value := bytes.Repeat(fmt.Append(nil, round, " "), 1+chance.IntN(400))
		lower, upper := fetchedKey(chance.IntN(keys/2)), fetchedKey(keys/2+chance.IntN(keys/2))
		w := &kv.Write{State: []kv.Op{{Kind: kv.DeleteRange, Key: lower, Value: upper}, {Kind: kv.Set, Key: lower, Value: value}}}
		var err error
		if round%4 == 0 {
			bulk := s.NewBulk([][2][]byte{{lower, upper}}, 0)
			if err = errors.Join(bulk.Add(lower, value), bulk.Finish()); err == nil {
				err = s.Ingest(&kv.Write{}, []kv.Bulk{bulk})
			}
		} else {
			for range keys / 2 {
				w.State = append(w.State, kv.Op{Kind: kv.Set, Key: fetchedKey(chance.IntN(keys)), Value: value})
			}
			_, err = s.Apply(w, false)
			err = errors.Join(err, s.Checkpoint())
		}
		if _, modelErr := model.Apply(w, false); errors.Join(err, modelErr) != nil {
			t.Fatal(err, modelErr)
		}
		for i := range keys {
			got, err := s.Get(fetchedKey(i))
			if want, wantErr := model.Get(fetchedKey(i)); !bytes.Equal(got, want) || !errors.Is(err, wantErr) {
				t.Fatalf("round %d: key %d has the old value %.10q, %v; want %.10q, %v", round, i, got, err, want, wantErr)
			}
		}
	}
}
