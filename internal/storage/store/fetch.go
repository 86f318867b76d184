package store

import (
	"sync/atomic"
	"time"

	"github.com/quorddb/quord/internal/storage/kv"
	"github.com/quorddb/quord/internal/storage/store/memkey"
	"github.com/quorddb/quord/internal/storage/store/valuecache"
)

var _, _ kv.Fetcher = (*Store)(nil), (*snapshot)(nil)

// coldness tells whether lookups wait for the disk often enough to fetch keys ahead. Each such lookup raises it, and all others lower
// it. So the store is cold while more than one in 32 lookups in Pebble waits, and more than one in a thousand of all keys. A store
// without reads stays as it is, and so does one that only finds lengths quickly. Concurrent reads may lose changes.
type coldness struct{ points atomic.Int32 }

// missCounter is a file system that counts the reads which may have missed the system's cache.
type missCounter interface{ missCount() *atomic.Uint64 }

// lookupWatch observes one lookup.
type lookupWatch struct {
	begun  time.Time
	misses *atomic.Uint64 // nil without a missCounter
	before uint64
}

func (s *Store) watchLookup() lookupWatch {
	w := lookupWatch{begun: time.Now(), misses: s.misses}
	if w.misses != nil {
		w.before = w.misses.Load()
	}
	return w
}

// end returns the time of the lookup, and whether it has waited for the disk. The time alone does not tell: on a busy processor, many
// lookups in memory take as long, and the goroutines of fetches would keep it so.
func (w lookupWatch) end() (took time.Duration, waited bool) {
	took = time.Since(w.begun)
	return took, took >= diskLookup && (w.misses == nil || w.misses.Load() != w.before)
}

const (
	// diskLookup is the time from which on a single lookup may have waited for the disk.
	diskLookup = 2 * slowLookup
	// The points for a lookup that has waited, for another one in Pebble, and for a key that is in memory.
	waitedPoints, quickPoints, cachedPoints = 1024, -32, -1
	// A few pauses of the process do not reach coldPoints. From maxPoints, it takes 2,000 quick lookups to fall below them.
	coldPoints, maxPoints = 8 * waitedPoints, 72 * waitedPoints
)

func (c *coldness) is() bool { return c.points.Load() > coldPoints }

// note counts a lookup in Pebble.
func (c *coldness) note(waited bool) {
	if waited {
		c.add(waitedPoints)
	} else {
		c.add(quickPoints)
	}
}

func (c *coldness) add(points int32) {
	before := c.points.Load()
	if after := min(max(before+points, 0), maxPoints); after != before {
		c.points.Store(after)
	}
}

// Cold implements kv.Fetcher.
func (s *Store) Cold() bool { return s.lookup.cold.is() && s.valueCache != nil }

// Cached implements kv.Fetcher.
func (s *Store) Cached(key []byte) (value []byte, ok bool) {
	if value, ok = s.above.Peek(key); !ok {
		value, ok = s.valueCache.Peek(key)
	}
	if ok = ok || s.keys.lacks(memkey.Hash(key)); ok {
		s.lookup.cold.add(cachedPoints)
	}
	return value, ok
}

// fetchesPerCache is the number of full fetches that the cache of values has room for.
const fetchesPerCache = 16

// Fetch implements kv.Fetcher.
func (s *Store) Fetch(jobs int, job func(state kv.Reader, i int)) {
	if jobs == 0 {
		return
	}
	if state, err := s.snapshot(); err == nil {
		defer state.Close() // nothing depends on the reads
		(&fetch{snapshot: state, forStore: true}).run(jobs, job)
	}
}

// Cold implements kv.Fetcher.
func (r *snapshot) Cold() bool { return r.store.coldSnapshots.is() }

// Cached implements kv.Fetcher. A snapshot does not use the cache of values.
func (r *snapshot) Cached(key []byte) (value []byte, ok bool) { return r.above.Get(key) }

// Fetch implements kv.Fetcher.
func (r *snapshot) Fetch(jobs int, job func(state kv.Reader, i int)) {
	if jobs > 0 {
		(&fetch{snapshot: r}).run(jobs, job)
	}
}

// fetch is the state that the jobs of a Fetch read.
type fetch struct {
	snapshot *snapshot
	forStore bool         // it fills the cache of values too, and not only that of blocks
	room     atomic.Int64 // bytes that it may still read from Pebble
}

func (f *fetch) run(jobs int, job func(state kv.Reader, i int)) {
	s := f.snapshot.store
	if !f.snapshot.enter() {
		return
	}
	defer s.reads.leave()
	if s.cfg.BeforeSlowRead != nil {
		s.cfg.BeforeSlowRead()
	}
	f.room.Store(s.cfg.ValueCacheBytes / fetchesPerCache)
	s.readers.run(jobs, func(i int) { job(f, i) })
}

func (f *fetch) Get(key []byte) ([]byte, error) {
	value, _, err := f.get(key, wantValue)
	return value, err
}

func (f *fetch) get(key []byte, want need) (value []byte, length int, err error) {
	s, moment := f.snapshot.store, f.snapshot.above.Number()
	value, cached := f.snapshot.above.Get(key)
	switch {
	case cached && value == nil:
		return nil, 0, kv.ErrNotFound
	case cached:
		return value, 0, nil
	case f.forStore:
		value, cached = s.valueCache.Peek(key)
	}
	if !cached {
		value, length, err = f.load(key, want)
	}
	if f.forStore && s.pebbleVersion.Load() > moment { // as in GetAt
		return nil, 0, kv.ErrStaleVersion
	}
	return value, length, err
}

// load reads a value or its length from Pebble, if the fetch has room.
func (f *fetch) load(key []byte, want need) (value []byte, length int, err error) {
	switch s := f.snapshot.store; {
	case f.room.Load() <= 0:
		return nil, 0, kv.ErrFetchFull
	case f.forStore:
		value, length, err = s.getFlushed(key, byFetch, want)
	default:
		watch := s.watchLookup()
		value, _, err = s.lookup.getFiltered(f.snapshot.snap, key, s.valueCache.Longest(), wantValue)
		_, waited := watch.end()
		s.coldSnapshots.note(waited)
	}
	cost := len(key) + len(value)
	if length > 0 {
		cost += valuecache.EntryCost
	}
	f.room.Add(-int64(cost))
	return value, length, err
}

func (f *fetch) Scan(lower, upper []byte, fn func(key, value []byte) bool) error {
	return f.scan(memkey.Ascending, lower, upper, fn)
}

func (f *fetch) Descend(lower, upper []byte, fn func(key, value []byte) bool) error {
	return f.scan(memkey.Descending, lower, upper, fn)
}

// scan fills only the cache of blocks.
func (f *fetch) scan(d memkey.Direction, lower, upper []byte, fn func(key, value []byte) bool) error {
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
	// byFetch is a job of a Fetch.
	byFetch
)

// DiskWaits returns the number of calls of Get that have waited for the disk while the store was cold.
func (s *Store) DiskWaits() uint64 { return s.counts.waits.Load() }

// noteLookup records how long a lookup in Pebble took.
func (s *Store) noteLookup(by asker, took time.Duration, waited bool) {
	s.lookup.note(took)
	s.lookup.cold.note(waited)
	if by != byWorker || !waited {
		return
	}
	s.lookup.cold.add(waitedPoints) // once more, because the worker can only wait for one read after the other
	if s.Cold() {
		s.counts.waits.Add(1)
	}
}
