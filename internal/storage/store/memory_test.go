package store

import (
	"errors"
	"fmt"
	"runtime"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/quorddb/quord/internal/storage/kv"
)

func setOp(key, value string) kv.Op {
	return kv.Op{Kind: kv.Set, Key: []byte(key), Value: []byte(value)}
}

// A large collection is deleted soon after its creation. All clients of the node wait for the Write, so it must not remove the
// elements from memory one by one.
func TestALargeRangeIsHidden(t *testing.T) {
	WithoutResidents(t)
	dir := t.TempDir()
	s, err := Open(Config{Dir: dir})
	if err != nil {
		t.Fatal(err)
	}
	apply := func(ops ...kv.Op) {
		t.Helper()
		p, err := s.Apply(&kv.Write{State: ops}, true)
		if err = errors.Join(err, p.Wait()); err != nil {
			t.Fatal(err)
		}
	}
	const keys = 2 * 16384 // more than a memtable removes one by one
	var ops []kv.Op
	for i := range keys { // not in their order, because a run is never changed
		ops = append(ops, kv.Op{Kind: kv.Set, Key: fmt.Appendf(nil, "a%06d", keys-1-i), Value: []byte("v")})
	}
	apply(ops...)
	size := s.above.Bytes()
	apply(kv.Op{Kind: kv.DeleteRange, Key: []byte("a"), Value: []byte("b")}, kv.Op{Kind: kv.Set, Key: []byte("a000007"), Value: []byte("new")})
	if s.above.Bytes() < size {
		t.Error("the elements were removed one by one")
	}
	for _, when := range []string{"at once", "after a start", "after a checkpoint"} {
		var found []string
		if err := s.Scan([]byte("a"), []byte("b"), func(k, v []byte) bool {
			found = append(found, string(k)+string(v))
			return true
		}); err != nil || len(found) != 1 || found[0] != "a000007new" {
			t.Errorf("%s: %v, %.3q", when, err, found)
		}
		if _, err := s.Get([]byte("a000008")); !errors.Is(err, kv.ErrNotFound) {
			t.Errorf("%s: a deleted key is found: %v", when, err)
		}
		if when == "at once" {
			if err := s.Close(); err != nil {
				t.Fatal(err)
			}
			if s, err = Open(Config{Dir: dir}); err != nil {
				t.Fatal(err)
			}
		} else if err := s.Checkpoint(); err != nil {
			t.Fatal(err)
		}
	}
	if err := s.Close(); err != nil {
		t.Error(err)
	}
}

// Short elements take five times as much memory as space in the journal. A client that writes millions of them must not use
// up the memory of the node before a checkpoint begins.
func TestMemoryTriggersCheckpoints(t *testing.T) {
	WithoutResidents(t)
	s, err := Open(Config{Dir: "data", FS: vfs.NewMem(), CheckpointBytes: 64 << 10})
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close() //nolint:errcheck // nothing has to be durable
	var w kv.Write
	for i := range 3000 {
		w.State = append(w.State, setOp(fmt.Sprintf("%04d", i), ""))
	}
	if _, err := s.Apply(&w, false); err != nil {
		t.Fatal(err)
	}
	if s.backlog.Load() >= s.cfg.CheckpointBytes || !s.checkpointDue(1) {
		t.Fatalf("%d bytes in memory and %d in the journal trigger no checkpoint", s.above.Bytes(), s.backlog.Load())
	}
	s.throttle()
	k := &s.checkpointer
	k.mu.Lock()
	defer k.mu.Unlock()
	for s.checkpointDue(1) {
		k.ended.Wait()
	}
}

// Sessions prefetch and scan while the worker writes and checkpoints run. A scan sorts keys on the reader's goroutine, and must show each
// key of its version.
func TestReadersSortAndPrefetchBesideWrites(t *testing.T) {
	s, write := openForDeletions(t)
	const writes, each = 60, 200
	key := func(n int) []byte { return fmt.Appendf(nil, "k%d", n*7919%(writes*each)) }
	var done atomic.Bool
	var readers sync.WaitGroup
	for range 2 {
		readers.Go(func() {
			for n := 0; !done.Load(); n++ {
				keys := make([][]byte, kv.MaxPrefetch+1)
				for i := range keys {
					keys[i] = key(n + i*each)
				}
				s.Prefetch(keys)
				found := 0
				if err := s.Scan(nil, nil, func(_, _ []byte) bool { found++; return true }); err != nil || found%each != 0 {
					t.Errorf("a scan finds %d keys, although each Write adds %d: %v", found, each, err)
					return
				}
			}
		})
	}
	for w := range writes {
		var ops []kv.Op
		for i := range each {
			ops = append(ops, kv.Op{Kind: kv.Set, Key: key(w*each + i)})
		}
		write(ops...)
		if w%20 == 10 {
			if err := s.Checkpoint(); err != nil {
				t.Error(err)
			}
		}
		runtime.Gosched()
	}
	done.Store(true)
	readers.Wait()
}

// A leader keeps its log for a follower that lags, and a checkpoint copies all of it. So these entries count as memory until they are gone.
func TestLogEntriesCountAsMemory(t *testing.T) {
	s, err := Open(Config{Dir: "data", FS: vfs.NewMem(), CheckpointBytes: 1 << 20, ChangesBytes: 64 << 10})
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close() //nolint:errcheck // nothing has to be durable
	s.checkpointer.running.Lock()
	entry := func(index, term uint64) []kv.Entry {
		return []kv.Entry{{Index: index, Term: term, Data: make([]byte, 20<<10)}}
	}
	for i, step := range []struct {
		op  kv.LogOp
		due bool
	}{
		{kv.LogOp{Append: entry(1, 1)}, false},
		{kv.LogOp{Append: entry(1, 2)}, false},
		{kv.LogOp{Append: entry(2, 2)}, true},
		{kv.LogOp{Truncate: &kv.Position{Index: 1, Term: 2}}, false},
		{kv.LogOp{Reset: &kv.Position{Index: 5, Term: 2}, Append: entry(6, 2)}, false},
	} {
		if _, err := s.Apply(&kv.Write{Log: []kv.LogOp{step.op}}, false); err != nil || s.checkpointDue(1) != step.due {
			t.Errorf("step %d: a checkpoint is due: %t, want %t (%v)", i, s.checkpointDue(1), step.due, err)
		}
	}
	s.checkpointer.running.Unlock()
	if err := s.checkpointNow(); err != nil || s.entryBytes.Load() != 0 {
		t.Errorf("%d bytes count after a checkpoint (%v)", s.entryBytes.Load(), err)
	}
}

// The scrub of a busy store reads the keys in Pebble with their latest values, and leaves out the new keys, which it would have to sort.
func TestScanOldLeavesOutNewKeys(t *testing.T) {
	WithoutResidents(t)
	s, write := openForDeletions(t)
	set := func(key, value string) kv.Op { return kv.Op{Kind: kv.Set, Key: []byte(key), Value: []byte(value)} }
	write(set("aaa", "old"), set("bbb", "old"), set("ccc", "old"), set("ddd", "old"), set("fff", "old"))
	if err := s.checkpointNow(); err != nil {
		t.Fatal(err)
	}
	write(kv.Op{Kind: kv.DeleteRange, Key: []byte("d"), Value: []byte("e")}, kv.Op{Kind: kv.Delete, Key: []byte("ccc")})
	write(set("bbb", "new"), set("eee", "new"))
	wantScan := func(want string) {
		t.Helper()
		got := ""
		err := s.ScanOld(nil, nil, func(key, value []byte) bool {
			got += fmt.Sprintf("%s=%s ", key, value)
			return true
		})
		if err != nil || got != want {
			t.Errorf("the scan gives %q and %v, want %q", got, err, want)
		}
	}
	wantScan("aaa=old bbb=new fff=old ")
	s.activity.since = s.activity.since.Add(-calmAfter)
	wantScan("aaa=old bbb=new eee=new fff=old ")
}
