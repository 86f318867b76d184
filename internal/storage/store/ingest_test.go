package store

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"
	"github.com/quorddb/quord/internal/storage/kv"
	"github.com/quorddb/quord/internal/storage/store/fileguard"
	"github.com/quorddb/quord/internal/storage/store/powercut"
)

// copied is a store with a replica: the keys that begin with "key", the key "head", and the log of group 1. Its values begin with a
// generation.
type copied struct {
	*Store
	t  *testing.T
	fs vfs.FS
}

const copiedKeys = 200

func openCopied(t *testing.T, fs vfs.FS) copied {
	t.Helper()
	s, err := Open(Config{Dir: "data", FS: fs, Vital: "head", MemTableBytes: minMemTableBytes, CheckpointBytes: 1 << 20})
	if err != nil {
		t.Fatalf("the store does not open: %v", err)
	}
	s.bulks.tableBytes = 8 << 10
	t.Cleanup(func() { _ = s.Close() }) // it may have failed
	return copied{s, t, fs}
}

func (s copied) must(err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatal(err)
	}
}

// pairsOf returns the pairs of a generation. Half of its keys are in the next one too.
func pairsOf(generation byte) (ops []kv.Op) {
	noise := rand.NewChaCha8([32]byte{generation})
	for i := range copiedKeys {
		value := make([]byte, 100)
		_, _ = noise.Read(value) // never fails
		value[0] = generation
		ops = append(ops, kv.Op{Kind: kv.Set, Key: fmt.Appendf(nil, "key%06d", i+int(generation)*copiedKeys/2), Value: value})
	}
	return ops
}

func headOf(generation byte) *kv.Write {
	return &kv.Write{
		Log:   []kv.LogOp{{Group: 1, Reset: &kv.Position{Index: 10 * uint64(generation), Term: 1}}},
		State: []kv.Op{{Kind: kv.Set, Key: []byte("head"), Value: []byte{generation}}},
	}
}

// write stores a generation and an entry with a Write.
func (s copied) write(generation byte) { s.store(generation, false) }

// store is like write. loaded is kv.Op.Loaded.
func (s copied) store(generation byte, loaded bool) {
	w := headOf(generation)
	w.Log[0].Append = []kv.Entry{{Index: w.Log[0].Reset.Index + 1, Term: 1}}
	w.State = slices.Concat([]kv.Op{{Kind: kv.DeleteRange, Key: []byte("key"), Value: []byte("kez")}}, pairsOf(generation), w.State)
	for i := range w.State {
		w.State[i].Loaded = loaded && w.State[i].Key[0] == 'k'
	}
	p, err := s.Apply(w, true)
	s.must(err)
	s.must(p.Wait())
}

func fillBulk(s kv.Store, generation byte, reserve uint64) (kv.Bulk, error) {
	b := s.NewBulk([][2][]byte{{[]byte("key"), []byte("kez")}}, reserve)
	for _, op := range pairsOf(generation) {
		if err := b.Add(op.Key, op.Value); err != nil {
			return b, err
		}
	}
	return b, nil
}

func (s copied) ingest(generation byte) error {
	b, err := fillBulk(s, generation, 0)
	defer b.Discard()
	if err == nil {
		err = b.Finish()
	}
	if err != nil {
		return err
	}
	return s.Ingest(headOf(generation), []kv.Bulk{b})
}

// generation checks that the replica is whole, and returns its generation.
func (s copied) generation() byte {
	s.t.Helper()
	head, err := s.Get([]byte("head"))
	s.must(err)
	left := pairsOf(head[0])
	s.must(s.Scan([]byte("key"), []byte("kez"), func(key, value []byte) bool {
		if len(left) == 0 || !bytes.Equal(key, left[0].Key) || !bytes.Equal(value, left[0].Value) {
			s.t.Fatalf("a mixed replica: the head is of generation %d, and %s of %d", head[0], key, value[0])
		}
		left = left[1:]
		return true
	}))
	var log kv.Group
	s.must(s.Groups(func(g kv.Group) error { log = g; return nil }))
	if len(left) > 0 || log.Start.Index != 10*uint64(head[0]) {
		s.t.Fatalf("a mixed replica: generation %d lacks %d keys, and has the log %+v", head[0], len(left), log)
	}
	return head[0]
}

// files returns the paths of the files whose names contain a text.
func (s copied) files(text string) (paths []string) {
	names, err := s.fs.List("data")
	s.must(err)
	for _, name := range slices.Sorted(slices.Values(names)) {
		if strings.Contains(name, text) {
			paths = append(paths, "data/"+name)
		}
	}
	return paths
}

func (s copied) wantNoLooseTables() {
	s.t.Helper()
	if left := s.files("temporary"); len(left) > 0 {
		s.t.Fatalf("these files keep their space: %v", left)
	}
}

// flip damages the first byte of some content of a file, if it has that.
func (s copied) flip(path string, content []byte) {
	f, err := s.fs.OpenReadWrite(path, vfs.WriteCategoryUnspecified)
	s.must(err)
	b, err := io.ReadAll(f)
	s.must(err)
	if at := bytes.Index(b, content); at >= 0 {
		_, err = f.WriteAt([]byte{b[at] ^ 1}, int64(at))
	}
	s.must(errors.Join(err, f.Close()))
}

// openForCuts opens a store. cutDuring returns its disk after a power failure before each write, sync, link or removal of fn.
func openForCuts(t *testing.T) (_ copied, _ *powercut.Disk, cutDuring func(fn func()) []*powercut.Disk) {
	random, mem := rand.New(rand.NewPCG(3, 3)), powercut.New()
	var mu sync.Mutex
	var cuts []*powercut.Disk
	cutting := false
	cut := func(on bool) { mu.Lock(); cutting = on; mu.Unlock() }
	s := openCopied(t, errorfs.Wrap(mem, errorfs.InjectorFunc(func(op errorfs.Op) error {
		mu.Lock()
		defer mu.Unlock()
		if cutting && op.Kind.ReadOrWrite() == errorfs.OpIsWrite {
			for _, percent := range []int{0, 50, 100} {
				cuts = append(cuts, mem.CrashClone(vfs.CrashCloneCfg{UnsyncedDataPercent: percent, RNG: random}))
			}
		}
		return nil
	})))
	return s, mem, func(fn func()) []*powercut.Disk {
		cut(true)
		fn()
		cut(false)
		return cuts
	}
}

// The power fails before any one write, sync, link or removal of a copy. The next start has the old replica or the whole new one, and
// no files of the copy besides.
func TestPowerCutDuringAnIngestion(t *testing.T) {
	t.Parallel()
	s, mem, cutDuring := openForCuts(t)
	s.write(1)
	s.must(s.Checkpoint())
	s.write(2) // only in the journal
	cuts := cutDuring(func() { s.must(s.ingest(3)) })
	if g := openCopied(t, mem.CrashClone(vfs.CrashCloneCfg{})).generation(); g != 3 {
		t.Fatalf("generation %d after the ingestion", g)
	}
	var found [4]int
	for _, fs := range cuts {
		after := openCopied(t, fs)
		found[after.generation()]++
		after.wantNoLooseTables()
		after.must(after.Close())
	}
	if found[1] > 0 || found[2] == 0 || found[3] == 0 {
		t.Errorf("the cuts have left these numbers of each generation: %v", found)
	}
}

// A table that the disk damages before its ingestion does not replace the replica, and the store goes on.
func TestADamagedBulkIsNotIngested(t *testing.T) {
	s := openCopied(t, vfs.NewMem())
	s.write(1)
	b, err := fillBulk(s, 2, 0)
	s.must(err)
	s.flip(s.files(".dbtmp")[0], nil)
	if err := b.Finish(); !errors.Is(err, kv.ErrCorrupt) {
		t.Fatalf("a damaged table is accepted: %v", err)
	}
	if err := s.Ingest(headOf(2), []kv.Bulk{b}); !errors.Is(err, kv.ErrInvalid) || s.generation() != 1 {
		t.Fatalf("it is ingested: %v", err)
	}
	s.wantNoLooseTables()
	s.must(s.ingest(2))
	s.wantNoLooseTables()
}

// openDamaged returns a store whose first generation lies in a damaged table without a parity.
func openDamaged(t *testing.T) copied {
	s := openCopied(t, vfs.NewMem())
	s.write(1)
	_, err := s.Apply(&kv.Write{State: []kv.Op{setOp("i", strings.Repeat("v", 8<<10)), setOp("j", strings.Repeat("v", 8<<10)), setOp("z", "")}}, false)
	s.must(errors.Join(err, s.Checkpoint(), s.Close()))
	for _, path := range s.files(".parity") {
		s.must(s.fs.Remove(path))
	}
	for _, path := range s.files(fileguard.TableSuffix) {
		s.flip(path, pairsOf(1)[0].Value[10:90])
	}
	return openCopied(t, s.fs)
}

// Pebble cannot ingest tables into the middle of a damaged one. Nothing changes then, and a Write can replace the replica.
func TestAnIngestionOverDamage(t *testing.T) {
	s := openDamaged(t)
	if err := s.ingest(2); !errors.Is(err, kv.ErrCorrupt) || s.Err() != nil {
		t.Fatalf("the ingestion: %v; the store: %v", err, s.Err())
	}
	if head, err := s.Get([]byte("head")); err != nil || head[0] != 1 {
		t.Fatalf("the head: %v, %v", head, err)
	}
	s.wantNoLooseTables()
	s.write(2)
	s.must(s.Checkpoint())
	for _, op := range pairsOf(2) {
		if value, err := s.Get(op.Key); err != nil || !bytes.Equal(value, op.Value) {
			t.Fatalf("%s: %v", op.Key, err)
		}
	}
}

// After a repair in bulk, no scan meets the damaged table again. Otherwise the replica would be repaired over and over.
func TestAnIngestionCoversADamagedTable(t *testing.T) {
	s := openCopied(t, vfs.NewMem())
	var pairs []kv.Op
	random := rand.NewChaCha8([32]byte{})
	for i := range byte(20) {
		pairs = append(pairs, kv.Op{Kind: kv.Set, Key: []byte{'x', i}, Value: make([]byte, 5000)})
		_, _ = random.Read(pairs[i].Value)
	}
	ingest := func(tableBytes int, lower, upper string) {
		s.bulks.tableBytes = tableBytes
		b := s.NewBulk([][2][]byte{{[]byte(lower), []byte(upper)}}, 0)
		for _, op := range pairs {
			s.must(b.Add(op.Key, op.Value))
		}
		s.must(errors.Join(b.Finish(), s.Ingest(&kv.Write{}, []kv.Bulk{b})))
	}
	ingest(1<<20, "x", "y")
	for _, path := range s.files(fileguard.TableSuffix) {
		if info, err := s.fs.Stat(path); err == nil && info.Size() > 100_000 {
			s.flip(path, pairs[10].Value[10:90])
			s.must(s.fs.Remove(strings.TrimSuffix(path, fileguard.TableSuffix) + ".parity")) // or the scan would mend it
		}
	}
	found := 0
	scan := func() error {
		found = 0
		return s.Scan([]byte("x"), []byte("y"), func(_, _ []byte) bool { found++; return true })
	}
	if err := scan(); !errors.Is(err, kv.ErrCorrupt) {
		t.Fatalf("the damage is not found: %v", err)
	}
	ingest(50_000, "w", "z") // by its size, the first table would end at the damaged pair
	if err := scan(); err != nil || found != len(pairs) {
		t.Errorf("after the repair, a scan finds %d pairs: %v", found, err)
	}
}

// Ingested tables are mended like others.
func TestIngestedTablesHaveParities(t *testing.T) {
	s := openCopied(t, vfs.NewMem())
	s.must(errors.Join(s.ingest(1), s.Close()))
	for _, path := range s.files(fileguard.TableSuffix) {
		s.flip(path, nil)
		s.Store.files.NoteDamage(path, kv.ErrCorrupt)
	}
	if s = openCopied(t, s.fs); s.generation() != 1 {
		t.Fatal("another generation")
	}
}

// The filter of keys hides no ingested key, whenever it is renewed.
func TestTheFilterHasIngestedKeys(t *testing.T) {
	for _, c := range []struct{ begin, end int }{{-1, -1}, {0, 0}, {0, 1}, {0, 2}, {1, 1}, {1, 2}, {2, 2}} {
		s := openCopied(t, vfs.NewMem())
		var end func()
		step := func(n int) {
			if n == c.begin {
				f, it := s.beginFilter()
				end = func() { s.endFilter(f.fill(context.Background(), it)) }
			}
			if n == c.end {
				end()
			}
		}
		step(0)
		b, err := fillBulk(s, 1, 0)
		s.must(errors.Join(err, b.Finish()))
		step(1)
		s.must(s.Ingest(headOf(1), []kv.Bulk{b}))
		step(2)
		for _, op := range append(pairsOf(1), headOf(1).State...) {
			if _, err := s.Get(op.Key); err != nil {
				t.Fatalf("renewed %v: the filter hides %s: %v", c, op.Key, err)
			}
		}
		if c.end <= 0 && s.keys.filter.Load() == nil {
			t.Errorf("renewed %v: the filter is lost", c)
		}
	}
}

// roomyFS has 1 MiB of free space.
type roomyFS struct{ vfs.FS }

func (roomyFS) GetDiskUsage(string) (vfs.DiskUsage, error) {
	return vfs.DiskUsage{AvailBytes: 1 << 20, TotalBytes: 1 << 30}, nil
}

// A copy does not fill the disk, which would end the node. It frees its space when it is given up, or when the store closes.
func TestABulkLeavesRoom(t *testing.T) {
	s := openCopied(t, roomyFS{vfs.NewMem()})
	if _, err := fillBulk(s, 1, 1<<20); !errors.Is(err, kv.ErrNoRoom) || s.Err() != nil {
		t.Fatalf("a Bulk: %v; the store: %v", err, s.Err())
	}
	b, err := fillBulk(s, 1, 1<<19)
	s.must(err)
	b.Discard()
	s.wantNoLooseTables()
	_, err = fillBulk(s, 1, 0)
	s.must(errors.Join(err, s.Close()))
	s.wantNoLooseTables()
}

// Pebble ends its manifest at a damaged record. Wherever that is, the old replica does not return.
func TestDamageTakesNoIngestionBack(t *testing.T) {
	mem := powercut.New()
	s := openCopied(t, mem)
	s.write(1)
	s.must(s.ingest(2))
	s.wantAfterDamagedManifest(mem, 2)
}

// wantAfterDamagedManifest flips bits all over the manifest. Each start is refused, or has a generation.
func (s copied) wantAfterDamagedManifest(mem *powercut.Disk, generation byte) {
	t := s.t
	manifests := slices.DeleteFunc(s.files("MANIFEST"), func(path string) bool { return strings.Contains(path, "marker.") })
	path := manifests[len(manifests)-1]
	info, err := mem.Stat(path)
	s.must(err)
	refused := 0
	for at := int64(0); at < info.Size(); at += 37 {
		fs, b := mem.CrashClone(vfs.CrashCloneCfg{}), make([]byte, 1)
		f, err := fs.OpenReadWrite(path, vfs.WriteCategoryUnspecified)
		s.must(err)
		_, err1 := f.ReadAt(b, at)
		_, err2 := f.WriteAt([]byte{b[0] ^ 1}, at)
		s.must(errors.Join(err1, err2, f.Close()))
		opened, err := Open(Config{Dir: "data", FS: fs, Vital: "head"})
		if err != nil {
			refused++
			continue
		}
		if g := (copied{opened, t, fs}).generation(); g != generation {
			t.Fatalf("damage at %d brings generation %d back", at, g)
		}
		s.must(opened.Close())
	}
	if refused == 0 {
		t.Error("no damage was noticed: the test proves nothing")
	}
}

func TestAnIngestionNeedsNoLinks(t *testing.T) {
	s := openCopied(t, errorfs.Wrap(vfs.NewMem(), errorfs.InjectorFunc(func(op errorfs.Op) error {
		if op.Kind == errorfs.OpLink {
			return fs.ErrPermission
		}
		return nil
	})))
	s.write(1)
	s.must(s.ingest(2))
	if g := s.generation(); g != 2 {
		t.Errorf("generation %d", g)
	}
	s.wantNoLooseTables()
}

// Pebble gives up while an ingestion is inside it, which then never returns. The node must be able to exit.
func TestAnIngestionDoesNotWaitForAWedgedPebble(t *testing.T) {
	inside, release := make(chan struct{}), make(chan struct{})
	hang := sync.OnceFunc(func() { close(inside); <-release })
	s := openCopied(t, errorfs.Wrap(vfs.NewMem(), errorfs.InjectorFunc(func(op errorfs.Op) error {
		if op.Kind == errorfs.OpLink {
			hang()
		}
		return nil
	})))
	s.write(1)
	ended := make(chan error, 1)
	go func() { ended <- errors.Join(s.ingest(2), s.Close()) }()
	<-inside
	s.wedge()
	_ = s.fail("pebble gave up", errors.New("no manifest"))
	select {
	case err := <-ended:
		if !errors.Is(err, kv.ErrFailed) {
			t.Errorf("the ingestion and Close: %v", err)
		}
	case <-time.After(20 * time.Second):
		t.Error("the ingestion or Close waits for Pebble")
	}
	close(release)
	s.must(s.WedgeCheckpoint()())
}
