package statemachine

import (
	"github.com/quorddb/quord/internal/redis/record"
	"github.com/quorddb/quord/internal/replica/txn"
	"github.com/quorddb/quord/internal/storage/kv"
)

// prefetchOfBatch is like prefetch for the keys of a batch. It is called before each item of a list, with its position. key returns the key of an item.
func prefetchOfBatch[T any](v *view, m *ApplyContext, list []T, at int, key func(*T) *txn.Key) {
	v.prefetchList(m, len(list), at, func(stored []byte, i int) []byte {
		if k := key(&list[i]); len(k.Name) <= maxPrefetchedKey {
			return record.AppendKey(stored, m.Databases.Stored(k.Database), k.Slot(v.data.layout), []byte(k.Name))
		}
		return stored
	})
}

// prefetchNames is like prefetchOfBatch for keys of the selected database.
func (v *view) prefetchNames(m *ApplyContext, names [][]byte, at int) {
	v.prefetchList(m, len(names), at, func(stored []byte, i int) []byte {
		if key := names[i]; len(key) <= maxPrefetchedKey {
			return record.AppendKey(stored, v.db, v.data.layout.Slot(v.selected, key), key)
		}
		return stored
	})
}

func (v *view) prefetchList(m *ApplyContext, length, at int, appendKey func(stored []byte, i int) []byte) {
	if v.ahead == nil {
		v.ahead = new(lookahead)
	}
	v.ahead.tell(m.Tx.store, length, at, appendKey)
}

// tell tells a store of the next keys of a list, if the position at begins a part of kv.MaxPrefetch items. appendKey appends the stored key
// of an item, or nothing.
func (l *lookahead) tell(store kv.Reader, length, at int, appendKey func(stored []byte, i int) []byte) {
	p, ok := store.(kv.Prefetcher)
	if !ok || at%kv.MaxPrefetch != 0 || at == length-1 {
		return
	}
	keys, stored := l.keys[:0], l.bytes[:0]
	for i := at; i < min(at+kv.MaxPrefetch, length); i++ {
		start := len(stored)
		if stored = appendKey(stored, i); len(stored) > start {
			keys = append(keys, stored[start:])
		}
	}
	l.bytes = stored
	p.Prefetch(keys)
}
