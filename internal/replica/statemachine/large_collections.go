package statemachine

import (
	"bytes"
	"cmp"
	"errors"
	"slices"
	"sync"

	"github.com/quorddb/quord/internal/redis/collection"
	"github.com/quorddb/quord/internal/redis/record"
	"github.com/quorddb/quord/internal/storage/kv"
)

// maxLargeCollections is the number of collections that are remembered. With several, the largest one is known although
// others were deleted or have become smaller.
const maxLargeCollections = 8

// LargeCollections remembers the largest collections that a node has written, or has read while it checked its stored data.
// So after a restart, it knows all of them only when it has read everything once. Several goroutines may use it. The zero value
// is ready to use.
type LargeCollections struct {
	mu   sync.Mutex
	list []largeCollection // guarded by mu; in no particular order
}

type largeCollection struct {
	stored []byte // the stored key
	bytes  int64
}

// Note notes the record of a stored key, whatever it holds.
func (l *LargeCollections) Note(stored []byte, r *record.Record) {
	if r.Elements.Number == 0 || r.Kind == record.String {
		return
	}
	size := collection.ElementBytes(r)
	l.mu.Lock()
	defer l.mu.Unlock()
	for i := range l.list {
		if bytes.Equal(l.list[i].stored, stored) {
			l.list[i].bytes = size
			return
		}
	}
	if len(l.list) < maxLargeCollections {
		l.list = append(l.list, largeCollection{bytes.Clone(stored), size})
		return
	}
	smallest := 0
	for i := range l.list {
		if l.list[i].bytes < l.list[smallest].bytes {
			smallest = i
		}
	}
	if s := &l.list[smallest]; s.bytes < size {
		s.stored, s.bytes = append(s.stored[:0], stored...), size
	}
}

// NoteStored notes a pair from the store, whatever it is.
func (l *LargeCollections) NoteStored(key, value []byte) {
	if a, _, ok := record.AreaOf(key); !ok || a != record.Head || !record.HasElements(value) {
		return
	}
	if r, err := record.Decode(key, value); err == nil { // a scrub reports damage itself
		l.Note(key, &r)
	}
}

// Largest returns the stored key and the record of the largest collection that still exists in the store, or nil if none is
// known.
func (l *LargeCollections) Largest(store kv.Reader) (stored []byte, r record.Record, err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	slices.SortFunc(l.list, func(a, b largeCollection) int { return cmp.Compare(b.bytes, a.bytes) })
	for len(l.list) > 0 {
		first := &l.list[0]
		b, err := store.Get(first.stored)
		if err == nil {
			r, err = record.Decode(first.stored, b)
		}
		if err != nil && !errors.Is(err, kv.ErrNotFound) && !errors.Is(err, kv.ErrCorrupt) {
			return nil, record.Record{}, err
		}
		if err == nil && r.Elements.Number != 0 && r.Kind != record.String {
			return first.stored, r, nil
		}
		l.list = slices.Delete(l.list, 0, 1)
	}
	return nil, record.Record{}, nil
}
