package store_test

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"sync"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"
	"github.com/quorddb/quord/internal/base/short"
	"github.com/quorddb/quord/internal/storage/kv"
	"github.com/quorddb/quord/internal/storage/store"
	"github.com/quorddb/quord/internal/storage/store/powercut"
)

const (
	replayedKeys  = 3000
	replayedBytes = 1000 // bytes of each value
	replayBound   = 64 << 10
)

func replayedValue(i int) []byte {
	v := make([]byte, replayedBytes)
	rand.NewChaCha8([32]byte{byte(i), byte(i >> 8)}).Read(v)
	return v
}

// longJournal returns a disk with a journal much larger than replayBound, left by a process that was killed.
func longJournal(t *testing.T) *powercut.Disk {
	t.Helper()
	mem := powercut.New()
	s, err := store.Open(store.Config{Dir: "data", FS: mem, CheckpointBytes: 1 << 20})
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	index := uint64(0)
	for i := range replayedKeys {
		w := kv.Write{State: []kv.Op{
			{Kind: kv.Set, Key: fmt.Appendf(nil, "key%06d", i), Value: replayedValue(i)},
			{Kind: kv.Set, Key: []byte("last"), Value: fmt.Append(nil, i)},
		}}
		for group := range uint32(3) {
			w.Log = append(w.Log, kv.LogOp{Group: group, Append: []kv.Entry{{Index: index + 1, Term: 1, Data: fmt.Append(nil, i)}}})
		}
		index++
		if i%100 == 99 {
			w.State = append(w.State, kv.Op{Kind: kv.DeleteRange, Key: fmt.Appendf(nil, "key%06d", i-50), Value: fmt.Appendf(nil, "key%06d", i-40)})
			w.Log[0].Truncate = &kv.Position{Index: index - 10, Term: 1}
		}
		if _, err := s.Apply(&w, false); err != nil {
			t.Fatal(err)
		}
		if i == replayedKeys/10 {
			if err := s.Checkpoint(); err != nil {
				t.Fatal(err)
			}
		}
	}
	apply(t, s, kv.Write{})
	return mem.CrashClone(vfs.CrashCloneCfg{})
}

// wantReplayed checks that the store holds everything that longJournal wrote.
func wantReplayed(t *testing.T, s *store.Store) {
	t.Helper()
	for i := range replayedKeys {
		v, err := s.Get(fmt.Appendf(nil, "key%06d", i))
		deleted := i%100 >= 49 && i%100 < 59
		if deleted != (err == kv.ErrNotFound) || !deleted && string(v) != string(replayedValue(i)) {
			t.Fatalf("key %d: %d bytes, %v", i, len(v), err)
		}
	}
	if v, err := s.Get([]byte("last")); err != nil || string(v) != fmt.Sprint(replayedKeys-1) {
		t.Fatalf("%s, %v", v, err)
	}
	for group := range uint32(3) {
		lo := uint64(1)
		if group == 0 {
			lo = replayedKeys - 9
		}
		for next := lo; next <= replayedKeys; {
			es, err := s.Entries(group, next, replayedKeys+1, 1<<20)
			if err != nil {
				t.Fatal(err)
			}
			for _, e := range es {
				if e.Index != next || string(e.Data) != fmt.Sprint(next-1) {
					t.Fatalf("group %d, entry %d: %+v", group, next, e)
				}
				next++
			}
		}
	}
}

// A node that was killed because it used too much memory must start with less, however long its journal is.
func TestReplayIsBounded(t *testing.T) {
	mem := longJournal(t)
	for range 2 {
		s, err := store.Open(store.Config{Dir: "data", FS: mem, CheckpointBytes: replayBound, MemTableBytes: replayBound, ValueCacheBytes: -1})
		if err != nil {
			t.Fatal(err)
		}
		m, err := s.Metrics()
		if err != nil {
			t.Fatal(err)
		}
		// One file of the journal may come on top.
		if m.PendingBytes > 4*replayBound+256<<10 {
			t.Errorf("%d bytes lie in memory after a start with a bound of %d", m.PendingBytes, replayBound)
		}
		wantReplayed(t, s)
		if err := s.Close(); err != nil {
			t.Fatal(err)
		}
	}
}

// A power failure during the replay of a long journal, and again during the next start, loses nothing and applies
// nothing twice.
func TestPowerCutDuringReplay(t *testing.T) {
	t.Parallel()
	random := rand.New(rand.NewPCG(1, 1))
	mem := longJournal(t)
	cfg := store.Config{Dir: "data", CheckpointBytes: replayBound, MemTableBytes: replayBound, ValueCacheBytes: -1}
	for cut := range 12 {
		var mu sync.Mutex
		var after *powercut.Disk
		writes, seen := 1+random.IntN(400), 0
		cfg.FS = errorfs.Wrap(mem, errorfs.InjectorFunc(func(op errorfs.Op) error {
			if op.Kind.ReadOrWrite() == errorfs.OpIsWrite {
				mu.Lock()
				defer mu.Unlock()
				seen++
				if seen == writes {
					after = mem.CrashClone(vfs.CrashCloneCfg{UnsyncedDataPercent: []int{0, 50, 100}[cut%3], RNG: random})
				}
			}
			return nil
		}))
		s, err := store.Open(cfg)
		if err != nil {
			t.Fatalf("start %d: %v", cut, err)
		}
		mu.Lock()
		if after != nil {
			mem = after
		}
		mu.Unlock()
		wantReplayed(t, s)
		if err := s.Close(); err != nil {
			t.Fatal(err)
		}
	}
	s, err := store.Open(store.Config{Dir: "data", FS: mem})
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	wantReplayed(t, s)
}

// Of the files that were created since the last sync of their directory, any may be lost in a power failure. The store starts
// whichever are.
func TestPowerCutWhileFilesAreCreated(t *testing.T) {
	random := rand.New(rand.NewPCG(2, 2))
	mem := powercut.New()
	s, err := store.Open(store.Config{Dir: "data", FS: mem})
	if err != nil {
		t.Fatal(err)
	}
	apply(t, s, kv.Write{State: []kv.Op{{Kind: kv.Set, Key: []byte("k"), Value: []byte("v")}}})
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}
	var mu sync.Mutex
	var disks []*powercut.Disk
	watched := errorfs.Wrap(mem, errorfs.InjectorFunc(func(op errorfs.Op) error {
		if op.Kind.ReadOrWrite() == errorfs.OpIsWrite {
			mu.Lock()
			defer mu.Unlock()
			for range 4 {
				disks = append(disks, mem.CrashClone(vfs.CrashCloneCfg{UnsyncedDataPercent: 50, RNG: random}))
			}
		}
		return nil
	}))
	if s, err = store.Open(store.Config{Dir: "data", FS: watched}); err != nil {
		t.Fatal(err)
	}
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}
	for i, disk := range disks {
		s, err := store.Open(store.Config{Dir: "data", FS: disk})
		if err != nil {
			t.Fatalf("disk %d of %d: %v", i, len(disks), err)
		}
		if v, err := s.Get([]byte("k")); err != nil || string(v) != "v" {
			t.Errorf("disk %d of %d has %q, %v", i, len(disks), v, err)
		}
		if err := s.Close(); err != nil {
			t.Fatal(err)
		}
	}
}

// A running store replaces its manifest from time to time. A power failure at any step of that loses no synced Write.
func TestPowerCutWhileTheManifestIsReplaced(t *testing.T) {
	type cut struct {
		disk   *powercut.Disk
		synced int
	}
	random, mem := rand.New(rand.NewPCG(3, 3)), powercut.New()
	var mu sync.Mutex
	var cuts []cut
	synced, manifests := 0, 0
	watched := errorfs.Wrap(mem, errorfs.InjectorFunc(func(op errorfs.Op) error {
		mu.Lock()
		defer mu.Unlock()
		if synced > 0 && op.Kind == errorfs.OpCreate && strings.HasPrefix(op.Path, "data/MANIFEST-") {
			manifests++
		}
		if manifests > 0 && op.Kind.ReadOrWrite() == errorfs.OpIsWrite && len(cuts) < short.Choose(200, 30) {
			cuts = append(cuts, cut{mem.CrashClone(vfs.CrashCloneCfg{UnsyncedDataPercent: 50, RNG: random}), synced})
		}
		return nil
	}))
	s, err := store.Open(store.Config{Dir: "data", FS: watched, CheckpointBytes: 1 << 10})
	if err != nil {
		t.Fatal(err)
	}
	for i := range 20 {
		err := put(s, fmt.Sprint("key", i))
		mu.Lock()
		synced++
		mu.Unlock()
		if err := errors.Join(err, s.Checkpoint()); err != nil {
			t.Fatal(err)
		}
	}
	if err := s.Close(); err != nil || manifests < 2 {
		t.Fatalf("after %d new manifests: %v", manifests, err)
	}
	for i, c := range cuts {
		s, err := store.Open(store.Config{Dir: "data", FS: c.disk})
		if err != nil {
			t.Fatalf("cut %d: %v", i, err)
		}
		for key := range c.synced {
			if _, err := s.Get(fmt.Append(nil, "key", key)); err != nil {
				t.Errorf("cut %d, key %d: %v", i, key, err)
			}
		}
		if err := s.Close(); err != nil {
			t.Fatal(err)
		}
	}
}
