package store_test

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"
	"github.com/quorddb/quord/internal/base/short"
	"github.com/quorddb/quord/internal/storage/kv"
	"github.com/quorddb/quord/internal/storage/store"
	"github.com/quorddb/quord/internal/storage/store/badsector"
	"github.com/quorddb/quord/internal/storage/store/powercut"
	"github.com/quorddb/quord/internal/storage/store/storetest"
	"go.uber.org/goleak"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// harness is a store on a file system in memory that loses everything not synced, and whose syncs can fail.
type harness struct {
	cfg   store.Config
	mem   *powercut.Disk
	disk  *badsector.Disk // around mem
	fail  *atomic.Bool
	store *store.Store
	short bool // see store.ShortRuns
	loads bool // all changes are loaded ones
	blobs bool // long values are separated
}

func newHarness(t testing.TB, cfg store.Config) *harness {
	cfg.Dir = "data/store"
	h := &harness{cfg: cfg, mem: powercut.New()}
	h.open(t)
	return h
}

func (h *harness) open(t testing.TB) {
	t.Helper()
	fail := new(atomic.Bool)
	h.fail = fail
	if h.disk == nil || h.disk.FS != h.mem {
		h.disk = badsector.Wrap(h.mem)
	}
	h.cfg.FS = errorfs.Wrap(h.disk, errorfs.InjectorFunc(func(op errorfs.Op) error {
		switch op.Kind {
		case errorfs.OpFileSync, errorfs.OpFileSyncData, errorfs.OpFileSyncTo:
			if fail.Load() && strings.HasSuffix(op.Path, ".journal") {
				return errorfs.ErrInjected
			}
		}
		return nil
	}))
	var err error
	if h.store, err = store.Open(h.cfg); err != nil {
		t.Fatal(err)
	}
	if h.short {
		h.store.ShortRuns()
	}
	if h.loads {
		h.store.ShortTables()
	}
	if h.blobs {
		h.separate(t)
	}
}

func (h *harness) separate(t testing.TB) {
	t.Helper()
	h.blobs = true
	if err := h.store.SeparateValues(); err != nil {
		t.Fatal(err)
	}
}

func (h *harness) Store() kv.Store {
	if h.loads {
		return loading{h.store}
	}
	return h.store
}

// loading sets kv.Op.Loaded in all changes.
type loading struct{ kv.Store }

func (s loading) Apply(w *kv.Write, sync bool) (kv.Pending, error) {
	for i := range w.State {
		w.State[i].Loaded = true
	}
	return s.Store.Apply(w, sync)
}

// Exact implements storetest.Harness. With small checkpoints, an unsynced Write may become durable by a checkpoint.
func (h *harness) Exact() bool { return h.cfg.CheckpointBytes == 0 }

func (h *harness) Fail()  { h.fail.Store(true) }
func (h *harness) Close() { _ = h.store.Close() } // a failed store returns an error

func (h *harness) Crash(t testing.TB) {
	t.Helper()
	after := h.mem.CrashClone(vfs.CrashCloneCfg{})
	_ = h.store.Close() // writes to the old file system, which is no longer used
	h.mem = after
	h.open(t)
}

func (h *harness) MarkBad(t testing.TB, key, value string) {
	t.Helper()
	if err := h.store.Close(); err != nil {
		t.Fatal(err)
	}
	s, err := store.Open(store.Config{Dir: h.cfg.Dir, FS: h.disk}) // takes no checkpoint by itself
	if err != nil {
		t.Fatal(err)
	}
	if err := errors.Join(s.Checkpoint(), s.Close()); err != nil {
		t.Fatal(err)
	}
	found := false
	names, err := h.mem.List(h.cfg.Dir)
	if err != nil {
		t.Fatal(err)
	}
	for _, name := range names {
		name = h.mem.PathJoin(h.cfg.Dir, name)
		if !strings.HasSuffix(name, ".sst") && !strings.HasSuffix(name, ".blob") {
			continue
		}
		f, err := h.mem.Open(name)
		if err != nil {
			t.Fatal(err)
		}
		b, err := io.ReadAll(f)
		if err = errors.Join(err, f.Close()); err != nil {
			t.Fatal(err)
		}
		if at := bytes.Index(b, []byte(value[len(value)/2:len(value)/2+20])); at >= 0 {
			h.disk.MarkBad(name, int64(at))
			found = true
		}
	}
	if !found {
		t.Fatalf("the value of %s lies in no table", key)
	}
	h.open(t)
}

func (h *harness) Reopen(t testing.TB) {
	t.Helper()
	if err := h.store.Close(); err != nil {
		t.Fatal(err)
	}
	h.open(t)
}

func TestStore(t *testing.T) {
	t.Parallel()
	// Small sizes, so that checkpoints run all the time and most reads go to Pebble.
	small := store.Config{ValueCacheBytes: 2000, CheckpointBytes: 1 << 10, MemTableBytes: 64 << 10, CacheBytes: 64 << 10}
	resident := small
	resident.Residence = store.MixedResidence
	for _, c := range short.First(3, []struct {
		name  string
		cfg   store.Config
		runs  bool // most pairs are in runs
		loads bool
		blobs bool
	}{
		{name: "default"},
		{name: "small", cfg: small},
		{name: "small with residents", cfg: resident},
		{name: "residents", cfg: store.Config{Residence: store.MixedResidence}},
		{name: "runs", runs: true},
		{name: "small with runs", cfg: small, runs: true},
		{name: "small with loads", cfg: small, loads: true},
		{name: "small with blob files", cfg: small, blobs: true},
	}) {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			storetest.Run(t, func(t testing.TB) storetest.Harness {
				h := newHarness(t, c.cfg)
				if h.short = c.runs; h.short {
					h.store.ShortRuns()
				}
				if h.loads = c.loads; h.loads {
					h.store.ShortTables()
				}
				if c.blobs {
					h.separate(t)
				}
				return h
			})
		})
	}
}

// A scan reads keys while others write. It must show the state at its beginning, also of the keys that it has not reached.
func TestScanShowsOneMoment(t *testing.T) {
	for name, cfg := range map[string]store.Config{
		"default": {}, "small": {CheckpointBytes: 1 << 10, MemTableBytes: 64 << 10},
		"residents": {Residence: store.MixedResidence}, "small with residents": {CheckpointBytes: 1 << 10, MemTableBytes: 64 << 10, Residence: store.MixedResidence},
	} {
		t.Run(name, func(t *testing.T) {
			h := newHarness(t, cfg)
			defer h.Close()
			apply := func(ops ...kv.Op) {
				if _, err := h.store.Apply(&kv.Write{State: ops}, false); err != nil {
					t.Fatal(err)
				}
			}
			key := func(i int) []byte { return fmt.Appendf(nil, "%05d", i) }
			var ops []kv.Op
			for i := 0; i < 50_000; i += 50 {
				ops = append(ops, kv.Op{Kind: kv.Set, Key: key(i), Value: []byte("old")})
			}
			apply(ops...)
			for _, descending := range []bool{false, true} {
				scan := h.store.Scan
				if descending {
					scan = h.store.Descend
				}
				seen := 0
				err := scan([]byte("0"), []byte("5"), func(k, v []byte) bool {
					at := seen * 50
					if descending {
						at = 50_000 - 50 - at
					}
					if string(k) != string(key(at)) || string(v) != "old" {
						t.Fatalf("key %d of the scan is %s with the value %s", seen, k, v)
					}
					if seen++; seen%9 == 0 {
						other := seen * 7919 % 1000 * 50
						apply(kv.Op{Kind: kv.Set, Key: key(other), Value: []byte("new")}, kv.Op{Kind: kv.Set, Key: key(other + 1), Value: []byte("new")},
							kv.Op{Kind: kv.Delete, Key: key((other + 500) % 50_000)}, kv.Op{Kind: kv.DeleteRange, Key: key(other + 2000), Value: key(other + 2300)})
					}
					return true
				})
				if err != nil || seen != 1000 {
					t.Fatalf("the scan ended after %d keys: %v", seen, err)
				}
				apply(append([]kv.Op{{Kind: kv.DeleteRange, Key: []byte("0"), Value: []byte("6")}}, ops...)...)
			}
		})
	}
}

// The store must fail if a write fails in the background, even if no caller waits for it. Otherwise Pebble would notice
// later, and panic.
func TestFailedWriteInTheBackground(t *testing.T) {
	fail := new(atomic.Bool)
	failed := make(chan error, 1)
	fs := errorfs.Wrap(vfs.NewMem(), errorfs.InjectorFunc(func(op errorfs.Op) error {
		if fail.Load() && op.Kind == errorfs.OpFileWriteAt && strings.HasSuffix(op.Path, ".journal") {
			return errorfs.ErrInjected
		}
		return nil
	}))
	s, err := store.Open(store.Config{
		Dir: "data", FS: fs, ValueCacheBytes: -1, OnFailure: func(err error) { failed <- err },
	})
	if err != nil {
		t.Fatal(err)
	}
	w := kv.Write{State: []kv.Op{{Kind: kv.Set, Key: []byte("key"), Value: []byte("value")}}}
	if _, err := s.Apply(&w, false); err != nil {
		t.Fatal(err)
	}
	fail.Store(true)
	// More than stays in memory until the next sync.
	large := kv.Write{State: []kv.Op{{Kind: kv.Set, Key: []byte("large"), Value: make([]byte, 2<<20)}}}
	if _, err := s.Apply(&large, false); err != nil && !errors.Is(err, kv.ErrFailed) {
		t.Fatal(err)
	}
	if err := <-failed; !errors.Is(err, errorfs.ErrInjected) || !strings.Contains(err.Error(), ".journal") {
		t.Errorf("%v does not name the cause and the file", err)
	}
	for range 3 {
		if _, err := s.Apply(&w, false); !errors.Is(err, kv.ErrFailed) {
			t.Fatalf("a Write after the failure: %v", err)
		}
	}
	if v, err := s.Get([]byte("key")); string(v) != "value" {
		t.Errorf("get: %q, %v", v, err)
	}
	if m, err := s.Metrics(); err != nil || !m.Failed {
		t.Errorf("metrics: %+v, %v", m, err)
	}
	if err := s.Close(); !errors.Is(err, kv.ErrFailed) {
		t.Errorf("close: %v", err)
	}
}

// The store reports a failed disk once, with the cause, so that the node stops instead of hanging.
func TestFailureIsReported(t *testing.T) {
	reported := make(chan error, 10)
	h := newHarness(t, store.Config{OnFailure: func(err error) { reported <- err }})
	defer h.Close()
	h.Fail()
	for range 3 {
		p, err := h.store.Apply(&kv.Write{State: []kv.Op{{Kind: kv.Set, Key: []byte("a")}}}, true)
		if err == nil {
			err = p.Wait()
		}
		if !errors.Is(err, kv.ErrFailed) || !errors.Is(err, errorfs.ErrInjected) {
			t.Fatalf("%v does not name the cause", err)
		}
	}
	if n := len(reported); n != 1 {
		t.Fatalf("%d reports", n)
	}
	if err := <-reported; !errors.Is(err, errorfs.ErrInjected) || !errors.Is(h.store.Err(), errorfs.ErrInjected) {
		t.Fatalf("%v does not name the cause", err)
	}
	if m, err := h.store.Metrics(); err != nil || !m.Failed {
		t.Fatalf("metrics do not show the failure: %v", err)
	}
}
