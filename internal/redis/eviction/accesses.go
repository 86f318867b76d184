package eviction

import (
	"math"
	"math/bits"
	"sync/atomic"

	"github.com/zeebo/xxh3"

	"github.com/quorddb/quord/internal/redis/record"
)

// Key identifies a key in a table of accesses.
type Key uint64

// KeyOf returns the identifier of a key in a database.
func KeyOf(db record.Database, key []byte) Key { return Key(xxh3.HashSeed(key, uint64(db))) }

// Accesses is a table with the latest access and the logarithmic count of accesses of many keys. A key has its place in one
// bucket, and replaces the coldest key there if it is full. A key that is not in the table counts as written when the table
// was made. So a table that is too small still protects the hottest keys.
//
// All times are milliseconds of a tablet's time. Of two simultaneous accesses one may be lost, which spares a lock.
type Accesses struct {
	settings Settings
	since    int64
	buckets  []bucket
}

// bucket fills a cache line with entries.
type bucket [8]atomic.Uint64

// BytesPerKey is the size of an entry.
const BytesPerKey = 8

// entry has a tag of the key in its highest 20 bits, the count in the next 8, and the lowest 36 bits of the time, which
// repeat after two years. No tag is 0, so 0 is a free entry.
type entry uint64

const (
	timeBits = 36
	timeMask = 1<<timeBits - 1
	tagShift = timeBits + 8
	minute   = 60_000
	// firstCount is the count of a new key. It is above 0, so that the key is not evicted before its second access.
	firstCount = 5
)

func (k Key) tag() entry { return max(entry(k)&(1<<(64-tagShift)-1), 1) } // the highest bits choose the bucket

func newEntry(k Key, count uint8, now int64) entry {
	return k.tag()<<tagShift | entry(count)<<timeBits | entry(now)&timeMask
}

// Use describes the accesses of a key.
type Use struct {
	// Idle is the time since the latest access.
	Idle int64
	// Count grows with the logarithm of the accesses, and falls with time.
	Count uint8
}

// Order returns LeastRecent or LeastFrequent.
func (a *Accesses) Order() Order { return a.settings.Order }

// Use returns what the table knows of a key.
func (a *Accesses) Use(k Key, now int64) Use {
	_, e := a.find(k)
	return a.use(e, now)
}

// Add notes that a key was created.
func (a *Accesses) Add(k Key, now int64) {
	place, _ := a.find(k)
	if place == nil {
		place = a.coldest(k, now)
	}
	place.Store(uint64(newEntry(k, firstCount, now)))
}

// Touch notes an access of a key. seed must differ between calls: it decides whether the count grows.
func (a *Accesses) Touch(k Key, now int64, seed uint64) {
	place, old := a.find(k)
	count := a.use(old, now).Count
	// As in Redis, the count grows with a chance of one in odds.
	odds := uint64(max(int(count)-firstCount, 0))*uint64(a.settings.LogFactor) + 1
	if draw, _ := bits.Mul64(mix(seed^uint64(k)), odds); draw == 0 && count < math.MaxUint8 {
		count++
	}
	if place == nil {
		place = a.coldest(k, now)
	}
	if e := newEntry(k, count, now); e != old { // so processors share the line of a hot key for a millisecond
		place.Store(uint64(e))
	}
}

func (a *Accesses) bucket(k Key) *bucket {
	i, _ := bits.Mul64(uint64(k), uint64(len(a.buckets)))
	return &a.buckets[i]
}

// find returns the place and the entry of a key, or nil and 0.
func (a *Accesses) find(k Key) (*atomic.Uint64, entry) {
	b, tag := a.bucket(k), k.tag()
	for i := range b {
		if e := entry(b[i].Load()); e>>tagShift == tag {
			return &b[i], e
		}
	}
	return nil, 0
}

// coldest returns the place that a new key takes in its bucket.
func (a *Accesses) coldest(k Key, now int64) *atomic.Uint64 {
	b, at, most := a.bucket(k), 0, uint64(0)
	for i := range b {
		e := entry(b[i].Load())
		if e == 0 {
			return &b[i]
		}
		if c := a.coldness(a.use(e, now)); c > most {
			at, most = i, c
		}
	}
	return &b[at]
}

// use decodes an entry. A time a little ahead of now is that of a simultaneous access. One far ahead means that the time was set
// back, and counts as long ago: the key must not stay for that long.
func (a *Accesses) use(e entry, now int64) Use {
	u := Use{Idle: min(max(now-a.since, 0), timeMask), Count: firstCount}
	if e != 0 {
		u = Use{Idle: max((now+minute-int64(e&timeMask))&timeMask-minute, 0), Count: uint8(e >> timeBits)}
	}
	if period := int64(a.settings.DecayMinutes); period > 0 {
		u.Count -= uint8(min((now/minute-(now-u.Idle)/minute)/period, int64(u.Count)))
	}
	return u
}

// coldness is higher for the key that is evicted first.
func (a *Accesses) coldness(u Use) uint64 {
	if a.settings.Order == LeastFrequent {
		return uint64(math.MaxUint8-u.Count)<<timeBits | uint64(u.Idle)
	}
	return uint64(u.Idle)
}

// mix returns a number whose highest bits depend on all bits of x.
func mix(x uint64) uint64 {
	const golden = 0x9e3779b97f4a7c15
	x *= golden
	return (x ^ x>>32) * golden
}

// Tracker holds a node's table while the policy needs one.
type Tracker struct {
	// Bytes is the size of the table; 0 means 256 KiB. It must be set before the first call.
	Bytes int
	table atomic.Pointer[Accesses]
}

const defaultBytes = 256 << 10

// Accesses returns the table, or nil if the policy needs none or t is nil.
func (t *Tracker) Accesses() *Accesses {
	if t == nil {
		return nil
	}
	return t.table.Load()
}

// Configure makes or frees the table. A change between LRU and LFU keeps its content.
func (t *Tracker) Configure(s Settings, now int64) {
	switch old := t.table.Load(); {
	case s.Order != LeastRecent && s.Order != LeastFrequent:
		t.table.Store(nil)
	case old == nil:
		size := t.Bytes
		if size == 0 {
			size = defaultBytes
		}
		t.table.Store(&Accesses{s, now, make([]bucket, max(size/(len(bucket{})*BytesPerKey), 1))})
	case old.settings != s:
		t.table.Store(&Accesses{s, old.since, old.buckets})
	}
}
