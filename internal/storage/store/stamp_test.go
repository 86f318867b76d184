package store_test

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"

	"github.com/quorddb/quord/internal/base/seed"
	"github.com/quorddb/quord/internal/storage/kv"
	"github.com/quorddb/quord/internal/storage/store"
)

// archived is a copy of a directory.
type archived map[string]string

func archive(t *testing.T, dir string) archived {
	a := archived{}
	err := fs.WalkDir(os.DirFS(dir), ".", func(name string, e fs.DirEntry, err error) error {
		if err == nil && !e.IsDir() && e.Name() != "LOCK" { // to close that file would release the lock
			if b, err := os.ReadFile(filepath.Join(dir, name)); err == nil { // the store removes files meanwhile
				a[name] = string(b)
			}
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return a
}

// unpack writes the files that differ, in place as cp does, or as new files as rsync does.
func (a archived) unpack(t *testing.T, dir string, inPlace bool) {
	for name, text := range a {
		path := filepath.Join(dir, name)
		if old, err := os.ReadFile(path); err == nil && string(old) == text {
			continue
		} else if err == nil && !inPlace {
			_ = os.Remove(path) // the store may have been faster
		}
		if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o700), os.WriteFile(path, []byte(text), 0o600)); err != nil {
			t.Fatal(err)
		}
	}
}

// counter writes states that follow from the number of their Write.
type counter struct {
	*store.Store
	n int
}

const countedKeys = 40

func countedValue(n int) []byte { return fmt.Appendf(nil, "%d%s", n, strings.Repeat(" ", 300)) }

func (c *counter) count(t *testing.T, writes int) {
	for i := range writes {
		c.n++
		p, err := c.Apply(&kv.Write{State: []kv.Op{
			{Kind: kv.Set, Key: []byte("n"), Value: []byte(strconv.Itoa(c.n))},
			{Kind: kv.Set, Key: fmt.Append(nil, "key", c.n%countedKeys), Value: countedValue(c.n)},
		}}, i%4 == 0 || i == writes-1)
		if err == nil {
			err = p.Wait()
		}
		if err != nil {
			t.Fatal(err)
		}
	}
}

// moment returns the number of the Write whose state the store has.
func moment(t *testing.T, s *store.Store) int {
	text, err := s.Get([]byte("n"))
	if err != nil {
		t.Fatal(err)
	}
	last, _ := strconv.Atoi(string(text))
	for n := last; n > last-countedKeys; n-- {
		if v, err := s.Get(fmt.Append(nil, "key", n%countedKeys)); err != nil || string(v) != string(countedValue(n)) {
			t.Fatalf("after Write %d, the key of Write %d has %.10q: %v", last, n, v, err)
		}
	}
	return last
}

func openCounter(t *testing.T) (*counter, store.Config) {
	cfg := store.Config{Dir: t.TempDir(), CheckpointBytes: 64 << 10}
	s, err := store.Open(cfg)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { s.Close() })
	c := &counter{Store: s}
	c.count(t, countedKeys)
	return c, cfg
}

func (c *counter) reopen(t *testing.T, cfg store.Config) {
	if err := c.Close(); err != nil {
		t.Fatal(err)
	}
	s, err := store.Open(cfg)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { s.Close() })
	c.Store = s
}

func TestACopyOverAnOpenStore(t *testing.T) {
	for _, inPlace := range []bool{false, true} {
		for _, change := range []string{"none", "a Write", "a checkpoint"} {
			c, cfg := openCounter(t)
			if err := c.CheckDir(); err != nil {
				t.Fatal(err)
			}
			a, want := archive(t, cfg.Dir), store.ErrOverlaid
			switch change {
			case "none":
				want = nil
			case "a Write":
				c.count(t, 1)
			case "a checkpoint":
				if err := c.Checkpoint(); err != nil {
					t.Fatal(err)
				}
			}
			if err := errors.Join(c.CheckDir(), c.CheckDir()); err != nil {
				t.Fatal(err)
			}
			if want == nil {
				a = archive(t, cfg.Dir) // the store may have prepared a file
			}
			a.unpack(t, cfg.Dir, inPlace)
			notice := c.CheckDir
			if inPlace {
				notice = c.Close
			}
			if err := notice(); !errors.Is(err, want) {
				t.Errorf("in place: %t, change: %s: %v", inPlace, change, err)
			}
		}
	}
}

// rsync --size-only would replace the manifest, to which Pebble appends.
func TestACopyOfOnlyTheFilesWithAnotherLength(t *testing.T) {
	c, cfg := openCounter(t)
	if err := c.CheckDir(); err != nil {
		t.Fatal(err)
	}
	a := archive(t, cfg.Dir)
	if err := errors.Join(c.Checkpoint(), c.CheckDir()); err != nil {
		t.Fatal(err)
	}
	now := archive(t, cfg.Dir)
	maps.DeleteFunc(a, func(name, text string) bool { return len(now[name]) == len(text) })
	a.unpack(t, cfg.Dir, false)
	if err := c.CheckDir(); !errors.Is(err, store.ErrOverlaid) {
		t.Errorf("got %v", err)
	}
}

// Pebble begins a new manifest from time to time. That must neither look like a copy, nor let the manifests pile up.
func TestManifestsStayShortAndAreNoCopy(t *testing.T) {
	c, cfg := openCounter(t)
	seen, longest := map[string]bool{}, int64(0)
	for round := range 60 {
		// The manifest has the first and the last key of each table.
		apply(t, c.Store, kv.Write{State: []kv.Op{{Kind: kv.Set, Key: bytes.Repeat([]byte("z"), 4000)}}})
		c.count(t, 1)
		if err := errors.Join(c.Checkpoint(), c.CheckDir()); err != nil {
			t.Fatalf("round %d: %v", round, err)
		}
		for _, name := range glob(t, cfg.Dir, "MANIFEST-*") {
			if info, err := os.Stat(name); err == nil { // Pebble removes old ones meanwhile
				seen[name], longest = true, max(longest, info.Size())
			}
		}
	}
	if len(seen) < 6 || longest > 2*cfg.CheckpointBytes {
		t.Errorf("the store has had %d manifests, and the longest has %d bytes", len(seen), longest)
	}
	if c.reopen(t, cfg); moment(t, c.Store) != c.n {
		t.Errorf("the store has Write %d of %d", moment(t, c.Store), c.n)
	}
}

// Each replay of the manifest costs time and memory. One lists the files before Pebble uses them, and none looks for format 0.
func TestAStartReadsTheManifestTwice(t *testing.T) {
	c, cfg := openCounter(t)
	if err := c.CheckDir(); err != nil {
		t.Fatal(err)
	}
	var reads atomic.Int64
	cfg.FS = errorfs.Wrap(vfs.Default, errorfs.InjectorFunc(func(op errorfs.Op) error {
		if op.Kind == errorfs.OpOpen && strings.HasPrefix(filepath.Base(op.Path), "MANIFEST-") {
			reads.Add(1)
		}
		return nil
	}))
	if c.reopen(t, cfg); reads.Load() != 2 {
		t.Errorf("the start has read it %d times", reads.Load())
	}
}

// A cleaner of old files may remove the stamp, and other programs may leave files in the directory.
func TestOtherChangesOfTheDirectoryAreNoCopy(t *testing.T) {
	c, cfg := openCounter(t)
	stamp := filepath.Join(cfg.Dir, "STAMP")
	err := errors.Join(c.CheckDir(), os.Remove(stamp), os.WriteFile(filepath.Join(cfg.Dir, "marker.txt"), nil, 0o600), c.CheckDir())
	if err != nil {
		t.Fatal(err)
	}
	c.count(t, 1)
	if err := c.CheckDir(); err != nil || len(glob(t, cfg.Dir, "STAMP")) != 1 {
		t.Errorf("want a new stamp: %v", err)
	}
}

// The records of the journal have consecutive numbers. So the later files either continue the copy, or do not fit.
func TestACopyOverAKilledStoreMixesNothing(t *testing.T) {
	restored, refused := 0, 0
	for i := range 24 {
		c, cfg := openCounter(t)
		c.count(t, seed.Rand.IntN(400))
		copied, earlier := c.n, archive(t, cfg.Dir)
		c.count(t, 1+seed.Rand.IntN([]int{5, 60, 600}[i%3]))
		killed := archive(t, cfg.Dir)
		cfg.Dir = t.TempDir()
		killed.unpack(t, cfg.Dir, false)
		earlier.unpack(t, cfg.Dir, i%2 == 0)
		s, err := store.Open(cfg)
		if err != nil {
			if !errors.Is(err, kv.ErrCorrupt) {
				t.Fatal(err)
			}
			if strings.Contains(err.Error(), "if a copy was put over") {
				refused++
			}
			continue
		}
		if n := moment(t, s); n < copied {
			t.Errorf("the copy has Write %d, and the store %d", copied, n)
		} else if n == copied {
			restored++
		}
		if err := s.Close(); err != nil {
			t.Fatal(err)
		}
	}
	if t.Logf("%d restored, %d refused", restored, refused); restored == 0 || refused == 0 {
		t.Error("want both outcomes")
	}
}

// rsync skips a file that has kept its size and the second of its time. A copy that it brings up to date after a stop must have all writes.
func TestACopyOfTheFilesWithOtherSizesIsWhole(t *testing.T) {
	cfg := store.Config{Dir: t.TempDir()}
	running, err := store.Open(cfg)
	if err != nil {
		t.Fatal(err)
	}
	c := &counter{Store: running}
	c.count(t, countedKeys)
	mirror := archive(t, cfg.Dir)
	c.count(t, 9)
	if err := c.Close(); err != nil {
		t.Fatal(err)
	}
	for name, text := range archive(t, cfg.Dir) {
		if old, ok := mirror[name]; !ok || len(old) != len(text) {
			mirror[name] = text
		}
	}
	cfg.Dir = t.TempDir()
	mirror.unpack(t, cfg.Dir, true)
	s, err := store.Open(cfg)
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	if got := moment(t, s); got != c.n {
		t.Errorf("the copy has %d of %d writes", got, c.n)
	}
}
