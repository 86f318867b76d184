package store

import (
	"github.com/quorddb/quord/internal/storage/kv"
	"github.com/quorddb/quord/internal/storage/store/memkey"
)

// A lookup in memory misses the processor's cache three times in a row: at the cell of a hash table, at its entry, and at the bytes of
// key and value. Prefetch takes each of these steps for all keys before the next one, so that the processor waits for many misses at once.

var _ kv.Prefetcher = (*Store)(nil)

// Prefetch implements kv.Prefetcher. It looks at the places that Get looks at, apart from runs and Pebble.
func (s *Store) Prefetch(keys [][]byte) {
	var room [kv.MaxPrefetch]memkey.Wanted
	rest := s.valueCache.Prefetch(s.above.Prefetch(room[:], keys[:min(len(keys), len(room))]))
	if f := s.keys.filter.Load(); f != nil {
		for _, w := range rest {
			f.prefetch(w.Hash)
		}
	}
}
