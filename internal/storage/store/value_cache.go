package store

import (
	"bytes"
	"runtime"
	"slices"
	"sort"
	"strings"
	"sync"
	"sync/atomic"
	"unsafe"
	"weak"

	"github.com/quorddb/quord/internal/base/prefetch"
)

// valueCache is a cache of state values in memory, in front of Pebble. A hit costs a hash and a short lock, and no
// allocation.
//
// The cache must not return a value older than one that was visible before the read began. This follows from:
//
// Invariant: an entry that is not pending holds the value that Pebble currently has for its key.
//
// Writer (one at a time: a checkpoint). hide marks the entry of each key that it writes as pending, under the lock of its
// shard, and makes the version of the key's stripe odd. Then Pebble commits. Then end removes the marks, because the
// entries now hold the committed values, and makes the versions even. So reads of these keys miss the cache from before
// the commit until after it, and go to Pebble. No other checkpoint commits between the commit and end, so the entries
// agree with Pebble.
//
// Reader. After a miss, the reader remembers the version of the key's stripe and reads from Pebble. It may insert the
// value only if that version is even and unchanged, which it checks under the lock of the shard. Then no Write to the
// stripe was running between the two checks, so Pebble still has this value. A Write that starts later finds the entry
// and marks it.
//
// A checkpoint with DeleteRanges does the same with one version for all keys (ranges). hideRanges makes the version odd
// and then removes the entries in the ranges. If a reader checked the version before, the removal finds
// its entry; if it checks afterwards, the insertion is refused. Keys that are set after a range are pending until end,
// like all others.
//
// Bounds: each shard has an equal share of the memory and evicts entries with the CLOCK algorithm. A new entry has no
// second chance until its first hit, so a scan of cold keys does not evict hot ones. A written value that is not in the
// cache is added only while there is room, so a client that writes millions of elements does not evict the values that
// others read. The cache does not keep a value longer than maxCachedValue alive. But while a reader holds such a value,
// other readers get the same copy.
type valueCache struct {
	shards   []shard
	mask     uint64
	maxValue int
	// ranges is odd while a checkpoint with a DeleteRange is running.
	ranges atomic.Uint64
	// long is a bitmap over the hashes of keys that had a value longer than maxValue.
	long [longBits / 64]atomic.Uint64
}

const (
	maxCachedValue = 64 << 10
	maxShards      = 64
	minShardBytes  = 256 << 10
	stripes        = 64
	longBits       = 1 << 20
	// maxLocked is the number of entries that are looked at or changed at once while readers of the shard wait.
	maxLocked    = 256
	maxLongReads = 2
	// entryCost is the estimated memory of an entry in addition to key and value, in bytes: the entry itself, and its
	// places in the hash table and the clock.
	entryCost = 180
)

type shard struct {
	mu sync.Mutex
	// All below is guarded by mu.
	entries hashTable[cacheEntry]
	clock   []*cacheEntry
	// buckets holds the first entry of each bucket (bucketOf), so that a DeleteRange looks only at the entries of its buckets.
	buckets map[uint32]*cacheEntry
	hand    int
	bytes   int64
	limit   int64
	// versions holds one version for each stripe. It is odd while a Write to the stripe is running.
	versions [stripes]uint64
	// pending holds the entries that hide has marked.
	pending      []*cacheEntry
	hits, misses uint64
}

type cacheEntry struct {
	key   string
	value []byte
	// reader refers to a long value of size bytes while a reader uses it. Then value is nil.
	reader weak.Pointer[byte]
	size   int
	// clockIndex is the index in the clock of the shard, or -1 after the entry was removed.
	clockIndex int
	// next and previous are the neighbours in the bucket.
	next, previous *cacheEntry
	// used is set by a hit and cleared by the hand of the clock.
	used bool
	// pending hides the entry while a Write changes it. gone is set if the entry must be removed afterwards.
	pending, gone bool
}

func (e *cacheEntry) cost() int64 { return int64(len(e.key)+len(e.value)) + entryCost }

// ticket proves to insert that a value read after a miss is still current.
type ticket struct {
	hash, version, ranges uint64
}

// newValueCache returns a cache of the given size in bytes. If bytes is not positive, it returns nil, which is a valid
// cache that keeps nothing.
func newValueCache(bytes int64) *valueCache {
	if bytes <= 0 {
		return nil
	}
	n := 1
	for n < maxShards && bytes/int64(2*n) >= minShardBytes {
		n *= 2
	}
	limit := bytes / int64(n)
	c := &valueCache{
		shards: make([]shard, n), mask: uint64(n - 1),
		maxValue: int(min(maxCachedValue, limit/8)),
	}
	for i := range c.shards {
		c.shards[i].buckets = make(map[uint32]*cacheEntry)
		c.shards[i].limit = limit
	}
	return c
}

func (c *valueCache) shard(hash uint64) *shard { return &c.shards[hash&c.mask] }

// stripe returns the stripe of a hash. It uses other bits than shard and hashTable.
func stripe(hash uint64) uint64 { return hash >> 8 % stripes }

// get returns the value of key, or a ticket for insert if the cache does not have it.
func (c *valueCache) get(key []byte) ([]byte, ticket, bool) {
	if c == nil {
		return nil, ticket{}, false
	}
	hash := hashOf(key)
	s := c.shard(hash)
	s.mu.Lock()
	if e := s.find(key, hash); e != nil && !e.pending {
		v := e.value
		if e.size > 0 {
			v = e.long()
		}
		if v != nil || e.size == 0 {
			e.used = true
			s.hits++
			s.mu.Unlock()
			return v, ticket{hash: hash}, true
		}
	}
	s.misses++
	t := ticket{hash: hash, version: s.versions[stripe(hash)], ranges: c.ranges.Load()}
	s.mu.Unlock()
	return nil, t, false
}

// insert adds a value to the cache, which takes ownership of it. It does nothing if a Write may have changed the key
// since the ticket was issued.
func (c *valueCache) insert(t ticket, key, value []byte) {
	if c == nil {
		return
	}
	long := len(value) > c.maxValue
	if long {
		c.noteLong(t.hash)
	}
	if t.version&1 != 0 || t.ranges&1 != 0 {
		return
	}
	s := c.shard(t.hash)
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.versions[stripe(t.hash)] != t.version || c.ranges.Load() != t.ranges {
		return
	}
	if e := s.find(key, t.hash); e != nil {
		if long && e.size > 0 && e.long() == nil {
			e.reader, e.size = weak.Make(&value[0]), len(value)
		}
		return // another reader was faster
	}
	e := &cacheEntry{key: string(key), value: value}
	if long {
		e.value, e.reader, e.size = nil, weak.Make(&value[0]), len(value)
	}
	s.add(e, t.hash)
	s.shrink(e)
}

// long returns the long value of an entry, or nil if no reader holds it any more.
func (e *cacheEntry) long() []byte {
	if first := e.reader.Value(); first != nil {
		return unsafe.Slice(first, e.size)
	}
	return nil
}

func (c *valueCache) noteLong(hash uint64) {
	bit := hash >> 16 % longBits
	c.long[bit/64].Or(1 << (bit % 64))
}

// maybeLong reports whether the key with this hash may have a long value.
func (c *valueCache) maybeLong(hash uint64) bool {
	if c == nil {
		return false
	}
	bit := hash >> 16 % longBits
	return c.long[bit/64].Load()&(1<<(bit%64)) != 0
}

// hide marks the entry of a key as pending and sets its new value; nil means that the key is deleted. The caller must call
// it before the commit, and end afterwards. The cache refers to key and value if they are long. It copies short ones, because they may
// share their memory with many others. A key without an entry gets one only with admit.
func (c *valueCache) hide(key string, value []byte, admit bool) {
	if c == nil {
		return
	}
	hash := hashOf(bytesOf(key))
	keep := value != nil
	if len(value) > c.maxValue {
		c.noteLong(hash)
		keep, value = false, nil
	}
	s := c.shard(hash)
	s.mu.Lock()
	defer s.mu.Unlock()
	s.versions[stripe(hash)] |= 1
	e := s.find(bytesOf(key), hash)
	short := keep && len(key)+len(value) <= maxPair
	switch {
	case e != nil:
		if short {
			value = bytes.Clone(value)
		}
		s.bytes += int64(len(value) - len(e.value))
		e.value, e.reader, e.size, e.gone = value, weak.Pointer[byte]{}, 0, !keep
	case admit && keep && s.bytes+int64(len(key)+len(value))+entryCost <= s.limit:
		if short {
			key, value = strings.Clone(key), bytes.Clone(value)
		}
		e = &cacheEntry{key: key, value: value}
		s.add(e, hash)
	default:
		return
	}
	if !e.pending {
		e.pending = true
		s.pending = append(s.pending, e)
	}
	s.shrink(e)
}

// hideRanges removes the entries with keys in the ranges, which are about to be deleted. Each list is ordered, and its ranges do
// not overlap. The caller must call it at most once, before hide, and end after the commit.
func (c *valueCache) hideRanges(lists ...[]keyRange) {
	lists = slices.DeleteFunc(lists, func(l []keyRange) bool { return len(l) == 0 })
	if c == nil || len(lists) == 0 {
		return
	}
	c.ranges.Add(1)
	for i := range c.shards {
		c.shards[i].removeRanges(lists)
		runtime.Gosched()
	}
}

// removeRanges removes the entries with keys in the ranges. It looks at maxLocked entries at a time. No other goroutine adds or removes
// entries meanwhile.
func (s *shard) removeRanges(lists [][]keyRange) {
	s.mu.Lock()
	defer s.mu.Unlock()
	looked := 0
	for id, e := range s.buckets {
		if !slices.ContainsFunc(lists, func(l []keyRange) bool { return touchesBucket(l, id) }) {
			continue
		}
		for e != nil {
			if looked++; looked%maxLocked == 0 {
				s.mu.Unlock()
				s.mu.Lock()
			}
			next := e.next
			if slices.ContainsFunc(lists, func(l []keyRange) bool { return within(l, e.key) }) {
				s.remove(e)
			}
			e = next
		}
	}
}

// touchesBucket reports whether one of the ranges may have keys of a bucket.
func touchesBucket(ranges []keyRange, id uint32) bool {
	i := sort.Search(len(ranges), func(i int) bool { return bucketOf(ranges[i].upper) >= id })
	return i < len(ranges) && bucketOf(ranges[i].lower) <= id
}

// end makes the entries visible that hide has marked.
func (c *valueCache) end() {
	if c == nil {
		return
	}
	for i := range c.shards {
		for s := &c.shards[i]; !s.show(); {
		}
	}
	if c.ranges.Load()&1 != 0 {
		c.ranges.Add(1)
	}
}

// show makes up to maxLocked pending entries visible. It returns true when there are no more, and readers may insert
// values again.
func (s *shard) show() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	left := max(0, len(s.pending)-maxLocked)
	for _, e := range s.pending[left:] {
		switch {
		case e.clockIndex < 0: // evicted since
		case e.gone:
			s.remove(e)
		default:
			e.pending = false
		}
	}
	clear(s.pending[left:]) // do not keep evicted entries alive
	s.pending = s.pending[:left]
	if left > 0 {
		return false
	}
	if cap(s.pending) > maxLocked {
		s.pending = nil
	}
	for i := range s.versions {
		s.versions[i] += s.versions[i] & 1
	}
	return true
}

// find returns the entry of a key with its hash, or nil.
func (s *shard) find(key []byte, hash uint64) *cacheEntry {
	return s.entries.find(hash, func(e *cacheEntry) bool {
		prefetch.Bytes(e.value) // the caller is about to read it
		return e.key == string(key)
	})
}

func (s *shard) add(e *cacheEntry, hash uint64) {
	e.clockIndex = len(s.clock)
	s.clock = append(s.clock, e)
	s.entries.add(hash, e)
	id := bucketOf(e.key)
	if e.next = s.buckets[id]; e.next != nil {
		e.next.previous = e
	}
	s.buckets[id] = e
	s.bytes += e.cost()
}

func (s *shard) remove(e *cacheEntry) {
	last := len(s.clock) - 1
	moved := s.clock[last]
	s.clock[e.clockIndex], moved.clockIndex = moved, e.clockIndex
	s.clock[last] = nil
	s.clock = s.clock[:last]
	e.clockIndex = -1
	s.entries.remove(hashOf(bytesOf(e.key)), e)
	if e.next != nil {
		e.next.previous = e.previous
	}
	switch id := bucketOf(e.key); {
	case e.previous != nil:
		e.previous.next = e.next
	case e.next != nil:
		s.buckets[id] = e.next
	default:
		delete(s.buckets, id)
	}
	e.next, e.previous = nil, nil
	s.bytes -= e.cost()
}

// shrink evicts entries until the shard is within its limit. It evicts newest, the entry that needs the room, only if
// no other is left. It terminates, because the first round of the hand clears used everywhere.
func (s *shard) shrink(newest *cacheEntry) {
	for s.bytes > s.limit && len(s.clock) > 0 {
		if s.hand >= len(s.clock) {
			s.hand = 0
		}
		switch e := s.clock[s.hand]; {
		case e == newest && len(s.clock) > 1:
		case e.used:
			e.used = false
		default:
			s.remove(e) // the last entry takes its place, and stays for a whole round of the hand
		}
		s.hand++
	}
}

// metrics adds up the metrics of all shards.
func (c *valueCache) metrics() ValueCacheMetrics {
	var m ValueCacheMetrics
	if c == nil {
		return m
	}
	for i := range c.shards {
		s := &c.shards[i]
		s.mu.Lock()
		m.Entries += len(s.clock)
		m.Bytes += s.bytes
		m.LimitBytes += s.limit
		m.Hits += s.hits
		m.Misses += s.misses
		s.mu.Unlock()
	}
	return m
}
