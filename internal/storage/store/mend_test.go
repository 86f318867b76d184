package store_test

import (
	"bytes"
	"errors"
	"log/slog"
	"strings"
	"sync"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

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
