package store_test

import (
	"errors"
	"math/rand/v2"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"
	"github.com/quorddb/quord/internal/storage/kv"
	"github.com/quorddb/quord/internal/storage/store"
	"github.com/quorddb/quord/internal/storage/store/powercut"
)

// fullDisk is a file system that refuses all writes while it is full. Removing the ballast makes room.
type fullDisk struct {
	vfs.FS
	full *atomic.Bool
}

func newFullDisk(refusal syscall.Errno) fullDisk {
	full := new(atomic.Bool)
	return fullDisk{full: full, FS: errorfs.Wrap(powercut.New(), errorfs.InjectorFunc(func(op errorfs.Op) error {
		switch op.Kind {
		case errorfs.OpFileWrite, errorfs.OpFileWriteAt, errorfs.OpCreate, errorfs.OpRename, errorfs.OpReuseForWrite:
			if full.Load() {
				return refusal
			}
		}
		return nil
	}))}
}

func (d fullDisk) Remove(name string) error {
	if filepath.Base(name) == "BALLAST" {
		d.full.Store(false)
	}
	return d.FS.Remove(name)
}

func put(s *store.Store, key string) error {
	p, err := s.Apply(&kv.Write{State: []kv.Op{{Kind: kv.Set, Key: []byte(key), Value: make([]byte, 100)}}}, true)
	if err != nil {
		return err
	}
	return p.Wait()
}

// If another program fills the disk or the quota, a node with a ballast continues. Without one it stops, reports the cause, and has
// lost nothing.
func TestFullDisk(t *testing.T) {
	for _, refusal := range []syscall.Errno{syscall.ENOSPC, syscall.EDQUOT} {
		t.Run(refusal.Error(), func(t *testing.T) { testFullDisk(t, newFullDisk(refusal)) })
	}
}

func testFullDisk(t *testing.T, disk fullDisk) {
	cfg := store.Config{Dir: "data", FS: disk}
	s, err := store.Open(cfg)
	if err != nil {
		t.Fatal(err)
	}
	if err := s.KeepBallast(1 << 20); err != nil {
		t.Fatal(err)
	}
	if err := put(s, "before"); err != nil {
		t.Fatal(err)
	}
	disk.full.Store(true)
	if err := put(s, "with ballast"); err != nil {
		t.Fatalf("a write to a full disk with ballast: %v", err)
	}
	if m, err := s.Metrics(); err != nil || m.DiskFull != 1 || m.Failed {
		t.Fatalf("%d times full, failed %v, %v", m.DiskFull, m.Failed, err)
	}
	if err := s.KeepBallast(1 << 20); err != nil {
		t.Fatal(err)
	}
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}
	disk.full.Store(true)
	if s, err = store.Open(cfg); err != nil {
		t.Fatalf("with ballast of an earlier process: %v", err)
	}
	disk.full.Store(true)
	if err := put(s, "without"); !errors.Is(err, kv.ErrNoSpace) || !errors.Is(err, kv.ErrFailed) {
		t.Fatalf("a write to a full disk: %v", err)
	}
	_ = s.Close() // the store has failed
	disk.full.Store(false)
	if s, err = store.Open(cfg); err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	for _, key := range []string{"before", "with ballast"} {
		if _, err := s.Get([]byte(key)); err != nil {
			t.Errorf("%q: %v", key, err)
		}
	}
}

// dyingDisk keeps a copy of the disk from the moment when the ballast is allocated, as if the process had ended there.
// It also counts the allocations.
type dyingDisk struct {
	*powercut.Disk
	left *powercut.Disk
	set  int
}

func (d *dyingDisk) Create(name string, c vfs.DiskWriteCategory) (vfs.File, error) {
	f, err := d.Disk.Create(name, c)
	if strings.HasPrefix(filepath.Base(name), "BALLAST") {
		f = ballastOf{f, d}
	}
	return f, err
}

type ballastOf struct {
	vfs.File
	disk *dyingDisk
}

func (f ballastOf) Preallocate(int64, int64) error {
	f.disk.left = f.disk.CrashClone(vfs.CrashCloneCfg{UnsyncedDataPercent: 100, RNG: rand.New(rand.NewPCG(1, 1))})
	f.disk.set++
	return nil
}

// An incompletely allocated ballast does not count: the next process creates a new one.
func TestBallastIsWholeOrNone(t *testing.T) {
	keep := func(disk *dyingDisk) {
		t.Helper()
		s, err := store.Open(store.Config{Dir: "data", FS: disk})
		if err != nil {
			t.Fatal(err)
		}
		if err := errors.Join(s.KeepBallast(1<<20), s.Close()); err != nil {
			t.Fatal(err)
		}
	}
	first := &dyingDisk{Disk: powercut.New()}
	keep(first)
	second := &dyingDisk{Disk: first.left}
	keep(second)
	if first.set != 1 || second.set != 1 {
		t.Fatalf("room was set aside %d times, and %d times after that was cut short", first.set, second.set)
	}
	third := &dyingDisk{Disk: second.Disk}
	keep(third)
	if third.set != 0 {
		t.Fatal("room was set aside beside that of an earlier process")
	}
	if names, err := third.List("data"); err != nil || slices.Contains(names, "BALLAST.new") {
		t.Fatalf("%q, %v", names, err)
	}
}
