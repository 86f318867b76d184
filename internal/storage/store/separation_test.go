package store_test

import (
	"bytes"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"
	"github.com/quorddb/quord/internal/base/short"
	"github.com/quorddb/quord/internal/storage/kv"
	"github.com/quorddb/quord/internal/storage/store"
	"github.com/quorddb/quord/internal/storage/store/badsector"
	"github.com/quorddb/quord/internal/storage/store/powercut"
)

const blobKeys, blobValueBytes = 40, 2000

func blobKey(i int) []byte { return fmt.Appendf(nil, "key%03d", i) }

func blobValue(i int) []byte {
	v := make([]byte, blobValueBytes)
	rand.NewChaCha8([32]byte{byte(i)}).Read(v)
	return v
}

// blobStore is a store whose blobKeys values are in one blob file at first.
type blobStore struct {
	*store.Store
	t       *testing.T
	cfg     store.Config
	mem     *powercut.Disk
	disk    *badsector.Disk // around mem
	path    string          // of that file
	size    int64
	deleted int // the keys below it are deleted
}

func newBlobStore(t *testing.T) *blobStore {
	t.Helper()
	b := &blobStore{t: t, mem: powercut.New()}
	b.disk = badsector.Wrap(b.mem)
	b.cfg = store.Config{Dir: "data", FS: b.disk, Vital: "n", ValueCacheBytes: -1, CheckpointBytes: 256 << 10, MemTableBytes: 64 << 10}
	b.open()
	t.Cleanup(func() { b.must(b.Close()) })
	b.must(b.SeparateValues())
	b.fill()
	files := filesOf(t, b.disk, ".blob")
	maps.DeleteFunc(files, func(path string, _ int64) bool { return strings.HasSuffix(path, "parity") })
	if len(files) != 1 {
		t.Fatalf("want one blob file: %v", files)
	}
	for path, size := range files {
		b.path, b.size = path, size
	}
	return b
}

func (b *blobStore) must(err error) {
	b.t.Helper()
	if err != nil {
		b.t.Fatal(err)
	}
}

func (b *blobStore) open() {
	b.t.Helper()
	s, err := store.Open(b.cfg)
	b.must(err)
	b.Store = s
}

func (b *blobStore) reopen() {
	b.t.Helper()
	b.must(b.Close())
	b.open()
}

// fill sets all keys, and compacts the tables.
func (b *blobStore) fill() {
	b.t.Helper()
	var w kv.Write
	for i := range blobKeys {
		w.State = append(w.State, kv.Op{Kind: kv.Set, Key: blobKey(i), Value: blobValue(i)})
	}
	apply(b.t, b.Store, w)
	b.must(b.CompactAll(b.t.Context()))
}

// deleteBelow deletes the first n keys.
func (b *blobStore) deleteBelow(n int) {
	b.t.Helper()
	apply(b.t, b.Store, kv.Write{State: []kv.Op{{Kind: kv.DeleteRange, Key: blobKey(0), Value: blobKey(n)}}})
	b.deleted = n
}

// await waits for the effect of background work.
func (b *blobStore) await(what string, done func() bool) {
	b.t.Helper()
	poll, deadline := time.NewTicker(time.Millisecond), time.After(time.Minute)
	defer poll.Stop()
	for !done() {
		select {
		case <-poll.C:
		case <-deadline:
			b.t.Fatalf("%s does not happen; the store's error: %v", what, b.Err())
		}
	}
}

func (b *blobStore) awaitRemoval() {
	b.t.Helper()
	b.await("the removal of the first blob file", func() bool { return filesOf(b.t, b.disk, ".blob")[b.path] == 0 })
}

// damagedKeys reads all keys in every way, and returns the number of damaged ones. A read must return the right value or kv.ErrCorrupt.
func (b *blobStore) damagedKeys() (damaged int) {
	b.t.Helper()
	snapshot, err := b.Snapshot()
	b.must(err)
	defer snapshot.Close()
	for _, r := range []kv.Reader{b.Store, snapshot} {
		damaged = 0
		for i := b.deleted; i < blobKeys; i++ {
			value, err := r.Get(blobKey(i))
			filtered, filteredErr := b.GetFiltered(blobKey(i))
			if errors.Is(err, kv.ErrCorrupt) && errors.Is(filteredErr, kv.ErrCorrupt) && value == nil && !strings.Contains(err.Error(), "\n") {
				damaged++
			} else if err = errors.Join(err, filteredErr); err != nil || !bytes.Equal(value, blobValue(i)) || !bytes.Equal(value, filtered) {
				b.t.Fatalf("key %d has %d bytes: %v", i, len(value), err)
			}
		}
		for _, scan := range []func(_, _ []byte, _ func(_, _ []byte) bool) error{r.Scan, r.Descend, b.ScanOld} {
			seen := 0
			err := scan(blobKey(0), blobKey(blobKeys), func(key, value []byte) bool {
				if i, _ := strconv.Atoi(string(key[len("key"):])); !bytes.Equal(value, blobValue(i)) {
					b.t.Errorf("a scan finds a wrong value of %d bytes for %s", len(value), key)
				}
				seen++
				return true
			})
			if damaged > 0 && !errors.Is(err, kv.ErrCorrupt) || damaged == 0 && (err != nil || seen != blobKeys-b.deleted) {
				b.t.Fatalf("%d keys are damaged, and a scan finds %d: %v", damaged, seen, err)
			}
		}
	}
	return damaged
}

func (b *blobStore) wantIntact() {
	b.t.Helper()
	if n := b.damagedKeys(); n > 0 {
		b.t.Fatalf("%d keys are damaged", n)
	}
}

// An earlier release can use the directory until the Write that forbids it is durable.
func TestNoBlobFileBeforeItIsAllowed(t *testing.T) {
	h := newHarness(t, store.Config{CheckpointBytes: 256 << 10})
	defer h.Close()
	h.sync(t, &kv.Write{State: []kv.Op{{Kind: kv.Set, Key: blobKey(0), Value: blobValue(0)}}})
	if err := h.store.CompactAll(t.Context()); err != nil || h.store.BlobBytes() > 0 {
		t.Fatalf("%d bytes are in blob files: %v", h.store.BlobBytes(), err)
	}
	_, err := h.store.Apply(&kv.Write{State: []kv.Op{{Kind: kv.Set, Key: []byte("raised"), Value: []byte("1")}}}, false)
	if err = errors.Join(err, h.store.SeparateValues()); err != nil {
		t.Fatal(err)
	}
	if h.Crash(t); !h.has(t, "raised") {
		t.Error("blob files were allowed before the earlier Writes were durable")
	}
}

// The start mends only tables unasked, so it must need no blob file.
func TestVitalValuesStayInTables(t *testing.T) {
	b := newBlobStore(t)
	b.cfg.LastVital = "p"
	b.reopen()
	w := kv.Write{Log: []kv.LogOp{{Group: 1, Append: []kv.Entry{{Index: 1, Term: 1, Data: blobValue(0)}}}}}
	for i, key := range []string{"m", "n", "o", "p\xff", "q"} {
		w.State = append(w.State, kv.Op{Kind: kv.Set, Key: []byte(key), Value: blobValue(i)})
	}
	apply(t, b.Store, w)
	b.must(b.CompactAll(t.Context()))
	if n := (b.BlobBytes() - b.size) / blobValueBytes; n != 2 {
		t.Errorf("%d more values are in blob files, want those of m and q", n)
	}
}

// A compaction does not copy long values, and the metrics count blob files, also after a restart.
func TestLongValuesAreWrittenOnce(t *testing.T) {
	b := newBlobStore(t)
	b.deleteBelow(1)
	b.must(b.CompactAll(t.Context()))
	m, err := b.Metrics()
	if written := int64(m.TablesWrittenBytes); err != nil || written < b.size || written > b.size*3/2 {
		t.Errorf("%d bytes are written for %d: %v", written, b.size, err)
	}
	b.reopen()
	m, err = b.Metrics()
	if counted := int64(m.DiskBytes - b.JournalBytes()); err != nil || counted < b.size || counted > b.size*3/2 {
		t.Errorf("%d bytes are counted for %d: %v", counted, b.size, err)
	}
}

// The space of deleted values returns although their blob file has live ones too. Its parity goes with it.
func TestBlobFilesShrink(t *testing.T) {
	b := newBlobStore(t)
	b.must(b.Reclaim(t.Context(), 1<<30))
	b.deleteBelow(blobKeys / 5) // too few for a rewrite without Reclaim
	b.must(b.Reclaim(t.Context(), 0))
	b.awaitRemoval()
	if n := b.BlobBytes(); n > b.size*5/6 {
		t.Errorf("%d of %d bytes are left", n, b.size)
	}
	if filesOf(t, b.disk, ".blob-parity")[b.path+"-parity"] > 0 {
		t.Error("the parity is left")
	}
	b.wantIntact()
}

// No value is lost by a power cut at any sync of a checkpoint, a compaction or a rewrite.
func TestPowerCutsAmongBlobFiles(t *testing.T) {
	b := newBlobStore(t)
	var mu sync.Mutex
	var cuts []*powercut.Disk
	rng := rand.New(rand.NewPCG(1, 2))
	b.cfg.FS = errorfs.Wrap(b.disk, errorfs.InjectorFunc(func(op errorfs.Op) error {
		if op.Kind == errorfs.OpFileSync || op.Kind == errorfs.OpFileSyncData || op.Kind == errorfs.OpRemove {
			mu.Lock()
			defer mu.Unlock()
			cuts = append(cuts, b.mem.CrashClone(vfs.CrashCloneCfg{UnsyncedDataPercent: 50 * rng.IntN(2), RNG: rng}))
		}
		return nil
	}))
	b.reopen()
	b.deleteBelow(blobKeys / 2)
	mu.Lock()
	cuts = nil // they may precede the deletion
	mu.Unlock()
	apply(t, b.Store, kv.Write{State: []kv.Op{{Kind: kv.Set, Key: blobKey(blobKeys - 1), Value: blobValue(blobKeys - 1)}}})
	b.must(b.CompactAll(t.Context()))
	b.awaitRemoval()
	b.cfg.FS = b.disk
	b.reopen()
	for _, disk := range short.First(10, cuts) {
		b.cfg.FS = disk
		b.reopen()
		b.wantIntact()
	}
}

// optionsFS counts the blob files that are opened without options, and with some.
type optionsFS struct {
	vfs.FS
	plain, other *atomic.Int32
}

func (fs optionsFS) Open(name string, opts ...vfs.OpenOption) (vfs.File, error) {
	if strings.HasSuffix(name, ".blob") && len(opts) == 0 {
		fs.plain.Add(1)
	} else if strings.HasSuffix(name, ".blob") {
		fs.other.Add(1)
	}
	return fs.FS.Open(name, opts...)
}

// With Pebble's option for random reads, copies and backups of data beyond memory wait for the disk at each block.
func TestBlobFilesKeepTheSystemsReadahead(t *testing.T) {
	b := newBlobStore(t)
	b.must(b.Close())
	fs := optionsFS{b.cfg.FS, new(atomic.Int32), new(atomic.Int32)}
	b.cfg.FS = fs
	b.open()
	b.must(b.Scan(nil, nil, func(_, _ []byte) bool { return true }))
	if fs.plain.Load() == 0 || fs.other.Load() > 0 {
		t.Errorf("blob files were opened %d times without options, and %d times with some", fs.plain.Load(), fs.other.Load())
	}
}
