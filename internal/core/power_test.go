package core_test

import (
	"bytes"
	"errors"
	"flag"
	"fmt"
	"io"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/quorddb/quord/internal/base/admin"
	"github.com/quorddb/quord/internal/base/short"
	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/core"
	"github.com/quorddb/quord/internal/core/driver"
	"github.com/quorddb/quord/internal/replica/statemachine"
	"github.com/quorddb/quord/internal/sim"
	"github.com/quorddb/quord/internal/storage/store"
	"github.com/quorddb/quord/internal/storage/store/badsector"
	"github.com/quorddb/quord/internal/storage/store/powercut"
)

var (
	powerCuts = flag.Int("power-cuts", 40, "how often TestPowerLoss cuts the power of a node")
	powerSeed = flag.Uint64("power-seed", 1, "the seed of TestPowerLoss")
)

// realDisk is the production store on a file system in memory. A power cut loses the data without an fsync: all of it,
// or a random part, block by block, as on real disks.
type realDisk struct {
	*store.Store
	t   testing.TB
	mem *powercut.Disk
	rng *rand.Rand
}

func openReal(t testing.TB, mem *powercut.Disk, rng *rand.Rand) realDisk {
	t.Helper()
	return openRealOn(t, mem, mem, rng)
}

// openRealOn opens the store of mem through fs.
func openRealOn(t testing.TB, fs vfs.FS, mem *powercut.Disk, rng *rand.Rand) realDisk {
	t.Helper()
	s, err := store.Open(store.Config{
		Dir: "data", FS: fs, MemTableBytes: 128 << 10, CheckpointBytes: 64 << 10, CacheBytes: 1 << 20, ValueCacheBytes: 64 << 10,
		Residence: statemachine.Residence,
	})
	if err != nil {
		t.Fatalf("the store does not open after a power cut: %v", err)
	}
	return realDisk{s, t, mem, rng}
}

// Tear implements sim.Disk. The file system chooses the surviving data.
func (d realDisk) Tear(func(int) (whole, logs int)) sim.Disk {
	var cfg vfs.CrashCloneCfg
	if d.rng.IntN(3) == 0 {
		cfg = vfs.CrashCloneCfg{UnsyncedDataPercent: d.rng.IntN(100), RNG: rand.New(rand.NewPCG(d.rng.Uint64(), 0))}
	}
	left := d.mem.CrashClone(cfg)
	_ = d.Close() // the file system no longer exists
	return openReal(d.t, left, d.rng)
}

// newRealCluster returns a settled cluster of nodes with the production store.
func newRealCluster(t *testing.T, seed uint64, nodes int, meanwhile ...driver.Meanwhile) *world {
	t.Helper()
	rng := rand.New(rand.NewPCG(seed, 3))
	newDisk := func() sim.Disk { return openReal(t, powercut.New(), rng) }
	w := newCluster(t, sim.Config{Seed: seed, NewDisk: newDisk, Meanwhile: meanwhile}, nodes)
	t.Cleanup(func() {
		for _, n := range w.nodes {
			if err := n.Disk().Close(); err != nil {
				t.Error(err)
			}
		}
	})
	return w
}

// separateValues allows blob files on all nodes.
func separateValues(t *testing.T, w *world) {
	t.Helper()
	for _, n := range w.nodes {
		if err := n.Disk().(realDisk).SeparateValues(); err != nil {
			t.Fatal(err)
		}
	}
}

// No acknowledged write is lost by a power cut, of one node or all at once, whatever the store is doing: an fsync, a
// flush, or the start of a new log.
func TestPowerLoss(t *testing.T) {
	for _, m := range []driver.Meanwhile{driver.Messages, driver.Turns} {
		t.Run("three nodes, "+m.String(), func(t *testing.T) { powerLoss(t, 3, short.Choose(*powerCuts/2, 4), m) })
	}
	for _, m := range []driver.Meanwhile{driver.Reads, driver.Evaluation} {
		t.Run("one node, "+m.String(), func(t *testing.T) { powerLoss(t, 1, *powerCuts/2, m) })
	}
}

// maxPowerTablets is the number of tablets up to which powerLoss splits them.
const maxPowerTablets = 48

func powerLoss(t *testing.T, nodes, limit int, meanwhile ...driver.Meanwhile) {
	w := newRealCluster(t, *powerSeed, nodes, meanwhile...)
	load := w.Load()
	ahead := 0 // cuts between the evaluation of entries and their sync
	for cuts, round := 0, 0; cuts < limit; round++ {
		if round >= 2 { // as after a raise of the format
			separateValues(t, w)
		}
		// With long values the store keeps writing tables. With short ones, many changes are only in the logs.
		load.ValueBytes = []int{30_000, 100}[round/4%2]
		if n := w.nodes[w.rng.IntN(nodes)]; w.rng.IntN(max(2, limit/maxPowerTablets)) == 0 {
			n.Do(func(c *core.Core) { // its changes are not left to the log, and the power may fail at any step of it
				if slots := c.Slots(); slots != nil && c.RingInfo().Tablets < maxPowerTablets {
					c.Split(slots.Tablet(uint16(w.rng.IntN(slot.Count))), false, func(admin.Split, error) {})
				}
			})
		}
		w.run(time.Duration(w.rng.IntN(600)) * time.Millisecond)
		if w.rng.IntN(4) == 0 {
			for _, n := range w.nodes {
				n.Kill() // the disk loses power all the same
				cuts++
			}
		} else {
			n := w.nodes[w.rng.IntN(nodes)]
			c := n.Core()
			n.CutAt(1 + w.rng.IntN(8))
			w.until(5*time.Second, "the power cut", func() bool { return !n.Running() })
			if cuts++; core.Ahead(c) {
				ahead++
			}
		}
		w.run(time.Duration(w.rng.IntN(200)) * time.Millisecond)
		for _, n := range w.nodes {
			if !n.Running() {
				n.Start()
			}
		}
	}
	w.settled(time.Minute)
	load.Stop()
	load.Check()
	t.Logf("%d commands had a reply, %d writes are uncertain, %d cuts have hit evaluated entries", load.OK, load.Uncertain, ahead)
	if slices.Contains(meanwhile, driver.Evaluation) && ahead == 0 {
		t.Error("no power cut came between an evaluation and its sync: the test checks too little")
	}
}

// Damaged table blocks are found and repaired from other nodes while clients continue, whether bits have flipped or a
// sector is unreadable.
func TestDamagedTableIsMended(t *testing.T) { damagedFiles(t, ".sst") }

// So are the blocks of blob files.
func TestDamagedBlobFileIsMended(t *testing.T) { damagedFiles(t, ".blob") }

func damagedFiles(t *testing.T, suffix string) {
	t.Run("flipped", func(t *testing.T) {
		damagedTable(t, suffix, func(mem *powercut.Disk, at []spot) vfs.FS {
			for _, p := range at {
				if err := flipBit(mem, p); err != nil {
					t.Fatal(err)
				}
			}
			return mem
		})
	})
	t.Run("unreadable", func(t *testing.T) {
		damagedTable(t, suffix, func(mem *powercut.Disk, at []spot) vfs.FS {
			disk := badsector.Wrap(mem)
			for _, p := range at {
				disk.MarkBad(p.file, p.offset)
			}
			return disk
		})
	})
}

func damagedTable(t *testing.T, suffix string, damage func(mem *powercut.Disk, at []spot) vfs.FS) {
	w := newRealCluster(t, 3, 3)
	value := func(i int) string {
		b := make([]byte, 2000)
		rand.NewChaCha8([32]byte{byte(i), byte(i >> 8)}).Read(b)
		return string(b)
	}
	const keys = 250
	n := w.nodes[1]
	for try := 0; ; try++ {
		if suffix == ".blob" {
			separateValues(t, w)
		}
		for i := range keys {
			w.must(w.nodes[i%3], "SET", fmt.Sprint("key", i), value(i))
		}
		n.Kill()
		d := n.Disk().(realDisk)
		if err := d.Close(); err != nil {
			t.Fatal(err)
		}
		found := d.inTables(suffix, keys, value)
		n.SetDisk(openRealOn(t, damage(d.mem, found), d.mem, d.rng))
		n.Start()
		if len(found) > 0 {
			break
		}
		if try == 10 { // another goroutine creates the checkpoints
			t.Fatal("no value was found in a table")
		}
	}
	w.until(time.Minute, "the detection of the damage", func() bool { return n.Core().Metrics().CorruptFound > 0 })
	w.until(time.Minute, "the repair", func() bool { return n.Core().Metrics().Corrupt == 0 && n.Core().Metrics().Repaired > 0 })
	for i := range keys {
		want := fmt.Sprintf("$2000\r\n%s\r\n", value(i))
		if got := w.must(w.nodes[i%3], "GET", fmt.Sprint("key", i)); got != want {
			t.Fatalf("key %d is %.60q", i, got)
		}
	}
}

// spot is the position of a byte in a file.
type spot struct {
	file   string
	offset int64
}

// inTables returns where a value lies in each file with the suffix and enough of them. The spot has other values around it, because a sector may
// overlap several blocks, and a node does not start without its own records or the index that finds them.
func (d realDisk) inTables(suffix string, keys int, value func(int) string) (found []spot) {
	const neighbours = 6 // on each side: three sectors
	names, err := d.mem.List("data")
	if err != nil {
		d.t.Fatal(err)
	}
	for _, name := range names {
		if !strings.HasSuffix(name, suffix) {
			continue
		}
		b, err := readAll(d.mem, "data/"+name)
		if err != nil {
			d.t.Fatal(err)
		}
		var offsets []int
		for i := range keys {
			// A value in a compressed block is not found. Log entries precede the state.
			v := value(i)
			if at := bytes.LastIndex(b, []byte(v[len(v)/2:])); at >= 0 && (suffix == ".blob" || isState(b[:at])) {
				offsets = append(offsets, at)
			}
		}
		if slices.Sort(offsets); len(offsets) > 2*neighbours {
			found = append(found, spot{"data/" + name, int64(offsets[len(offsets)/2])})
		}
	}
	return found
}

func readAll(fs vfs.FS, name string) ([]byte, error) {
	f, err := fs.Open(name)
	if err != nil {
		return nil, err
	}
	b, err := io.ReadAll(f)
	return b, errors.Join(err, f.Close())
}

func flipBit(fs vfs.FS, at spot) error {
	b, err := readAll(fs, at.file)
	if err != nil {
		return err
	}
	b[at.offset] ^= 1
	f, err := fs.Create(at.file, vfs.WriteCategoryUnspecified)
	if err != nil {
		return err
	}
	_, err = f.Write(b)
	return errors.Join(err, f.Sync(), f.Close())
}

// isState reports whether the bytes after b in a table are the value of a record, and not a log entry.
func isState(b []byte) bool {
	tail := b[max(0, len(b)-1200):]
	return bytes.Contains(tail, []byte("key")) && !bytes.Contains(tail, []byte("SET"))
}
