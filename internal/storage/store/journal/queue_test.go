package journal_test

import (
	"bytes"
	"errors"
	"io"
	"syscall"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"
	"pgregory.net/rapid"

	"github.com/quorddb/quord/internal/storage/store/journal"
	"github.com/quorddb/quord/internal/storage/store/powercut"
)

// memQueue is a kv.Queue for a journal in memory. It also checks what the journal does around it.
type memQueue struct {
	t      rapid.TB
	mem    *powercut.Disk
	j      *journal.Journal
	refuse error // of the next write, which then leaves garbage
	onLoop bool  // the caller must not wait for the disk
	writes int
}

func newMemQueue(t rapid.TB) *memQueue {
	q := &memQueue{t: t, mem: powercut.New()}
	watched := errorfs.Wrap(q.mem, errorfs.InjectorFunc(func(op errorfs.Op) error {
		if q.onLoop {
			t.Errorf("the journal keeps its thread for %s without saying so", op.Path)
		}
		return nil
	}))
	err := journal.Make(q.mem, "journal")
	if err == nil {
		q.j, err = journal.Open(q.config(watched), 0, nil)
	}
	if err != nil {
		t.Fatal(err)
	}
	return q
}

func (*memQueue) config(fs vfs.FS) journal.Config {
	return journal.Config{FS: fs, Dir: "journal", FileBytes: 400 << 10, Spares: 2}
}

func (q *memQueue) Leave() { q.onLoop = false }

func (q *memQueue) WriteDurably(_ uintptr, b []byte, offset int64) error {
	defer func(was bool) { q.onLoop = was }(q.onLoop)
	q.onLoop = false
	name, f := q.j.File()
	now := q.read(q.mem, name)
	if !bytes.Equal(now, q.read(q.mem.CrashClone(vfs.CrashCloneCfg{}), name)) {
		q.t.Fatal("earlier writes are not on disk, and the queue does not sync them")
	}
	if offset+int64(len(b)) > int64(len(now)) {
		q.t.Fatal("a write through the queue makes the file longer")
	}
	if q.refuse != nil {
		if !errors.Is(q.refuse, errors.ErrUnsupported) {
			_, _ = f.WriteAt(b[:len(b)/2], offset)
		}
		return q.refuse
	}
	q.writes++
	_, err := f.WriteAt(b, offset)
	return errors.Join(err, f.SyncData())
}

func (q *memQueue) read(fs vfs.FS, name string) []byte {
	f, err := fs.Open(name)
	if err != nil {
		q.t.Fatal(err)
	}
	defer f.Close()
	b, err := io.ReadAll(f)
	if err != nil {
		q.t.Fatal(err)
	}
	return b
}

func (q *memQueue) add(size int) uint64 {
	return q.j.Append(func(dst []byte) []byte { return append(dst, bytes.Repeat([]byte{byte(q.j.Peek() + 1)}, size)...) })
}

func (q *memQueue) sync(number uint64) error {
	q.onLoop = true
	defer q.Leave()
	return q.j.SyncThrough(q, number)
}

// Syncs through a queue and other writes alternate. A power cut after any of these syncs loses no record.
func TestAQueueLeavesNothingUnsynced(t *testing.T) {
	writes := 0
	rapid.Check(t, func(rt *rapid.T) {
		q := newMemQueue(rt)
		defer q.j.Close()
		sizes := rapid.OneOf(rapid.IntRange(0, 300), rapid.IntRange(4000, 4200), rapid.IntRange(0, 300<<10))
		refusals := rapid.SampledFrom([]error{nil, nil, nil, errors.ErrUnsupported, io.ErrShortWrite, syscall.ENOSPC, syscall.EDQUOT})
		for _, size := range rapid.SliceOfN(sizes, 1, 12).Draw(rt, "sizes") {
			number := q.add(size)
			if rapid.IntRange(0, 3).Draw(rt, "then") == 0 {
				if err := q.j.SpillAll(); err != nil {
					rt.Fatal(err)
				}
				continue
			}
			q.refuse = refusals.Draw(rt, "refusal")
			if err := q.sync(number); err != nil {
				rt.Fatal(err)
			}
			again, err := journal.Open(q.config(q.mem.CrashClone(vfs.CrashCloneCfg{})), 0, func(number uint64, b []byte) error {
				if bytes.Count(b, []byte{byte(number)}) != len(b) {
					rt.Fatalf("record %d has changed", number)
				}
				return nil
			})
			if err != nil {
				rt.Fatalf("a synced record is lost: %v", err)
			}
			if last := again.Last(); again.Close() != nil || last != number {
				rt.Fatalf("a synced record is lost: it ends at %d, not at %d", last, number)
			}
		}
		writes += q.writes
	})
	if writes == 0 {
		t.Error("no write went through the queue")
	}
}

// An error of the disk ends the journal, like that of any sync.
func TestAFailedQueuedWriteIsNotRepeated(t *testing.T) {
	q := newMemQueue(t)
	defer q.j.Close()
	if err := errors.Join(q.sync(q.add(1)), q.sync(q.add(1))); err != nil || q.writes != 1 {
		t.Fatalf("%d writes through the queue, want the second: %v", q.writes, err)
	}
	for _, q.refuse = range []error{syscall.EIO, nil} {
		if err := q.sync(q.add(1)); !errors.Is(err, syscall.EIO) || q.j.Durable() != 2 {
			t.Fatalf("after a failed write, %d records count as durable: %v", q.j.Durable(), err)
		}
	}
}
