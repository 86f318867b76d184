package store

import (
	"context"
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/quorddb/quord/internal/storage/kv"
	"github.com/quorddb/quord/internal/storage/store/memstore"
)

// A key that the Bloom filters hide by mistake is a lost write. So both kinds of lookup must agree with the simplest store,
// wherever Pebble has the key: in its memtables, or in tables of any level.
func TestBothLookupsFindTheSame(t *testing.T) {
	s, err := Open(Config{Dir: "data", FS: vfs.NewMem(), ValueCacheBytes: -1})
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close() //nolint:errcheck // nothing has to be durable
	model := memstore.New()
	random := rand.New(rand.NewPCG(1, 2))
	key := func() []byte { return fmt.Appendf(nil, "key%03d", random.IntN(1000)) }
	for round := range 20 {
		var w kv.Write
		for range 100 {
			op := kv.Op{Kind: kv.Set, Key: key(), Value: fmt.Append(nil, random.IntN(1000))}
			switch random.IntN(10) {
			case 0, 1:
				op.Kind, op.Value = kv.Delete, nil
			case 2:
				op.Kind, op.Value = kv.DeleteRange, fmt.Appendf(nil, "%s%c", op.Key[:5], '0'+random.IntN(11))
			}
			w.State = append(w.State, op)
		}
		for _, to := range []kv.Store{s, model} {
			if _, err := to.Apply(&w, false); err != nil {
				t.Fatal(err)
			}
		}
		if err := s.Checkpoint(); err != nil {
			t.Fatal(err)
		}
		if round%5 == 4 { // moves everything to the last level
			if err := s.db.Compact(context.Background(), []byte{0}, []byte{0xff}, false); err != nil {
				t.Fatal(err)
			}
		}
		for i := range 1000 {
			k := fmt.Appendf(nil, "key%03d", i)
			want, wantErr := model.Get(k)
			plain, plainErr := get(s.db, k)
			filtered, _, filteredErr := s.lookup.getFiltered(s.db, k, math.MaxInt, wantValue)
			adaptive, adaptiveErr := s.Get(k)
			if string(plain) != string(want) || string(filtered) != string(want) || string(adaptive) != string(want) ||
				!errors.Is(plainErr, wantErr) || !errors.Is(filteredErr, wantErr) || !errors.Is(adaptiveErr, wantErr) {
				t.Fatalf("round %d, %s: %q, %v; with filters %q, %v; by Get %q, %v; want %q, %v",
					round, k, plain, plainErr, filtered, filteredErr, adaptive, adaptiveErr, want, wantErr)
			}
		}
	}
}

// While a client adds elements to a large collection, the lookups must use the filters, and afterwards the reads of other
// clients must not.
func TestFiltersAreUsedWhileKeysAreAbsent(t *testing.T) {
	s, err := Open(Config{Dir: "data", FS: vfs.NewMem(), ValueCacheBytes: -1})
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close() //nolint:errcheck // nothing has to be durable
	if _, err := s.Apply(&kv.Write{State: []kv.Op{setOp("there", "1")}}, false); err != nil {
		t.Fatal(err)
	}
	if err := s.Checkpoint(); err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		key    string
		filter bool
	}{{"absent", true}, {"there", false}, {"absent", true}} {
		for range 2 * maxAbsent {
			if _, err := s.Get([]byte(c.key)); err != nil && !errors.Is(err, kv.ErrNotFound) {
				t.Fatal(err)
			}
		}
		if got := s.lookup.filters(); got != c.filter {
			t.Errorf("after many reads of the key %q, filters are used: %v", c.key, got)
		}
	}
}

// Reads from a slow disk must overlap, so the store announces them. A single pause is no slow disk.
func TestSlowLookupsAreNoticed(t *testing.T) {
	var l lookup
	if l.note(time.Second); l.slow() {
		t.Error("one long lookup makes all slow")
	}
	for range 20 {
		l.note(200 * time.Microsecond)
	}
	if !l.slow() {
		t.Error("lookups that wait for the disk are not slow")
	}
	for range 100 {
		l.note(5 * time.Microsecond)
	}
	if l.slow() {
		t.Error("lookups in the system's cache are slow")
	}
}
