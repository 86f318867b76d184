package statemachine

import (
	"github.com/quorddb/quord/internal/redis/record"
	"github.com/quorddb/quord/internal/replica/txn"
	"github.com/quorddb/quord/internal/storage/kv"
)

// prefetchOfBatch is like prefetch for the keys of a batch. It is called before each item of a list, with its position. key returns the key of an item.
func prefetchOfBatch[T any](v *view, m *ApplyContext, list []T, at int, key func(*T) *txn.Key) {
	p, ok := m.Tx.store.(kv.Prefetcher)
	if !ok || at%kv.MaxPrefetch != 0 || at == len(list)-1 {
		return
	}
	if v.ahead == nil {
		v.ahead = new(lookahead)
	}
	keys, stored := v.ahead.keys[:0], v.ahead.bytes[:0]
	for i := at; i < min(at+kv.MaxPrefetch, len(list)); i++ {
		if k := key(&list[i]); len(k.Name) <= maxPrefetchedKey {
			start := len(stored)
			stored = record.AppendKey(stored, m.Databases.Stored(k.Database), k.Slot(v.data.layout), []byte(k.Name))
			keys = append(keys, stored[start:])
		}
	}
	v.ahead.bytes = stored
	p.Prefetch(keys)
}
