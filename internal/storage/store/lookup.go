package store

import (
	"errors"
	"math"
	"sync/atomic"
	"time"

	"github.com/cockroachdb/pebble/v2"
	"github.com/quorddb/quord/internal/storage/kv"
)

// lookup finds the values of single keys in Pebble.
//
// Pebble's Get ignores the Bloom filters of the last level, which has most keys. So it reads a block to find out that a
// key does not exist, at a random place of the disk. An iterator uses these filters, but costs more if the key exists.
// lookup uses an iterator while most keys do not exist: for example, while a client adds elements to a large collection.
type lookup struct {
	// absent grows with each key that does not exist, and shrinks with each one that does. Concurrent reads may lose
	// changes.
	absent atomic.Int32
	// took is the average time of the latest lookups, likewise.
	took atomic.Int64
	cold coldness
	// filtersOutgrown is set while the filters do not fit into the cache (table_filters.go).
	filtersOutgrown atomic.Bool
}

// slowLookup is the average time above which lookups wait for the disk, and not only for the system's cache.
const slowLookup = 50 * time.Microsecond

func (l *lookup) slow() bool { return time.Duration(l.took.Load()) > slowLookup }

// note adds a lookup to the average. It counts as at most ten slow ones, so that one pause of the process changes little.
func (l *lookup) note(took time.Duration) {
	mean := l.took.Load()
	l.took.Store(mean + (int64(min(took, 10*slowLookup))-mean)/16)
}

// maxAbsent is the maximum of absent. From half of it on, an iterator is used.
const maxAbsent = 32

// filters reports whether the next lookup uses the filters of the last level.
func (l *lookup) filters() bool { return l.absent.Load() >= maxAbsent/2 && !l.filtersOutgrown.Load() }

// get returns the value of a key, or only its length like GetOrLength. If the value is longer than longest, it returns kv.ErrFetchFull
// without reading the blob file.
func (l *lookup) get(db *pebble.DB, key []byte, longest int, want need) (value []byte, length int, err error) {
	if l.filters() || longest < math.MaxInt || want == wantLength && l.cold.is() {
		value, length, err = l.getFiltered(db, key, longest, want)
	} else {
		value, err = get(db, key)
	}
	absent := l.absent.Load()
	switch {
	case errors.Is(err, kv.ErrNotFound) && absent < maxAbsent:
		l.absent.Store(absent + 1)
	case err == nil && absent > 0:
		l.absent.Store(absent - 1)
	}
	return value, length, err
}

// getFiltered is like lookup.get. It is faster than get if the key does not exist.
func (l *lookup) getFiltered(db pebble.Reader, key []byte, longest int, want need) (value []byte, length int, err error) {
	it, err := db.NewIter(&pebble.IterOptions{UseL6Filters: !l.filtersOutgrown.Load()})
	if err != nil {
		return nil, 0, readError("get", err)
	}
	buf := keyBuffers.Get().(*[]byte)
	*buf = append(append((*buf)[:0], statePrefix), key...)
	found := it.SeekPrefixGE(*buf)
	keyBuffers.Put(buf)
	long := false
	if found {
		lazy := it.LazyValue()
		if want == wantLength && isPlain(&lazy) {
			length = lazy.Len()
		} else {
			long = lazy.Len() > longest
		}
	}
	if found && !long && length == 0 {
		var stored []byte
		stored, err = it.ValueAndErr()
		value = append(make([]byte, 0, len(stored)), stored...)
	}
	if closeErr := it.Close(); err == nil {
		err = closeErr
	}
	if err != nil {
		return nil, 0, readError("get", err)
	}
	if !found {
		return nil, 0, kv.ErrNotFound
	}
	if long {
		return nil, 0, kv.ErrFetchFull
	}
	return value, length, nil
}
