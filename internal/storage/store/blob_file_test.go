package store_test

import (
	"errors"
	"os"
	"os/exec"
	"runtime/debug"
	"strings"
	"syscall"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"
	"github.com/quorddb/quord/internal/base/short"
	"github.com/quorddb/quord/internal/storage/kv"
	"github.com/quorddb/quord/internal/storage/store/badsector"
)

// flip flips a bit of the first blob file.
func (b *blobStore) flip(at int64) {
	b.t.Helper()
	f, err := b.mem.OpenReadWrite(b.path, vfs.WriteCategoryUnspecified)
	b.must(err)
	var one [1]byte
	_, err = f.ReadAt(one[:], at)
	b.must(err)
	one[0] ^= 1
	_, err = f.WriteAt(one[:], at)
	b.must(errors.Join(err, f.Close()))
}

// Without the parity, damage anywhere in a blob file is an error, never an absent or empty value or a panic. With it, a restart mends a
// flipped bit.
func TestDamagedBlobFile(t *testing.T) {
	b := newBlobStore(t)
	places := []int64{b.size - 1, b.size - 50} // the footer and the index
	for at := int64(0); at < b.size; at += badsector.Bytes {
		places = append(places, at)
	}
	for _, at := range short.First(3, places) {
		b.disk.MarkBad(b.path, at)
		if n := b.damagedKeys(); n == 0 || n > 6 && at < b.size-2*badsector.Bytes {
			t.Errorf("an unreadable sector at %d damages %d keys", at, n)
		}
		b.disk.Heal()
		b.reopen()
		b.flip(at)
		b.must(b.mem.Rename(b.path+"-parity", "parity"))
		n := b.damagedKeys()
		b.must(b.mem.Rename("parity", b.path+"-parity"))
		if m, err := b.Metrics(); n == 0 || m.Corruptions == 0 || m.Failed || err != nil {
			t.Errorf("a bit at %d damages %d keys: %+v, %v", at, n, m, err)
		}
		traces := 0
		if err := b.Traces(blobKey(0), blobKey(blobKeys), func([]byte) { traces++ }); err != nil || traces < blobKeys {
			t.Errorf("%d keys have left traces: %v", traces, err)
		}
		b.reopen()
		b.wantIntact()
		b.reopen() // empties the caches
	}
}

// A rewrite that is the first to meet a flipped bit loses no value.
func TestARewriteMendsItsInput(t *testing.T) {
	b := newBlobStore(t)
	for path := range filesOf(t, b.disk, ".parity") { // as the refused start of an earlier release may do
		b.must(b.mem.RemoveAll(path))
	}
	b.flip(b.size * 3 / 4)
	b.deleteBelow(blobKeys / 2)
	b.must(b.CompactAll(t.Context()))
	b.awaitRemoval()
	b.wantIntact()
}

// Damage that cannot be mended stops neither the store nor the return of space: the file goes once the lost keys are written again.
func TestARewriteOfAnUnreadableFile(t *testing.T) {
	b := newBlobStore(t)
	b.disk.MarkBad(b.path, b.size*3/4)
	b.deleteBelow(blobKeys / 2)
	b.must(b.CompactAll(t.Context()))
	b.await("the refusal of the rewrite", func() bool { return !b.Separates() })
	if n := b.disk.FailedReads(); n > 10 {
		t.Errorf("the sector was read %d times", n)
	}
	b.must(b.Reclaim(t.Context(), b.size))
	before := b.disk.FailedReads()
	if b.must(b.Reclaim(t.Context(), b.size)); b.disk.FailedReads() != before {
		t.Error("Reclaim does not wait for the repair")
	}
	b.deleteBelow(blobKeys/2 + 1)
	if err := b.CompactAll(t.Context()); !errors.Is(err, kv.ErrCorrupt) {
		t.Errorf("a compaction that copies the lost values: %v", err)
	}
	var repair kv.Write
	for i := range blobKeys {
		if _, err := b.Get(blobKey(i)); errors.Is(err, kv.ErrCorrupt) {
			repair.State = append(repair.State, kv.Op{Kind: kv.Set, Key: blobKey(i), Value: blobValue(i)})
		}
	}
	apply(t, b.Store, repair)
	b.must(b.CompactAll(t.Context()))
	b.awaitRemoval()
	if b.wantIntact(); !b.Separates() {
		t.Error("values are not separated again")
	}
}

// The damage is in values that a repair has replaced. No write comes near the others, and the file must go all the same.
func TestColdTablesDoNotKeepAnUnreadableFile(t *testing.T) {
	b := newBlobStore(t)
	b.disk.MarkBad(b.path, b.size/4)
	b.deleteBelow(blobKeys / 2)
	b.must(b.CompactAll(t.Context()))
	b.await("the refusal of the rewrite", func() bool { return !b.Separates() })
	b.must(b.Reclaim(t.Context(), b.size))
	b.awaitRemoval()
	if b.wantIntact(); !b.Separates() {
		t.Error("values are not separated again")
	}
	b.reopen()
	b.wantIntact()
}

// A sector fails in the middle of a rewrite. In a table, that only blocks the rewrites; in the verified input, the store fails with the
// cause. No value is lost. Pebble leaves goroutines behind, so each case has a process of its own.
func TestASectorFailsDuringARewrite(t *testing.T) {
	const variable, readsTables, readsInput = "QUORD_TEST_REWRITE_STEP", "generateHeap", "CopyBlock"
	step := os.Getenv(variable)
	if step == "" {
		for _, step := range []string{readsTables, readsInput} {
			cmd := exec.CommandContext(t.Context(), os.Args[0], "-test.run=^"+t.Name()+"$")
			cmd.Env = append(os.Environ(), variable+"="+step)
			if out, err := cmd.CombinedOutput(); err != nil {
				t.Errorf("%s: %v\n%s", step, err, out)
			}
		}
		return
	}
	b := newBlobStore(t)
	b.cfg.FS = errorfs.Wrap(b.disk, errorfs.InjectorFunc(func(op errorfs.Op) error {
		if op.Kind == errorfs.OpFileReadAt && strings.Contains(string(debug.Stack()), step) {
			return syscall.EIO
		}
		return nil
	}))
	b.reopen()
	b.deleteBelow(blobKeys / 2)
	if err := b.CompactAll(t.Context()); step == readsTables {
		b.must(err)
		b.await("the end of the rewrites", func() bool { return !b.Separates() })
		b.must(b.Close())
	} else {
		b.await("the failure", func() bool { return errors.Is(b.Err(), kv.ErrCorrupt) })
	}
	b.cfg.FS = b.mem.CrashClone(vfs.CrashCloneCfg{})
	b.open()
	if b.wantIntact(); !t.Failed() {
		os.Exit(0)
	}
}
