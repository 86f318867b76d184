package overlay

import (
	"github.com/quorddb/quord/internal/base/prefetch"
	"github.com/quorddb/quord/internal/storage/kv"
	"github.com/quorddb/quord/internal/storage/store/memkey"
)

// Prefetch prefetches what Get needs for at most kv.MaxPrefetch keys, apart from runs. It returns the keys that it has not found, in the
// memory of room.
func (o *Overlay) Prefetch(room []memkey.Wanted, keys [][]byte) []memkey.Wanted {
	rest := o.residents.prefetch(room[:0], keys)
	for _, l := range *o.memtables.Load() {
		if l.runs == nil && !l.empty() {
			rest = l.prefetch(rest)
		}
	}
	return rest
}

// prefetch prefetches the items of the keys, and returns the keys that have none. It reuses the memory of keys.
func (l *memtable) prefetch(keys []memkey.Wanted) (rest []memkey.Wanted) {
	for _, w := range keys {
		s := l.shard(w.Bucket)
		s.mu.RLock()
		s.items.Prefetch(w.Hash)
		s.mu.RUnlock()
	}
	var items [kv.MaxPrefetch]*item
	var shards [kv.MaxPrefetch]*memtableShard
	rest, found := keys[:0], 0
	for _, w := range keys {
		s := l.shard(w.Bucket)
		s.mu.RLock()
		it := s.items.Find(w.Hash, nil)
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
		hashes[i] = memkey.Hash(ops[i].Key)
		l.shard(memkey.Bucket(ops[i].Key)).items.Prefetch(hashes[i])
	}
	for i := range ops {
		items[i] = l.shard(memkey.Bucket(ops[i].Key)).items.Find(hashes[i], nil)
		prefetch.Value(items[i])
	}
	for _, it := range items[:len(ops)] {
		if it != nil {
			prefetch.String(it.key)
		}
	}
}
