package store

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"strings"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/quorddb/quord/internal/storage/kv"
	"github.com/quorddb/quord/internal/storage/store/journal"
	"github.com/quorddb/quord/internal/storage/store/powercut"
)

// load stores a generation as a load, and takes a checkpoint.
func (s copied) load(generation byte) {
	s.store(generation, true)
	s.must(s.Checkpoint())
}

// A restore would be slow if compactions rewrote its tables, or if the cache kept its values. Other keys are cached as ever, and no old
// value is served.
func TestALoadGoesToTheLastLevel(t *testing.T) {
	WithoutResidents(t)
	s := openCopied(t, vfs.NewMem())
	w := headOf(1)
	for _, op := range pairsOf(1) {
		op.Loaded = true
		w.State = append(w.State, op)
	}
	_, err := s.Apply(w, false)
	s.must(errors.Join(err, s.Checkpoint()))
	levels := s.db.Metrics().Levels
	if last := levels[len(levels)-1]; last.TableBytesIngested < copiedKeys*100 || last.TablesIngested < 10 {
		t.Errorf("the last level has got %d bytes in %d tables", last.TableBytesIngested, last.TablesIngested)
	}
	if n := s.valueCache.Metrics().Entries; n != 1 {
		t.Errorf("the cache has %d values, want only the head", n)
	}
	s.wantPairs(1)
	s.load(2)
	s.wantPairs(2)
	if value, err := s.Get(pairsOf(1)[0].Key); !errors.Is(err, kv.ErrNotFound) {
		t.Errorf("a deleted key has %q, %v", value, err)
	}
	s.wantNoLooseTables()
}

func (s copied) wantPairs(generation byte) {
	s.t.Helper()
	for _, op := range pairsOf(generation) {
		if value, err := s.Get(op.Key); err != nil || !bytes.Equal(value, op.Value) {
			s.t.Fatalf("%s has %q, %v", op.Key, value, err)
		}
	}
}

// The power fails at any step of the checkpoint of a load. The next start has all of it.
func TestPowerCutDuringALoad(t *testing.T) {
	t.Parallel()
	s, _, cutDuring := openForCuts(t)
	s.write(1)
	s.must(s.Checkpoint())
	s.store(2, true)
	cuts := cutDuring(func() { s.must(s.Checkpoint()) })
	if s.db.Metrics().Ingest.Count != 1 {
		t.Fatal("the checkpoint is no load: the test proves nothing")
	}
	for i, fs := range cuts {
		after := openCopied(t, fs)
		if g := after.generation(); g != 2 {
			t.Fatalf("generation %d after cut %d of %d", g, i, len(cuts))
		}
		after.wantNoLooseTables()
		after.must(after.Close())
	}
}

// After its checkpoint, the tables are the only copy of a load.
func TestPowerCutAfterALoadHasLeftTheJournal(t *testing.T) {
	t.Parallel()
	mem := powercut.New()
	s := openCopied(t, mem)
	inJournal := func() (found bool) {
		names, err := mem.List("data/" + journalDir)
		s.must(err)
		for _, name := range names {
			f, err := mem.Open("data/" + journalDir + "/" + name)
			s.must(err)
			b, err := io.ReadAll(f)
			s.must(errors.Join(err, f.Close()))
			found = found || bytes.Contains(b, pairsOf(2)[0].Value)
		}
		return found
	}
	s.write(1)
	s.must(s.Checkpoint())
	s.store(2, true)
	for range 4 { // each fills a file of the journal
		p, err := s.Apply(&kv.Write{State: []kv.Op{{Kind: kv.Set, Key: []byte("z"), Value: make([]byte, 128<<10), Loaded: true}}}, true)
		s.must(err)
		s.must(p.Wait())
	}
	before := inJournal()
	s.must(errors.Join(s.Checkpoint(), s.journal.Trim(), journal.SyncDir(s.cfg.FS, "data/"+journalDir)))
	if !before || inJournal() || s.db.Metrics().Ingest.Count != 1 {
		t.Fatal("no load has left the journal: the test proves nothing")
	}
	if g := openCopied(t, mem.CrashClone(vfs.CrashCloneCfg{})).generation(); g != 2 {
		t.Errorf("generation %d", g)
	}
}

// Pebble refuses tables that overlap, and the store would fail. So a table goes on to the end of a deleted range, even if it is full or the
// kind of keys changes.
func TestALoadIsNotCutInsideADeletedRange(t *testing.T) {
	s := openCopied(t, vfs.NewMem())
	long := strings.Repeat("v", s.bulks.tableBytes)
	apply := func(loaded bool, ops ...kv.Op) {
		for i := range ops {
			ops[i].Loaded = loaded
		}
		_, err := s.Apply(&kv.Write{State: ops}, false)
		s.must(err)
	}
	deletion := func(lower, upper string) kv.Op {
		return kv.Op{Kind: kv.DeleteRange, Key: []byte(lower), Value: []byte(upper)}
	}
	apply(false, setOp("a0", "old"), setOp("a3", "old"), setOp("b3", "old"), setOp("c3", "old"), setOp("c5", "old"), setOp("d3", "old"))
	s.must(s.Checkpoint())
	apply(true, deletion("a1", "b5"), setOp("a1", long), setOp("a2", long), setOp("b1", long), setOp("b4", long))
	s.applyMu.Lock()
	s.above.Rotate() // the ranges of two memtables may overlap
	s.applyMu.Unlock()
	apply(true, deletion("b2", "c5"), setOp("c1", long), setOp("c2", long), setOp("c6", long), deletion("d1", "d5"))
	s.must(s.Checkpoint())
	var keys []string
	s.must(s.Scan([]byte("a"), []byte("e"), func(key, _ []byte) bool { keys = append(keys, string(key)); return true }))
	if got, want := strings.Join(keys, " "), "a0 a1 a2 b1 c1 c2 c5 c6"; got != want {
		t.Errorf("the keys are %s, want %s", got, want)
	}
	var tables uint64
	for _, level := range s.db.Metrics().Levels {
		tables += level.TablesIngested
	}
	if tables != 5 {
		t.Errorf("%d tables, want the store's own, and those from a1, b2, c6 and d1", tables)
	}
}

// Pebble ends its manifest at a damaged record. Wherever that is, no load is lost unnoticed.
func TestDamageTakesNoLoadBack(t *testing.T) {
	t.Parallel()
	mem := powercut.New()
	s := openCopied(t, mem)
	s.load(1)
	s.load(2)
	if s.db.Metrics().Ingest.Count != 2 {
		t.Fatal("the checkpoints are no loads: the test proves nothing")
	}
	s.wantAfterDamagedManifest(mem, 2)
}

// Pebble cannot ingest tables into the middle of a damaged one. A load writes over it all the same, so a restore can mend a lone node.
func TestALoadOverDamage(t *testing.T) {
	s := openDamaged(t)
	s.load(2)
	if s.db.Metrics().Ingest.Count != 0 {
		t.Fatal("Pebble has not met the damage: the test proves nothing")
	}
	s.wantPairs(2)
	s.wantNoLooseTables()
	s.must(s.Close())
	openCopied(t, s.fs).wantPairs(2)
}

// The batch of a large checkpoint would hold all its changes a second time. Long values still take a batch, which can separate them.
func TestALargeCheckpointOfShortValuesIsIngested(t *testing.T) {
	WithoutResidents(t)
	for length, ingestions := range map[int]uint64{100: 1, minSeparatedValue: 0} {
		s, err := Open(Config{Dir: "data", FS: vfs.NewMem(), MemTableBytes: minMemTableBytes})
		if err != nil {
			t.Fatal(err)
		}
		w := new(kv.Write)
		for i := range 5000 {
			w.State = append(w.State, kv.Op{Kind: kv.Set, Key: fmt.Appendf(nil, "key%d", i), Value: make([]byte, length)})
		}
		_, err = s.Apply(w, false)
		if err := errors.Join(err, s.Checkpoint()); err != nil {
			t.Fatal(err)
		}
		if n, cached := s.db.Metrics().Ingest.Count, s.valueCache.Metrics().Entries; n != ingestions || cached != len(w.State) {
			t.Errorf("values of %d bytes: %d ingestions, %d values in the cache", length, n, cached)
		}
		stored := 0
		if err := errors.Join(s.Scan(nil, nil, func(_, _ []byte) bool { stored++; return true }), s.Close()); err != nil || stored != len(w.State) {
			t.Errorf("values of %d bytes: %d are stored, %v", length, stored, err)
		}
	}
}
