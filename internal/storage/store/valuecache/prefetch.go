package valuecache

import (
	"github.com/quorddb/quord/internal/base/prefetch"
	"github.com/quorddb/quord/internal/storage/kv"
	"github.com/quorddb/quord/internal/storage/store/memkey"
)

// Prefetch prefetches the values of at most kv.MaxPrefetch keys, and returns the keys that have none. It reuses the memory of keys, and
// counts neither hits nor misses.
func (c *Cache) Prefetch(keys []memkey.Wanted) (rest []memkey.Wanted) {
	if c == nil {
		return keys
	}
	for _, w := range keys {
		s := c.shard(w.Hash)
		s.mu.Lock()
		s.short.prefetchCell(w.Hash)
		s.entries.Prefetch(w.Hash)
		s.mu.Unlock()
	}
	var entries [kv.MaxPrefetch]*cacheEntry
	var shards [kv.MaxPrefetch]*shard
	rest, found := keys[:0], 0
	for _, w := range keys {
		s := c.shard(w.Hash)
		s.mu.Lock()
		if s.short.prefetchPair(w.Hash) {
			s.mu.Unlock()
			continue
		}
		e := s.entries.Find(w.Hash, nil)
		s.mu.Unlock()
		if e == nil {
			rest = append(rest, w)
			continue
		}
		prefetch.Value(e)
		entries[found], shards[found] = e, s
		found++
	}
	for i, e := range entries[:found] {
		shards[i].mu.Lock()
		key, value := e.key, e.value
		shards[i].mu.Unlock()
		prefetch.String(key)
		prefetch.Bytes(value)
	}
	return rest
}
