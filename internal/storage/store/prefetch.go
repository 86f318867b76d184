package store

import (
	"github.com/quorddb/quord/internal/base/prefetch"
	"github.com/quorddb/quord/internal/storage/kv"
)

// A lookup in memory misses the processor's cache three times in a row: at the cell of a hash table, at its entry, and at the bytes of
// key and value. Prefetch takes each of these steps for all keys before the next one, so that the processor waits for many misses at once.

var _ kv.Prefetcher = (*Store)(nil)

// wanted is a key that is being prefetched.
type wanted struct {
	hash   uint64
	bucket uint32
}

// Prefetch implements kv.Prefetcher. It looks at the places that Get looks at, apart from runs and Pebble.
func (s *Store) Prefetch(keys [][]byte) {
	var room [kv.MaxPrefetch]wanted
	rest := s.residents.prefetch(room[:0], keys[:min(len(keys), len(room))])
	for _, l := range *s.memtables.Load() {
		if l.runs == nil && !l.empty() {
			rest = l.prefetch(rest)
		}
	}
	rest = s.valueCache.prefetch(rest)
	if f := s.keys.filter.Load(); f != nil {
		for _, w := range rest {
			f.prefetch(w.hash)
		}
	}
}

// prefetch prefetches the items of the keys, and returns the keys that have none. It reuses the memory of keys.
func (l *memtable) prefetch(keys []wanted) (rest []wanted) {
	for _, w := range keys {
		s := l.shard(w.bucket)
		s.mu.RLock()
		s.items.prefetch(w.hash)
		s.mu.RUnlock()
	}
	var items [kv.MaxPrefetch]*item
	var shards [kv.MaxPrefetch]*memtableShard
	rest, found := keys[:0], 0
	for _, w := range keys {
		s := l.shard(w.bucket)
		s.mu.RLock()
		it := s.items.find(w.hash, nil)
		s.mu.RUnlock()
		if it == nil {
			rest = append(rest, w)
			continue
		}
		prefetch.Value(it)
		items[found], shards[found] = it, s
		found++
	}
	for i, it := range items[:found] {
		shards[i].mu.RLock()
		key, value := it.key, it.value
		shards[i].mu.RUnlock()
		prefetch.String(key)
		prefetch.Bytes(value)
	}
	return rest
}

// prefetchChanges prefetches what set needs for at most kv.MaxPrefetch operations. Only the goroutine that changes the memtable calls
// it, so it needs no locks.
func (l *memtable) prefetchChanges(ops []kv.Op) {
	var hashes [kv.MaxPrefetch]uint64
	var items [kv.MaxPrefetch]*item
	for i := range ops {
		prefetch.Bytes(ops[i].Key)
	}
	for i := range ops {
		hashes[i] = hashOf(ops[i].Key)
		l.shard(bucketOf(ops[i].Key)).items.prefetch(hashes[i])
	}
	for i := range ops {
		items[i] = l.shard(bucketOf(ops[i].Key)).items.find(hashes[i], nil)
		prefetch.Value(items[i])
	}
	for _, it := range items[:len(ops)] {
		if it != nil {
			prefetch.String(it.key)
		}
	}
}

// prefetch is like that of a memtable. It counts neither hits nor misses.
func (c *valueCache) prefetch(keys []wanted) (rest []wanted) {
	if c == nil {
		return keys
	}
	for _, w := range keys {
		s := c.shard(w.hash)
		s.mu.Lock()
		s.short.prefetchCell(w.hash)
		s.entries.prefetch(w.hash)
		s.mu.Unlock()
	}
	var entries [kv.MaxPrefetch]*cacheEntry
	var shards [kv.MaxPrefetch]*shard
	rest, found := keys[:0], 0
	for _, w := range keys {
		s := c.shard(w.hash)
		s.mu.Lock()
		if s.short.prefetchPair(w.hash) {
			s.mu.Unlock()
			continue
		}
		e := s.entries.find(w.hash, nil)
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
