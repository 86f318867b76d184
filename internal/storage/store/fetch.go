package store

import (
	"sync/atomic"
	"time"

	"github.com/quorddb/quord/internal/storage/kv"
)

var _ kv.Fetcher = (*Store)(nil)

// coldness tells whether lookups wait for the disk often enough to fetch keys ahead. Each such lookup raises it, and all others lower
// it. So the store is cold while more than one in 32 lookups in Pebble waits, and more than one in a thousand of all keys. A store
// without reads stays as it is. Concurrent reads may lose changes.
type coldness struct{ points atomic.Int32 }

const (
	// diskLookup is the time from which on a single lookup has probably waited for the disk.
	diskLookup = 2 * slowLookup
	// The points for a lookup that has waited, for another one in Pebble, and for a key that is in memory.
	waitedPoints, quickPoints, cachedPoints = 1024, -32, -1
	// A few pauses of the process do not reach coldPoints. From maxPoints, it takes 2,000 quick lookups to fall below them.
	coldPoints, maxPoints = 8 * waitedPoints, 72 * waitedPoints
)

func (c *coldness) add(points int32) {
	before := c.points.Load()
	if after := min(max(before+points, 0), maxPoints); after != before {
		c.points.Store(after)
	}
}

// Cold implements kv.Fetcher.
func (s *Store) Cold() bool { return s.lookup.cold.points.Load() > coldPoints && s.valueCache != nil }

// Cached implements kv.Fetcher.
func (s *Store) Cached(key []byte) (value []byte, ok bool) {
	if value, ok = s.memtables.Load().get(key, now); !ok {
		value, ok = s.valueCache.peek(key)
	}
	if ok = ok || s.keys.lacks(hashOf(key)); ok {
		s.lookup.cold.add(cachedPoints)
	}
	return value, ok
}

// fetchesPerCache is the number of full fetches that the cache of values has room for.
const fetchesPerCache = 16

// Fetch implements kv.Fetcher.
func (s *Store) Fetch(jobs int, job func(state kv.Reader, i int)) {
	if jobs == 0 || !s.reads.enter() {
		return
	}
	defer s.reads.leave()
	if s.cfg.BeforeSlowRead != nil {
		s.cfg.BeforeSlowRead()
	}
	state, err := s.snapshot()
	if err != nil {
		return
	}
	defer state.Close() // nothing depends on the reads
	f := &fetch{snapshot: state}
	f.room.Store(s.cfg.ValueCacheBytes / fetchesPerCache)
	s.readers.run(jobs, func(i int) { job(f, i) })
}

// fetch is the state that the jobs of a Fetch read. Unlike other snapshots, it fills the cache of values.
type fetch struct {
	snapshot *snapshot
	room     atomic.Int64 // bytes that it may still read from Pebble
}

func (f *fetch) Get(key []byte) ([]byte, error) {
	s, moment := f.snapshot.store, f.snapshot.number
	if value, ok := f.snapshot.above.get(key, moment); ok {
		if value == nil {
			return nil, kv.ErrNotFound
		}
		return value, nil
	}
	value, cached := s.valueCache.peek(key)
	var err error
	if !cached {
		if f.room.Load() <= 0 {
			return nil, kv.ErrFetchFull
		}
		value, err = s.getFlushed(key, byFetch)
		f.room.Add(-int64(len(key) + len(value)))
	}
	if s.pebbleVersion.Load() > moment { // as in GetAt
		return nil, kv.ErrStaleVersion
	}
	return value, err
}

func (f *fetch) Scan(lower, upper []byte, fn func(key, value []byte) bool) error {
	return f.scan(ascending, lower, upper, fn)
}

func (f *fetch) Descend(lower, upper []byte, fn func(key, value []byte) bool) error {
	return f.scan(descending, lower, upper, fn)
}

// scan fills only the cache of blocks.
func (f *fetch) scan(d direction, lower, upper []byte, fn func(key, value []byte) bool) error {
	full := false
	err := f.snapshot.scan(d, lower, upper, func(key, value []byte) bool {
		full = f.room.Add(-int64(len(key)+len(value))) < 0
		return !full && fn(key, value)
	})
	if full {
		return kv.ErrFetchFull
	}
	return err
}

// asker is the kind of caller for which a key is looked up in Pebble.
type asker uint8

const (
	// byWorker is a caller of Get. The store counts its waits.
	byWorker asker = iota
	// byClient is a caller of GetAt.
	byClient
	// byFetch is one of dozens of jobs, so it reads a long value only when it has its turn.
	byFetch
)

// DiskWaits returns the number of calls of Get that have waited for the disk while the store was cold.
func (s *Store) DiskWaits() uint64 { return s.counts.waits.Load() }

// noteLookup records how long a lookup in Pebble took.
func (s *Store) noteLookup(by asker, took time.Duration) {
	s.lookup.note(took)
	if took < diskLookup {
		s.lookup.cold.add(quickPoints)
		return
	}
	s.lookup.cold.add(waitedPoints)
	if by == byWorker && s.Cold() {
		s.counts.waits.Add(1)
	}
}

// peek is like get, but neither counts the lookup nor marks the entry as used. It misses long values.
func (c *valueCache) peek(key []byte) (value []byte, ok bool) {
	if c == nil {
		return nil, false
	}
	hash := hashOf(key)
	s := c.shard(hash)
	s.mu.Lock()
	defer s.mu.Unlock()
	if i := s.short.find(key, hash); i >= 0 {
		return s.short.at(s.short.cells[i].spot).value(), true
	}
	if e := s.find(key, hash); e != nil && e.size == 0 {
		return e.value, true
	}
	return nil, false
}
