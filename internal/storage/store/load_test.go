package store

import (
	"bytes"
	"errors"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/quorddb/quord/internal/storage/kv"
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
	if n := s.valueCache.metrics().Entries; n != 1 {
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
