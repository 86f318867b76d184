package eviction

import (
	"cmp"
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
	settings Settings // their Order decides which key a full bucket forgets
	since    int64
	buckets  []bucket // none if no policy needs them
	cluster  Order    // Never unless the cluster's policy needs accesses
	scopes   []Scope  // the most specific first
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
	b, at, most := a.bucket(k), 0, Rank(0)
	for i := range b {
		e := entry(b[i].Load())
		if e == 0 {
			return &b[i]
		}
		if c := a.use(e, now).rank(a.settings.Order); c > most {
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

// rank returns the rank of a key. One that the table lacks has the longest idle time, because the tables of nodes differ in age.
func (a *Accesses) rank(k Key, by Order, now int64) Rank {
	_, e := a.find(k)
	u := a.use(e, now)
	if e == 0 {
		u.Idle = timeMask
	}
	return u.rank(by)
}

func (u Use) rank(by Order) Rank {
	if by == LeastFrequent {
		return Rank(math.MaxUint8-u.Count)<<timeBits | Rank(u.Idle)
	}
	return Rank(u.Idle)
}

// mix returns a number whose highest bits depend on all bits of x.
func mix(x uint64) uint64 {
	const golden = 0x9e3779b97f4a7c15
	x *= golden
	return (x ^ x>>32) * golden
}

// Tracker holds a node's table while a policy needs one, or there are scopes.
type Tracker struct {
	// Bytes is the size of the table; 0 means 256 KiB. It must be set before the first call.
	Bytes int
	table atomic.Pointer[Accesses]
}

const defaultBytes = 256 << 10

// Accesses returns the table, or nil if none is needed or t is nil.
func (t *Tracker) Accesses() *Accesses {
	if t == nil {
		return nil
	}
	return t.table.Load()
}

// Configure makes or frees the table, for the settings of the cluster and for scopes, the most specific first. A change between LRU
// and LFU keeps its content. If both are in use, a full table forgets the keys that were used longest ago.
func (t *Tracker) Configure(s Settings, now int64, scopes ...Scope) {
	next := &Accesses{settings: s, since: now, scopes: scopes}
	if s.Order.NeedsAccesses() {
		next.cluster = s.Order
	}
	next.settings.Order = next.cluster
	for _, scope := range scopes {
		if scope.Order.NeedsAccesses() && next.settings.Order != LeastRecent {
			next.settings.Order = scope.Order
		}
	}
	switch old := t.table.Load(); {
	case next.settings.Order == Never && len(scopes) == 0:
		next = nil
	case next.settings.Order == Never:
	case old != nil && old.buckets != nil:
		next.since, next.buckets = old.since, old.buckets
	default:
		next.buckets = make([]bucket, max(cmp.Or(t.Bytes, defaultBytes)/(len(bucket{})*BytesPerKey), 1))
	}
	t.table.Store(next)
}
