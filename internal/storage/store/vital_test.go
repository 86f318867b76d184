package store_test

import (
	"errors"
	"fmt"
	"os"
	"testing"

	"github.com/quorddb/quord/internal/base/short"
	"github.com/quorddb/quord/internal/storage/kv"
	"github.com/quorddb/quord/internal/storage/store"
)

// A damaged footer hides all keys of a table. They count as damaged, never as absent, and a restart brings them back.
func TestTheNextOpenMendsADamagedTable(t *testing.T) {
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
	for _, name := range glob(t, cfg.Dir, "*.sst") {
		info, err := os.Stat(name)
		if err != nil {
			t.Fatal(err)
		}
		damage(t, name, int(info.Size())-1)
	}
	for _, mended := range []bool{false, true} {
		use(func(s *store.Store) {
			damaged := 0
			for i := range keys {
				if _, err := s.Get(fmt.Appendf(nil, "key%06d", i)); errors.Is(err, kv.ErrCorrupt) {
					damaged++
				} else if err != nil {
					t.Fatalf("key %d: %v", i, err)
				}
			}
			if damaged == keys || mended != (damaged == 0) {
				t.Errorf("after a restart: %v; %d of %d keys are damaged", mended, damaged, keys)
			}
		})
	}
	if tables, others := glob(t, cfg.Dir, "*.sst"), glob(t, cfg.Dir, "0*.[pd]*"); len(others) != len(tables) {
		t.Errorf("want the parity of each table, and no mark: %v", others)
	}
}
