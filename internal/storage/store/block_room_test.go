package store_test

import (
	"fmt"
	"math/rand/v2"
	"testing"

	"github.com/quorddb/quord/internal/storage/kv"
	"github.com/quorddb/quord/internal/storage/store"
)

// A backup, a copy or a cold read must not find the cache of blocks full, because Pebble may then pass all blocks to evict one. The
// cache must not lose much of its size for that.
func TestReadsFindRoomForTheirBlocks(t *testing.T) {
	store.WithoutResidents(t)
	const cache, values, length = 4 << 20, 6000, 1000
	key := func(i int) []byte { return fmt.Appendf(nil, "k%05d", i) }
	for name, c := range map[string]struct{ blobs, compressed, scan bool }{
		"a scan of blob files":        {blobs: true, scan: true},
		"a scan of compressed tables": {compressed: true, scan: true},
		"cold reads":                  {blobs: true},
	} {
		t.Run(name, func(t *testing.T) {
			h := newHarness(t, store.Config{CacheBytes: cache, ValueCacheBytes: -1, MemTableBytes: 64 << 10})
			s, random := h.store, rand.NewChaCha8([32]byte{})
			defer s.Close()
			if c.blobs {
				h.separate(t)
			}
			var w kv.Write
			for i := range values {
				value := make([]byte, length)
				if !c.compressed {
					_, _ = random.Read(value) // never fails
				}
				w.State = append(w.State, kv.Op{Kind: kv.Set, Key: key(i), Value: value})
			}
			apply(t, s, w)
			err := s.CompactAll(t.Context())
			least := int64(cache)
			look := func(_, _ []byte) bool { least = min(least, s.FreeBlocks()); return true }
			if c.scan && err == nil {
				err = s.Scan(nil, nil, look)
			}
			for i := 0; i < values && !c.scan && err == nil; i++ {
				_, err = s.Get(key(i))
				look(nil, nil)
			}
			if last := s.FreeBlocks(); err != nil || least < cache/256 || last > cache/16 {
				t.Errorf("%v; at least %d bytes were free, and %d at the end", err, least, last)
			}
		})
	}
}
