package store

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/quorddb/quord/internal/storage/kv"
)

// A store with many keys for its memory must not read a whole filter for each new key. One with few keys must not read a block for each.
func TestLookupsIgnoreFiltersThatOutgrowTheCache(t *testing.T) {
	s, err := Open(Config{Dir: "data", FS: vfs.NewMem(), ValueCacheBytes: -1, CacheBytes: 1, MemTableBytes: minMemTableBytes})
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close() //nolint:errcheck // nothing has to be durable
	fill := func(keys int) {
		var w kv.Write
		for i := range keys {
			w.State = append(w.State, kv.Op{Kind: kv.Set, Key: fmt.Appendf(nil, "key%06d", i), Value: []byte("v")})
		}
		_, err := s.Apply(&w, false)
		if err := errors.Join(err, s.Checkpoint(), s.db.Compact(t.Context(), []byte{0}, []byte{0xff}, false)); err != nil {
			t.Fatal(err)
		}
	}
	usesFilters := func() bool {
		if err := s.Reclaim(t.Context(), 1<<20); err != nil {
			t.Fatal(err)
		}
		before := s.db.Metrics().Filter.Hits
		for i := range maxAbsent {
			if _, err := s.Get(fmt.Appendf(nil, "key%06d absent", i)); !errors.Is(err, kv.ErrNotFound) {
				t.Fatal(err)
			}
		}
		return s.db.Metrics().Filter.Hits > before
	}
	if fill(1000); !usesFilters() {
		t.Error("lookups ignore filters of 1 kB")
	}
	fill(80_000)
	for end := time.Now().Add(time.Minute); usesFilters(); { // Pebble counts the keys of a table in the background
		if time.Now().After(end) {
			t.Fatal("lookups read filters of 100 kB into a cache of 128 KiB")
		}
	}
	if value, err := s.Get([]byte("key079999")); string(value) != "v" {
		t.Errorf("without filters, a key is %q, %v", value, err)
	}
}
