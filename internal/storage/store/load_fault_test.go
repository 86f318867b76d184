package store

import (
	"errors"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"
	"github.com/quorddb/quord/internal/storage/kv"
	"github.com/quorddb/quord/internal/storage/store/powercut"
)

// tableFault fails one operation on a table that Pebble does not have yet. With ENOSPC, the whole disk then stays full until the ballast
// is removed.
type tableFault struct {
	err   error
	kinds []errorfs.OpKind

	mu   sync.Mutex
	left int  // guarded by mu; the operations up to the one that fails, or 0
	full bool // guarded by mu
}

func (f *tableFault) inject(op errorfs.Op) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	if op.Kind == errorfs.OpRemove && strings.HasSuffix(op.Path, "BALLAST") {
		f.full = false
	}
	switch {
	case !slices.Contains(f.kinds, op.Kind):
	case f.full:
		return f.err
	case f.left > 0 && strings.HasSuffix(op.Path, ".dbtmp"):
		if f.left--; f.left == 0 {
			f.full = errors.Is(f.err, syscall.ENOSPC)
			return f.err
		}
	}
	return nil
}

// failAt mends the disk, and lets operation n from now fail; 0 means none. It reports whether the previous fault has happened.
func (f *tableFault) failAt(n int) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	happened := f.left == 0
	f.left, f.full = n, false
	return happened
}

// atEachStep takes the checkpoint of a load once for each operation that can fail, and gives its result to check. The load must be whole
// in the running store, after a power cut, and after a restart.
func (f *tableFault) atEachStep(t *testing.T, ballast bool, check func(s copied, step int, err error)) {
	for step := 1; ; step++ {
		mem := powercut.New()
		s := openCopied(t, errorfs.Wrap(mem, errorfs.InjectorFunc(f.inject)))
		s.bulks.tableBytes *= 16 // one table for each kind of keys
		if ballast {
			s.must(s.KeepBallast(1 << 20))
		}
		s.write(1)
		s.must(s.Checkpoint())
		s.store(2, true)
		f.failAt(step)
		err := s.Checkpoint()
		if !f.failAt(0) {
			if step < 9 {
				t.Fatalf("only %d steps can fail: the test proves nothing", step-1)
			}
			return
		}
		check(s, step, err)
		s.wantPairs(2)
		s.wantNoLooseTables()
		cut := mem.CrashClone(vfs.CrashCloneCfg{})
		_ = s.Close() // it may have failed
		for _, fs := range []vfs.FS{cut, mem} {
			after := openCopied(t, fs)
			if g := after.generation(); g != 2 {
				t.Fatalf("generation %d after a fault in step %d", g, step)
			}
			after.wantNoLooseTables()
			after.must(after.Close())
		}
	}
}

func fullAtATable() *tableFault {
	return &tableFault{err: syscall.ENOSPC, kinds: []errorfs.OpKind{errorfs.OpCreate, errorfs.OpFileWrite, errorfs.OpLink, errorfs.OpRename}}
}

// A node with a ballast completes the checkpoint, and goes on.
func TestALoadUsesTheBallast(t *testing.T) {
	t.Parallel()
	fullAtATable().atEachStep(t, true, func(s copied, step int, err error) {
		if err = errors.Join(err, s.Err()); err != nil || s.Store.files.Counts().DiskFull != 1 {
			t.Fatalf("step %d: %d ballasts are used: %v", step, s.Store.files.Counts().DiskFull, err)
		}
	})
}

// A node without a ballast stops, and names the cause.
func TestALoadOnAFullDisk(t *testing.T) {
	t.Parallel()
	fullAtATable().atEachStep(t, false, func(s copied, step int, err error) {
		if !errors.Is(err, kv.ErrNoSpace) || !errors.Is(s.Err(), kv.ErrFailed) {
			t.Fatalf("step %d: the checkpoint: %v; the store: %v", step, err, s.Err())
		}
	})
}

// Pebble gets no table of a load if one may be incomplete, even though the disk works again.
func TestALoadAfterAFailedWrite(t *testing.T) {
	t.Parallel()
	fault := tableFault{err: syscall.EIO, kinds: []errorfs.OpKind{errorfs.OpCreate, errorfs.OpFileWrite, errorfs.OpFileSync, errorfs.OpFileSyncData}}
	fault.atEachStep(t, false, func(s copied, step int, err error) {
		_, refusal := s.Apply(headOf(3), false)
		if !errors.Is(err, syscall.EIO) || !errors.Is(refusal, kv.ErrFailed) || s.db.Metrics().Ingest.Count != 0 {
			t.Fatalf("step %d: %d ingestions; the checkpoint: %v; the next Write: %v", step, s.db.Metrics().Ingest.Count, err, refusal)
		}
	})
}
