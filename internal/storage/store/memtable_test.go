package store

import (
	"bytes"
	"errors"
	"fmt"
	"runtime"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/quorddb/quord/internal/storage/kv"
)

// While a DeleteRange is being applied, a read at the version before it never shows a key as deleted: the next read at
// that version could still show another key of the range.
func TestRangeIsNotSeenEarly(t *testing.T) {
	for end := time.Now().Add(200 * time.Millisecond); time.Now().Before(end); {
		l := new(memtable)
		done := make(chan struct{})
		go func() {
			defer close(done)
			l.apply([]kv.Op{{Kind: kv.DeleteRange, Key: []byte("a"), Value: []byte("b")}}, 2, 0)
		}()
		for {
			_, ok, err := l.getAt(1, []byte("ab"))
			if ok {
				t.Fatal("a read as of write 1 shows the deletion of write 2")
			}
			if err != nil {
				break
			}
		}
		<-done
	}
}

// A Write may set very many keys and delete ranges after them, as when a node puts a snapshot into its place. The time must not
// grow with the square of their number: all tablets of the node wait meanwhile.
func TestManyKeysBeforeARange(t *testing.T) {
	const keys = 300_000
	var ops []kv.Op
	for i := range keys {
		ops = append(ops, kv.Op{Kind: kv.Set, Key: fmt.Appendf(nil, "%c%d", 'a'+i%3, i), Value: []byte("v")})
	}
	ops = append(ops, kv.Op{Kind: kv.DeleteRange, Key: []byte("b"), Value: []byte("c")})
	l := new(memtable)
	l.apply(ops, 1, 0)
	for i := range ops[:keys] {
		value, ok := l.get(ops[i].Key, now)
		if !ok || (value == nil) != (i%3 == 1) {
			t.Fatalf("key %s has the value %q, known: %v", ops[i].Key, value, ok)
		}
	}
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
	const keys = 2 * maxRemoved
	var ops []kv.Op
	for i := range keys { // not in their order, because a run is never changed
		ops = append(ops, kv.Op{Kind: kv.Set, Key: fmt.Appendf(nil, "a%06d", keys-1-i), Value: []byte("v")})
	}
	apply(ops...)
	before := (*s.memtables.Load())[0]
	size := before.bytes.Load()
	apply(kv.Op{Kind: kv.DeleteRange, Key: []byte("a"), Value: []byte("b")}, kv.Op{Kind: kv.Set, Key: []byte("a000007"), Value: []byte("new")})
	if before.bytes.Load() != size {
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
		t.Fatalf("%d bytes in memory and %d in the journal trigger no checkpoint", s.memtables.Load().bytes(), s.backlog.Load())
	}
	s.throttle()
	k := &s.checkpointer
	k.mu.Lock()
	defer k.mu.Unlock()
	for s.checkpointDue(1) {
		k.ended.Wait()
	}
}

// A new key waits outside its bucket. Scans and deleted ranges must find it all the same, and must not have to sort many at once.
func TestKeysThatWaitForTheirBucketAreFound(t *testing.T) {
	WithoutResidents(t)
	const keys = 2*maxUnsorted + 100
	s, write := openForDeletions(t)
	fill := func(prefix string) {
		var ops []kv.Op
		for i := range keys {
			ops = append(ops, setOp(fmt.Sprint(prefix, keys-i), "v"))
		}
		write(ops...)
		if n := (*s.memtables.Load())[0].shard(bucketOf(prefix)).waiting(bucketOf(prefix)); n != 100 {
			t.Fatalf("%d keys wait for their bucket, want 100", n)
		}
	}
	fill("aaa")
	found := 0
	if err := s.Scan(nil, nil, func(_, _ []byte) bool { found++; return true }); err != nil || found != keys {
		t.Errorf("a scan finds %d of %d keys: %v", found, keys, err)
	}
	fill("bbb")
	write(kv.Op{Kind: kv.DeleteRange, Key: []byte("b"), Value: []byte("c")})
	for i := range keys {
		if _, err := s.Get(fmt.Append(nil, "bbb", keys-i)); !errors.Is(err, kv.ErrNotFound) {
			t.Fatalf("a key has survived the deletion of its range: %v", err)
		}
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

// Reads, snapshots, checkpoints and the journal get the value of a recipe, never the recipe. Its room counts as memory,
// and only the first read pays for it.
func TestARecipeStaysInTheMemtable(t *testing.T) {
	key, made := []byte("key"), 0
	recipe := func(text string) []kv.Op {
		makeValue := func(_, recipe []byte) []byte { made++; return bytes.ToUpper(recipe) }
		return []kv.Op{{Kind: kv.Set, Key: key, Value: append(make([]byte, 0, 1000), text...), Make: makeValue}}
	}
	l := new(memtable)
	l.apply(recipe("old"), 1, 0)
	l.apply(recipe("new"), 2, 1)
	if made > 0 || l.bytes.Load() < 2000 {
		t.Errorf("two recipes count %d bytes, and were made %d times", l.bytes.Load(), made)
	}
	for number, want := range map[uint64]string{1: "OLD", now: "NEW"} {
		if _, value, _ := (&overlay{tables: memtables{l}, number: number}).between(ascending, nil, nil).next(); string(value) != want {
			t.Errorf("a scan shows %q, want %q", value, want)
		}
		made = 0
		for range 2 {
			if value, _ := l.get(key, number); string(value) != want || made != 1 {
				t.Errorf("a read shows %q after %d calls, want %q", value, made, want)
			}
		}
	}
	if want := int64(len("keyOLDNEW") + 2*itemCost); l.bytes.Load() != want {
		t.Errorf("the values count %d bytes, want %d", l.bytes.Load(), want)
	}
	if record := appendWrite(nil, &kv.Write{State: recipe("new")}); !bytes.HasSuffix(record, []byte("NEW")) {
		t.Errorf("the journal gets %q", record)
	}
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
