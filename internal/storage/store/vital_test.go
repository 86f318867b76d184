package store_test

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"testing"

	"github.com/quorddb/quord/internal/base/short"
	"github.com/quorddb/quord/internal/storage/kv"
	"github.com/quorddb/quord/internal/storage/store"
)

// A damaged footer hides all keys of a table, and so does a missing end. Its parity brings them back. Without one they count as damaged,
// never as absent, and the store starts again.
func TestTablesWithADamagedEnd(t *testing.T) {
	short.Skip(t, short.Size)
	const keys = 8000
	cfg := store.Config{Dir: t.TempDir(), Vital: "a", MemTableBytes: 64 << 10, CheckpointBytes: 32 << 20}
	use := func(fn func(*store.Store)) {
		s, err := store.Open(cfg)
		if err != nil {
			t.Fatal(err)
		}
		if fn(s); s.Close() != nil {
			t.Fatal(s.Err())
		}
	}
	use(func(s *store.Store) {
		for round := range byte(2) {
			fillKeys(t, s, keys, round)
		}
		if err := s.CompactAll(t.Context()); err != nil {
			t.Fatal(err)
		}
	})
	damaged := func() (n int) {
		use(func(s *store.Store) {
			for i := range keys {
				if _, err := s.Get(fmt.Appendf(nil, "key%06d", i)); errors.Is(err, kv.ErrCorrupt) {
					n++
				} else if err != nil {
					t.Fatalf("key %d: %v", i, err)
				}
			}
		})
		return n
	}
	var last string
	for i, name := range glob(t, cfg.Dir, "*.sst") {
		info, err := os.Stat(name)
		if damage(t, name, int(info.Size())-1); err == nil && i%2 == 1 {
			err = os.Truncate(name, info.Size()-300)
		}
		if last = name; err != nil {
			t.Fatal(err)
		}
	}
	if n := damaged(); n > 0 {
		t.Errorf("%d of %d keys are damaged", n, keys)
	}
	if tables, others := glob(t, cfg.Dir, "*.sst"), glob(t, cfg.Dir, "0*.[pd]*"); len(others) != len(tables) {
		t.Errorf("want the parity of each table, and no mark: %v", others)
	}
	if damage(t, last, 100<<10); damaged() > 0 {
		t.Error("a block in the middle is not mended")
	}
	for _, at := range []int{0, 8 << 10} { // more than the parity covers
		damage(t, last, at)
	}
	if damaged() == 0 {
		t.Fatal("the last table has no keys")
	}
	if err := os.Truncate(last, 100<<10); err != nil {
		t.Fatal(err)
	}
	if n := damaged(); n == 0 || n == keys {
		t.Errorf("%d of %d keys are damaged", n, keys)
	}
}

// Damage that no read meets must not grow until the parity no longer covers it. So each start checks the small tables in full.
func TestAStartMendsBlocksThatItDoesNotRead(t *testing.T) {
	cfg := store.Config{Dir: t.TempDir(), Vital: "a"}
	s, err := store.Open(cfg)
	if err != nil {
		t.Fatal(err)
	}
	fillKeys(t, s, 1000, 0)
	if err := errors.Join(s.CompactAll(t.Context()), s.Close()); err != nil {
		t.Fatal(err)
	}
	var largest string
	var intact []byte
	for _, name := range glob(t, cfg.Dir, "*.sst") {
		if table, err := os.ReadFile(name); err == nil && len(table) > len(intact) {
			largest, intact = name, table
		}
	}
	damage(t, largest, len(intact)/2)
	if s, err = store.Open(cfg); err != nil {
		t.Fatal(err)
	}
	table, err := os.ReadFile(largest)
	if err := errors.Join(err, s.Close()); err != nil || !bytes.Equal(table, intact) {
		t.Errorf("the start has left the damage in a table of %d bytes (%v)", len(intact), err)
	}
}
