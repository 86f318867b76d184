package store_test

import (
	"bytes"
	"errors"
	"log/slog"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"

	"github.com/quorddb/quord/internal/storage/kv"
	"github.com/quorddb/quord/internal/storage/store"
)

// cut leaves so many bytes of a file, or removes it for -1. The file "kept" has its content.
func (b *blobStore) cut(path string, left int64) {
	b.t.Helper()
	b.must(b.mem.Rename(path, "kept"))
	if left >= 0 {
		b.must(vfs.LimitedCopy(b.mem, "kept", path, left))
	}
}

// Readers never see damage that the parity covers. Otherwise one bit would cost the copy of a tablet, and one on each replica the tablet.
func TestReadsMendTheirFile(t *testing.T) {
	b := newBlobStore(t)
	var log bytes.Buffer
	b.cfg.Logger = slog.New(slog.NewTextHandler(&log, nil))
	b.reopen()
	if b.wantIntact(); log.Len() > 0 {
		t.Fatalf("intact files: %s", &log)
	}
	for place, damage := range map[string]func(){
		"a value":    func() { b.flip(10) },
		"the footer": func() { b.flip(b.size - 1) },
		"the index":  func() { b.flip(b.size - 50) },
		"the end":    func() { b.cut(b.path, b.size-100) },
	} {
		b.reopen() // empties the caches
		damage()
		var readers sync.WaitGroup
		for i := range 4 {
			readers.Go(func() {
				if value, err := b.Get(blobKey(i)); err != nil || !bytes.Equal(value, blobValue(i)) {
					t.Errorf("%s: key %d: %v", place, i, err)
				}
			})
		}
		readers.Wait()
		b.wantIntact()
		if m, err := b.Metrics(); err != nil || m.Corruptions != 1 {
			t.Errorf("%s is mended %d times: %v", place, m.Corruptions, err)
		}
	}
	if b.must(b.Close()); strings.Count(log.String(), "\n") != strings.Count(log.String(), "is mended from its parity") {
		t.Errorf("the log: %s", &log)
	}
}

// A file is cut off or removed under a running node, and other replicas repair its data. The next start must not fail for that file.
// Without a running node, the directory may be an incomplete copy, so the start names the file.
func TestAStartAcceptsFilesThatWereFoundLost(t *testing.T) {
	for name, left := range map[string]int64{"missing": -1, "empty": 0, "cut off": 1000} {
		t.Run(name, func(t *testing.T) {
			b := newBlobStore(t)
			b.must(b.Close())
			b.cut(b.path, left)
			if _, err := store.Open(b.cfg); !errors.Is(err, kv.ErrCorrupt) || !strings.Contains(err.Error(), b.path) {
				t.Fatalf("the start: %v", err)
			}
			b.must(b.mem.Rename("kept", b.path))
			b.open()
			b.cut(b.path, left)
			for range 3 {
				if n := b.damagedKeys(); n != blobKeys {
					t.Errorf("only %d keys are damaged", n)
				}
				b.reopen()
			}
			b.fill()
			b.await("the removal of the file and its mark", func() bool {
				_, err := b.mem.Stat(b.path)
				return err != nil && len(filesOf(t, b.disk, ".damaged")) == 0
			})
			b.reopen()
			b.wantIntact()
		})
	}
}

// After a failed write or sync, the file's content is unknown.
func TestAFailedMendStopsTheStore(t *testing.T) {
	for name, kind := range map[string]errorfs.OpKind{"write": errorfs.OpFileWriteAt, "sync": errorfs.OpFileSync} {
		t.Run(name, func(t *testing.T) {
			b := newBlobStore(t)
			b.must(b.Close())
			var failures atomic.Int64
			cfg := b.cfg
			cfg.FS = errorfs.Wrap(b.disk, errorfs.InjectorFunc(func(op errorfs.Op) error {
				if op.Kind == kind && op.Path == b.path {
					failures.Add(1)
					return syscall.EIO
				}
				return nil
			}))
			s, err := store.Open(cfg)
			b.must(err)
			b.flip(10)
			for range 2 {
				_, _ = s.Get(blobKey(0)) // the page cache may hold the mended sector
			}
			if !errors.Is(s.Err(), kv.ErrFailed) || failures.Load() != 1 {
				t.Errorf("after %d failures, the store's error is %v", failures.Load(), s.Err())
			}
			_ = s.Close() // it has failed
			b.cut(b.path, b.size-100)
			if _, err := store.Open(cfg); !errors.Is(err, kv.ErrFailed) {
				t.Fatalf("the start: %v", err)
			}
			b.open()
		})
	}
}

func TestAFailedSyncOfAMarkStopsTheStore(t *testing.T) {
	b := newBlobStore(t)
	b.cfg.FS = errorfs.Wrap(b.disk, errorfs.InjectorFunc(func(op errorfs.Op) error {
		if op.Kind == errorfs.OpFileSync && strings.HasSuffix(op.Path, ".damaged") {
			return syscall.EIO
		}
		return nil
	}))
	b.reopen()
	b.cut(b.path, 0)
	if _, err := b.Get(blobKey(0)); !errors.Is(err, kv.ErrUnreadable) || !errors.Is(b.Err(), kv.ErrFailed) {
		t.Errorf("the read: %v; the store: %v", err, b.Err())
	}
	_ = b.Close() // it has failed
	b.cfg.FS = b.disk
	b.open()
}

// The parity confirms all sectors of a file that has grown. It must keep its mark all the same, or the second start would refuse it.
func TestAFileThatHasGrownKeepsItsMark(t *testing.T) {
	b := newBlobStore(t)
	b.reopen()
	f, err := b.mem.OpenReadWrite(b.path, vfs.WriteCategoryUnspecified)
	b.must(err)
	_, err = f.WriteAt(make([]byte, 100), b.size)
	b.must(errors.Join(err, f.Close()))
	if b.damagedKeys() == 0 {
		t.Fatal("the file is not damaged: this shows nothing")
	}
	b.reopen()
	b.reopen()
}

// Otherwise only an evacuation would let the rewrites go on, and that needs an eighth of the disk.
func TestRewritesGoOnWhenAnErrorHasPassed(t *testing.T) {
	b := newBlobStore(t)
	low := &smallDisk{bare: vfs.NewMem(), total: 1 << 40}
	low.filler.Store(low.total * 9 / 10)
	b.cfg.FS = sizedFS{b.disk, low}
	b.reopen()
	b.disk.MarkBad(b.path, b.size*3/4)
	b.deleteBelow(blobKeys / 2)
	b.must(b.CompactAll(t.Context()))
	b.await("the refusal of the rewrite", func() bool { return !b.Separates() })
	b.disk.Heal()
	b.must(b.Reclaim(t.Context(), b.size))
	if marks := filesOf(t, b.disk, ".damaged"); !b.Separates() || len(marks) > 0 {
		t.Errorf("the rewrites are blocked, or the file is marked: %v", marks)
	}
	b.awaitRemoval()
	b.wantIntact()
}
