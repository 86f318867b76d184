package store_test

import (
	"fmt"
	"math/rand/v2"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"

	"github.com/quorddb/quord/internal/base/short"
	"github.com/quorddb/quord/internal/storage/kv"
	"github.com/quorddb/quord/internal/storage/store"
)

// smallDisk is a store on a disk in memory, whose writes fail when it is full.
type smallDisk struct {
	blobStore
	vfs.FS
	bare   *vfs.MemFS
	total  int64
	filler atomic.Int64 // bytes of other files
	random *rand.ChaCha8
}

func newSmallDisk(t *testing.T, total, checkpointBytes int64) *smallDisk {
	t.Helper()
	d := &smallDisk{bare: vfs.NewMem(), total: total, random: rand.NewChaCha8([32]byte{})}
	d.FS = errorfs.Wrap(d.bare, errorfs.InjectorFunc(func(op errorfs.Op) error {
		if op.Kind == errorfs.OpFileWrite && d.free() == 0 {
			return syscall.ENOSPC
		}
		return nil
	}))
	d.t, d.cfg = t, store.Config{Dir: "data", FS: sizedFS{d.FS, d}, Vital: "n", CheckpointBytes: checkpointBytes, MemTableBytes: 256 << 10}
	d.open()
	t.Cleanup(func() { d.must(d.Close()) })
	d.must(d.SeparateValues())
	return d
}

type sizedFS struct {
	vfs.FS
	disk *smallDisk
}

func (fs sizedFS) GetDiskUsage(string) (vfs.DiskUsage, error) {
	return vfs.DiskUsage{AvailBytes: uint64(fs.disk.free()), TotalBytes: uint64(fs.disk.total)}, nil
}

func (d *smallDisk) sizeOf(dir string) (n int64) {
	names, _ := d.bare.List(dir) // it may not exist yet
	for _, name := range names {
		if info, err := d.bare.Stat(d.bare.PathJoin(dir, name)); err == nil { // the store may have removed it since
			n += info.Size()
		}
	}
	return n
}

func (d *smallDisk) free() int64 {
	return max(d.total-d.filler.Load()-d.sizeOf("data")-d.sizeOf("data/journal"), 0)
}

func (d *smallDisk) floor() int64 { return int64(store.MinFree(uint64(d.total))) }

func (d *smallDisk) value(size int) []byte {
	v := make([]byte, size)
	d.random.Read(v)
	return v
}

func (d *smallDisk) set(key string, size int) {
	apply(d.t, d.Store, kv.Write{State: []kv.Op{{Kind: kv.Set, Key: []byte(key), Value: d.value(size)}}})
}

// awaitRoom calls Reclaim until a node would take writes again.
func (d *smallDisk) awaitRoom(data int64) {
	d.t.Helper()
	d.await("the return of space", func() bool {
		d.must(d.Reclaim(d.t.Context(), data))
		return d.free() >= d.floor()*5/4
	})
}

// A node refuses writes below the floor, and compactions follow the writes. So the garbage would stay, and the refusals with it.
func TestALowDiskFreesOverwrittenValues(t *testing.T) {
	short.Skip(t, short.Size)
	const keys, size = 800, 32 << 10
	d := newSmallDisk(t, 48<<20, 0)
	for i := range keys {
		d.set(fmt.Sprint("key", i), size)
	}
	low, pick := 0, rand.New(d.random)
	for range 2 * keys {
		if d.free() < d.floor() {
			low++
			d.awaitRoom(keys * size)
		}
		d.set(fmt.Sprint("key", pick.IntN(keys)), size)
	}
	if low == 0 {
		t.Error("the disk was never low: this shows nothing")
	}
}

// The log for an absent node is larger than the free space when it is truncated, and no write follows.
func TestALowDiskFreesATruncatedLog(t *testing.T) {
	const entries = 192
	d := newSmallDisk(t, 128<<20, 0) // the smallest disk whose floor has room for Pebble's own compactions
	for i := range uint64(entries) {
		d.set(fmt.Sprint("key", i), 64<<10)
		apply(t, d.Store, kv.Write{Log: []kv.LogOp{{Group: 1, Append: []kv.Entry{{Index: i + 1, Term: 1, Data: d.value(64 << 10)}}}}})
	}
	d.must(d.Checkpoint())
	d.filler.Store(d.free() - d.floor()*9/10)
	d.must(d.Reclaim(t.Context(), entries*64<<10))
	d.filler.Add(d.free() - d.floor()*9/10) // takes the space that the journal has freed
	apply(t, d.Store, kv.Write{Log: []kv.LogOp{{Group: 1, Truncate: &kv.Position{Index: entries - 1, Term: 1}}}})
	d.awaitRoom(entries * 64 << 10)
}

// A compaction or a checkpoint that fills the disk would end the node, which still serves reads and deletions.
func TestStepsWaitForRoom(t *testing.T) {
	const keys, size = 5000, 600 // these values stay in the tables
	d := newSmallDisk(t, 32<<20, 0)
	for range 2 {
		for i := range keys {
			d.set(fmt.Sprint("key", i*7919%keys), size)
			if i%(keys/2) == keys/2-1 {
				d.must(d.Checkpoint())
			}
		}
		d.must(d.CompactAll(t.Context()))
	}
	d.must(d.Reclaim(t.Context(), keys*size))
	compacted := d.TableBytes()
	d.await("the removal of the old tables", func() bool { return d.sizeOf("data") < compacted+100<<10 }) // it would make room later
	for i := range keys / 8 {
		d.set(fmt.Sprint("key", 8*i), size)
	}
	d.EndBusyTime()
	for free := int64(200 << 10); d.Backlog() > 0; free += 100 << 10 { // too little for the checkpoint, and then for the compaction
		d.filler.Add(d.free() - free)
		d.must(d.CompactAll(t.Context()))
	}
	if d.HasGivenUp() {
		t.Error("a compaction has begun without room")
	}
	before := d.TableBytes()
	d.filler.Store(0)
	if d.must(d.Reclaim(t.Context(), keys*size)); d.TableBytes() > compacted+keys/40*size {
		t.Errorf("with room, the tables shrink only from %d to %d bytes", before, d.TableBytes())
	}
}

// Pebble takes the values below a deleted range for alive until several checkpoints have come. Queues would take three times their size.
func TestDeletedCollectionsLeaveLittleGarbage(t *testing.T) {
	short.Skip(t, short.Size)
	const alive, pages, size = 16, 32, 32 << 10
	d := newSmallDisk(t, 1<<40, 64<<20)
	for list := range 4 * alive {
		for page := range pages {
			d.set(fmt.Sprintf("list%03d/%02d", list, page), size)
		}
		if old := list - alive; old >= 0 {
			apply(t, d.Store, kv.Write{State: []kv.Op{{Kind: kv.DeleteRange, Key: fmt.Appendf(nil, "list%03d/", old), Value: fmt.Appendf(nil, "list%03d0", old)}}})
		}
		if list%(alive+1) != alive {
			continue
		}
		d.must(d.Checkpoint())
		d.must(d.Tidy(t.Context(), alive*pages*size))
	}
	if got, data := d.BlobBytes(), int64(alive*pages*size); got > 2*data+data/8 { // a compaction is worth 16 MiB of garbage
		t.Errorf("%d MiB of data take %d MiB", data>>20, got>>20)
	}
}

// A small table with the first and the last key must not count as large as the whole store, or no slice would fit on a full one.
func TestAWideTableCountsItsOwnSize(t *testing.T) {
	b := newBlobStore(t)
	apply(t, b.Store, kv.Write{State: []kv.Op{{Kind: kv.Set, Key: blobKey(0)}, {Kind: kv.Set, Key: blobKey(blobKeys)}}})
	b.must(b.Checkpoint())
	if sum, tables, err := b.OwnSizes(); err != nil || tables < 2 || sum < b.size || sum > b.size*5/4 {
		t.Errorf("%d tables with %d bytes of values count %d bytes: %v", tables, b.size, sum, err)
	}
}

// A compaction also writes what the caller does not count as live data. It must wait, and go on when that is gone.
func TestStepsCountWhatTheCallerDoesNot(t *testing.T) {
	const keys, size = 3000, 600
	for _, holder := range []string{"a snapshot", "a replica out of service"} {
		t.Run(holder, func(t *testing.T) {
			d := newSmallDisk(t, 64<<20, 0)
			for i := range keys {
				d.set(fmt.Sprintf("key%04d", i), size)
			}
			d.must(d.CompactAll(t.Context()))
			d.reopen() // the old tables are gone afterwards, so no room appears later
			d.must(d.Reclaim(t.Context(), keys*size))
			flush := func() {
				apply(t, d.Store, kv.Write{State: []kv.Op{{Kind: kv.DeleteRange, Key: []byte("key"), Value: []byte("kez")}}})
			}
			release := func() { flush(); d.SetUncounted(false) }
			if holder == "a snapshot" {
				snapshot, err := d.Snapshot()
				d.must(err)
				release = func() { d.must(snapshot.Close()) }
				flush()
			} else {
				d.SetUncounted(true)
				d.set("key0000", size)
				d.set(fmt.Sprint("key", keys-1), size)
			}
			d.filler.Store(d.free() - 400<<10)
			d.must(d.Reclaim(t.Context(), 0))
			if d.HasGivenUp() {
				t.Error("a compaction has begun without room")
			}
			release()
			d.await("the return of space", func() bool {
				d.must(d.Reclaim(t.Context(), 0))
				return d.TableBytes() < keys*size/2
			})
		})
	}
}

// A low disk asks for a checkpoint in order to truncate logs. One that fills the disk would end a node that still serves reads.
func TestCheckpointSoonWaitsForRoom(t *testing.T) {
	d := newSmallDisk(t, 64<<20, 0)
	apply(t, d.Store, kv.Write{
		State:   []kv.Op{{Kind: kv.Set, Key: []byte("key"), Value: d.value(400 << 10)}, {Kind: kv.Set, Key: []byte("head")}},
		Derived: []kv.Derived{{Group: 1, To: 2}},
	})
	d.filler.Store(d.free() - 300<<10)
	defer d.filler.Store(0)
	_, _, err := d.DiskSpace()
	d.must(err)
	d.CheckpointSoon()
	if d.CheckpointAsked() || d.Backlog() == 0 || d.Err() != nil {
		t.Errorf("the checkpoint has begun: %v", d.Err())
	}
}

// Pebble begins its own compactions whatever the room. One that filled the disk would end the node.
func TestPebblesCompactionsGiveUp(t *testing.T) {
	const keys, size = 2000, 600
	d := newSmallDisk(t, 32<<20, 0)
	for i := range keys {
		d.set(fmt.Sprint("key", i), size)
	}
	d.must(d.CompactAll(t.Context()))
	d.reopen() // the old tables are gone afterwards, so no room appears later
	d.filler.Store(d.free() - 900<<10)
	d.await("a compaction that gives up", func() bool {
		if d.free() < 300<<10 { // further checkpoints might fill the disk themselves
			return d.HasGivenUp()
		}
		for i := range 10 {
			d.set(fmt.Sprint("key", i*111), 1)
		}
		d.must(d.Checkpoint())
		return d.HasGivenUp()
	})
	apply(t, d.Store, kv.Write{State: []kv.Op{{Kind: kv.DeleteRange, Key: []byte("key"), Value: []byte("kez")}}})
	d.await("the return of space", func() bool {
		d.must(d.Reclaim(t.Context(), 0))
		return d.TableBytes() < keys*size/2
	})
}
