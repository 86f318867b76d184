package store_test

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/quorddb/quord/internal/storage/kv"
	"github.com/quorddb/quord/internal/storage/store"
	"github.com/quorddb/quord/internal/storage/store/badsector"
)

// fillKeys overwrites all keys, with different values in each round, and moves them to tables.
func fillKeys(t *testing.T, s *store.Store, keys int, round byte) {
	t.Helper()
	w := kv.Write{State: []kv.Op{{Kind: kv.DeleteRange, Key: []byte("key"), Value: []byte("kez")}}}
	for i := range keys {
		w.State = append(w.State, kv.Op{Kind: kv.Set, Key: fmt.Appendf(nil, "key%06d", i), Value: append(replayedValue(i), round)})
	}
	apply(t, s, w)
	if err := s.Checkpoint(); err != nil {
		t.Fatal(err)
	}
}

// filesOf returns the paths and sizes of the store's files whose names contain part.
func filesOf(t *testing.T, fs vfs.FS, part string) map[string]int64 {
	t.Helper()
	names, err := fs.List("data")
	if err != nil {
		t.Fatal(err)
	}
	sizes := map[string]int64{}
	for _, name := range names {
		path := fs.PathJoin("data", name)
		if info, err := fs.Stat(path); err == nil && strings.Contains(name, part) {
			sizes[path] = info.Size()
		}
	}
	return sizes
}

// A single unreadable sector is handled as damage, wherever it is. Either Open reports it, or the store serves all
// other keys and is complete again after the lost ones were rewritten.
func TestUnreadableSector(t *testing.T) {
	disk := badsector.Wrap(vfs.NewMem())
	cfg := store.Config{Dir: "data", FS: disk, ValueCacheBytes: -1, CacheBytes: 1, MemTableBytes: 64 << 10}
	s, err := store.Open(cfg)
	if err != nil {
		t.Fatal(err)
	}
	const keys = 100
	apply(t, s, kv.Write{Log: []kv.LogOp{{Group: 1, Append: []kv.Entry{{Index: 1, Term: 1}}}}})
	fillKeys(t, s, keys, 0)
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}
	refused, served := 0, 0
	for _, kind := range []string{".sst", "MANIFEST"} {
		for path, size := range filesOf(t, disk, kind) {
			for at := int64(0); at < size; at += badsector.Bytes {
				disk.Heal()
				disk.MarkBad(path, at)
				s, err := store.Open(cfg)
				if errors.Is(err, kv.ErrCorrupt) {
					refused++
					continue
				}
				if err != nil {
					t.Fatalf("%s, sector at %d: %v", path, at, err)
				}
				served++
				lost := 0
				for i := range keys {
					if _, err := s.Get(fmt.Appendf(nil, "key%06d", i)); errors.Is(err, kv.ErrCorrupt) {
						lost++
						if strings.Contains(err.Error(), "\n") {
							t.Fatalf("%q does not fit into one line", err)
						}
					} else if err != nil {
						t.Fatalf("%s, sector at %d: key %d: %v", path, at, i, err)
					}
				}
				if lost > 20 || lost == 0 && kind == ".sst" {
					t.Errorf("%s, sector at %d: %d of %d keys cannot be read", path, at, lost, keys)
				}
				if err := s.Close(); err != nil {
					t.Errorf("%s, sector at %d: close: %v", path, at, err)
				}
			}
		}
	}
	if refused == 0 || served < 10 {
		t.Errorf("%d sectors were refused, %d served around", refused, served)
	}
	for round := range byte(4) { // the last of these sectors is still bad
		s, err := store.Open(cfg)
		if errors.Is(err, kv.ErrCorrupt) {
			disk.Heal()
			continue
		}
		if err != nil {
			t.Fatal(err)
		}
		fillKeys(t, s, keys, 1+round)
		for i := range keys {
			if _, err := s.Get(fmt.Appendf(nil, "key%06d", i)); err != nil {
				t.Fatalf("round %d: key %d, written anew: %v", round, i, err)
			}
		}
		if err := s.Close(); err != nil {
			t.Fatal(err)
		}
	}
}

// Without its end, a table is completely unreadable. Pebble retries to read it again and again. The store must neither
// fail because of that nor spend much time on it.
func TestUnreadableEndOfATable(t *testing.T) {
	t.Parallel()
	disk := badsector.Wrap(vfs.NewMem())
	cfg := store.Config{Dir: "data", FS: disk, ValueCacheBytes: -1, CacheBytes: 1, MemTableBytes: 64 << 10, CheckpointBytes: 32 << 20}
	s, err := store.Open(cfg)
	if err != nil {
		t.Fatal(err)
	}
	const keys = 8000
	for round := range byte(4) {
		fillKeys(t, s, keys, round)
	}
	if err := s.CompactAll(t.Context()); err != nil {
		t.Fatal(err)
	}
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}
	tested := 0
	for path, size := range filesOf(t, disk, ".sst") {
		disk.Heal()
		disk.MarkBad(path, size-1)
		s, err := store.Open(cfg)
		if errors.Is(err, kv.ErrCorrupt) {
			continue // needed at the start
		}
		if err != nil {
			t.Fatal(err)
		}
		tested++
		before := disk.FailedReads()
		for round := range byte(2) {
			fillKeys(t, s, keys/10, 10+round)
		}
		if n := disk.FailedReads() - before; n > 50 || s.Err() != nil {
			t.Errorf("%s: its end was asked for %d times, %v", path, n, s.Err())
		}
		if err := s.Close(); err != nil {
			t.Error(err)
		}
	}
	if tested == 0 {
		t.Error("no table holds keys alone: this shows nothing")
	}
}
