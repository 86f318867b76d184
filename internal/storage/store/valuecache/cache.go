package valuecache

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
	"github.com/quorddb/quord/internal/storage/store/memkey"
)

// Cache is the cache of values. A nil Cache keeps nothing.
type Cache struct {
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
	maxLocked = 256
	// EntryCost is the estimated memory of an entry in addition to key and value, in bytes: the entry itself, and its
	// places in the hash table and the clock.
	EntryCost = 180
	// ShortCost is the same for a short pair.
	ShortCost = pairHead + cellBytes
	// chunksPerShard is the least number of chunks for which a shard has room. It evicts a chunk at a time.
	chunksPerShard = 16
	// maxSecondChances is the number of chunks whose used pairs one eviction keeps. It bounds the time for which readers wait.
	maxSecondChances = 16
)

type shard struct {
	mu sync.Mutex
	// All below is guarded by mu.
	short   slab
	entries memkey.Table[cacheEntry]
	clock   []*cacheEntry
	// buckets holds the first entry of each bucket (memkey.Bucket), so that a DeleteRange looks only at the entries of its buckets.
	buckets map[uint32]*cacheEntry
	hand    int
	// lead is the part of a round by which the eviction in short is ahead of hand. Both go round at the same pace.
	lead  float64
	bytes int64 // of the entries
	limit int64 // of the entries and short
	// pushedOut adds up by how much the shard has exceeded its limit (limit.go).
	pushedOut int64
	// versions holds one version for each stripe. It is odd while a Write to the stripe is running.
	versions     [stripes]uint64
	hits, misses uint64
}

type cacheEntry struct {
	key   string
	value []byte
	// reader refers to a long value of size bytes while a reader uses it. Then value is nil.
	reader weak.Pointer[byte]
	size   int
	// clockIndex is the index in the clock of the shard.
	clockIndex int
	// next and previous are the neighbours in the bucket.
	next, previous *cacheEntry
	// used is set by a hit and cleared by the hand of the clock.
	used bool
	// plain is set if the entry knows only that the value is plain and has size bytes (InsertLength).
	plain bool
}

func (e *cacheEntry) cost() int64 { return int64(len(e.key)+len(e.value)) + EntryCost }

// Ticket proves to Insert that a value read after a miss is still current.
type Ticket struct {
	hash, version, ranges uint64
	// Length is that of a plain value if the cache has only that, and otherwise 0.
	Length int
}

// New returns a cache of the given size in bytes. If bytes is not positive, it returns nil, which is a valid
// cache that keeps nothing.
func New(bytes int64) *Cache {
	if bytes <= 0 {
		return nil
	}
	n := 1
	for n < maxShards && bytes/int64(2*n) >= minShardBytes {
		n *= 2
	}
	limit := bytes / int64(n)
	c := &Cache{
		shards: make([]shard, n), mask: uint64(n - 1),
		maxValue: int(min(maxCachedValue, limit/8)),
	}
	for i := range c.shards {
		c.shards[i].buckets = make(map[uint32]*cacheEntry)
		c.shards[i].limit = limit
		c.shards[i].short.chunkBytes = int(min(limit/chunksPerShard, maxChunkBytes))
	}
	return c
}

func (c *Cache) shard(hash uint64) *shard { return &c.shards[hash&c.mask] }

// stripe returns the stripe of a hash. It uses other bits than shard and memkey.Table.
func stripe(hash uint64) uint64 { return hash >> 8 % stripes }

// Get returns the value of key, or a ticket for Insert if the cache does not have it.
func (c *Cache) Get(key []byte) ([]byte, Ticket, bool) {
	if c == nil {
		return nil, Ticket{}, false
	}
	hash := memkey.Hash(key)
	s := c.shard(hash)
	s.mu.Lock()
	if i := s.short.find(key, hash); i >= 0 {
		v := s.short.use(i)
		s.hits++
		s.mu.Unlock()
		return v, Ticket{hash: hash}, true
	}
	length := 0
	if e := s.find(key, hash); e != nil && e.plain {
		length = e.size
	} else if e != nil {
		v := e.value
		if e.size > 0 {
			v = e.long()
		}
		if v != nil || e.size == 0 {
			e.used = true
			s.hits++
			s.mu.Unlock()
			return v, Ticket{hash: hash}, true
		}
	}
	s.misses++
	t := Ticket{hash: hash, version: s.versions[stripe(hash)], ranges: c.ranges.Load(), Length: length}
	s.mu.Unlock()
	return nil, t, false
}

// Insert adds a value to the cache, which takes ownership of it. It does nothing if a Write may have changed the key
// since the ticket was issued.
func (c *Cache) Insert(t Ticket, key, value []byte) {
	if c == nil {
		return
	}
	long := len(value) > c.maxValue
	if long {
		c.noteLong(t.hash)
	}
	s := c.shard(t.hash)
	s.mu.Lock()
	defer s.mu.Unlock()
	if !c.honours(t) {
		return
	}
	if e := s.find(key, t.hash); e != nil && e.plain {
		s.remove(e)
	} else if e != nil {
		if long && e.size > 0 && e.long() == nil {
			e.reader, e.size = weak.Make(&value[0]), len(value)
		}
		return // another reader was faster
	}
	if s.short.takes(key, value) {
		if s.short.find(key, t.hash) < 0 {
			s.short.add(t.hash, key, value)
			s.shrink(nil)
		}
		return
	}
	e := &cacheEntry{key: string(key), value: value}
	if long {
		e.value, e.reader, e.size = nil, weak.Make(&value[0]), len(value)
	}
	s.add(e, t.hash)
	s.shrink(e)
}

// honours reports whether no Write can have changed the key of a ticket since it was issued. The lock of its shard is held.
func (c *Cache) honours(t Ticket) bool {
	return t.version&1 == 0 && t.ranges&1 == 0 && c.shard(t.hash).versions[stripe(t.hash)] == t.version && c.ranges.Load() == t.ranges
}

// long returns the long value of an entry, or nil if no reader holds it any more.
func (e *cacheEntry) long() []byte {
	if first := e.reader.Value(); first != nil {
		return unsafe.Slice(first, e.size)
	}
	return nil
}

// Longest returns the length of the longest value that the cache keeps. For a nil cache it returns that of a large cache.
func (c *Cache) Longest() int {
	if c == nil {
		return maxCachedValue
	}
	return c.maxValue
}

// NoteLength tells MaybeLong of a value that reaches Pebble without Update.
func (c *Cache) NoteLength(hash uint64, length int) {
	if c != nil && length > c.maxValue {
		c.noteLong(hash)
	}
}

func (c *Cache) noteLong(hash uint64) {
	bit := hash >> 16 % longBits
	c.long[bit/64].Or(1 << (bit % 64))
}

// MaybeLong reports whether the key of a ticket may have a value that is longer than Longest.
func (c *Cache) MaybeLong(t Ticket) bool {
	if c == nil {
		return false
	}
	bit := t.hash >> 16 % longBits
	return c.long[bit/64].Load()&(1<<(bit%64)) != 0
}

// Update sets the new value of a key; nil means that the key is deleted. The caller must call it before the commit, and End
// afterwards. The cache refers to key and value if they are long. It copies short ones, because they may share their memory with many
// others. A key that the cache lacks is added only with admit. Update reports whether the cache had the key.
func (c *Cache) Update(key string, value []byte, admit bool) (had bool) {
	if c == nil {
		return false
	}
	name := memkey.Bytes(key)
	hash := memkey.Hash(name)
	if len(value) > c.maxValue {
		c.noteLong(hash)
		value = nil
	}
	s := c.shard(hash)
	s.mu.Lock()
	defer s.mu.Unlock()
	s.versions[stripe(hash)] |= 1
	short, used := value != nil && s.short.takes(name, value), false
	if i := s.short.find(name, hash); i >= 0 && short {
		s.short.replace(i, name, value)
		s.shrink(nil)
		return true
	} else if i >= 0 {
		had = true
		s.short.remove(i)
	} else if e := s.find(name, hash); e != nil {
		had, used = true, e.used
		s.remove(e)
	} else if !admit || s.size()+max(int64(len(key)+len(value))+EntryCost, s.short.growth()) > s.limit {
		return false
	}
	var e *cacheEntry
	switch {
	case short:
		s.short.add(hash, name, value)
	case value != nil:
		if len(key)+len(value) <= memkey.MaxPacked {
			key, value = strings.Clone(key), bytes.Clone(value)
		}
		e = &cacheEntry{key: key, value: value, used: used}
		s.add(e, hash)
	}
	s.shrink(e)
	return had
}

// HideRanges removes the entries with keys in the ranges, which are about to be deleted. Each list is ordered, and its ranges do
// not overlap. The caller must call it at most once, before Update, and End after the commit.
func (c *Cache) HideRanges(lists ...[]memkey.Range) {
	lists = slices.DeleteFunc(lists, func(l []memkey.Range) bool { return len(l) == 0 })
	if c == nil || len(lists) == 0 {
		return
	}
	c.ranges.Add(1)
	chains := chainsOf(lists)
	for i := range c.shards {
		c.shards[i].removeRanges(lists, chains)
		runtime.Gosched()
	}
}

// removeRanges removes the entries with keys in the ranges. It looks at maxLocked entries at a time. No other goroutine adds or removes
// entries meanwhile.
func (s *shard) removeRanges(lists [][]memkey.Range, chains *chainSet) {
	s.mu.Lock()
	defer s.mu.Unlock()
	looked := 0
	pause := func() {
		if looked++; looked%maxLocked == 0 {
			s.mu.Unlock()
			s.mu.Lock()
		}
	}
	deleted := func(key []byte) bool {
		name := memkey.String(key)
		return slices.ContainsFunc(lists, func(l []memkey.Range) bool { return memkey.Within(l, name) })
	}
	for id, e := range s.buckets {
		if !slices.ContainsFunc(lists, func(l []memkey.Range) bool { return touchesBucket(l, id) }) {
			continue
		}
		for e != nil {
			pause()
			next := e.next
			if deleted(memkey.Bytes(e.key)) {
				s.remove(e)
			}
			e = next
		}
	}
	s.short.removeIf(chains, deleted, pause)
}

// touchesBucket reports whether one of the ranges may have keys of a bucket.
func touchesBucket(ranges []memkey.Range, id uint32) bool {
	i := sort.Search(len(ranges), func(i int) bool { return memkey.Bucket(ranges[i].Upper) >= id })
	return i < len(ranges) && memkey.Bucket(ranges[i].Lower) <= id
}

// End lets readers insert values again, and frees the memory of removed pairs.
func (c *Cache) End() {
	if c == nil {
		return
	}
	for i := range c.shards {
		for s := &c.shards[i]; !s.end(); {
		}
	}
	if c.ranges.Load()&1 != 0 {
		c.ranges.Add(1)
	}
}

// end drops one chunk if the slab has much garbage. Otherwise it makes the versions even, and returns true.
func (s *shard) end() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.short.wasteful() {
		s.short.dropOldest(allPairs)
		return false
	}
	s.shrink(nil)
	for i := range s.versions {
		s.versions[i] += s.versions[i] & 1
	}
	return true
}

// find returns the entry of a key with its hash, or nil.
func (s *shard) find(key []byte, hash uint64) *cacheEntry {
	return s.entries.Find(hash, func(e *cacheEntry) bool {
		prefetch.Bytes(e.value) // the caller is about to read it
		return e.key == string(key)
	})
}

func (s *shard) add(e *cacheEntry, hash uint64) {
	e.clockIndex = len(s.clock)
	s.clock = append(s.clock, e)
	s.entries.Add(hash, e)
	id := memkey.Bucket(e.key)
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
	s.entries.Remove(memkey.Hash(memkey.Bytes(e.key)), e)
	if e.next != nil {
		e.next.previous = e.previous
	}
	switch id := memkey.Bucket(e.key); {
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

// size returns the memory of the shard.
func (s *shard) size() int64 { return s.bytes + s.short.bytes() }

// shrink evicts entries until the shard is within its limit. It evicts newest, the entry that needs the room, only if
// no other is left. It terminates, because the first round of the hand clears used everywhere.
func (s *shard) shrink(newest *cacheEntry) {
	if s.short.wasteful() {
		s.short.dropOldest(allPairs)
	}
	s.pushedOut += max(s.size()-s.limit, 0)
	for dropped := 0; s.size() > s.limit || len(s.short.chunks) >= maxChunks; {
		chunks, entries := len(s.short.chunks), len(s.clock)
		onlyNewest := entries == 1 && s.clock[0] == newest
		if chunks == 0 || entries == 0 || onlyNewest {
			s.lead = 0
		}
		if chunks == 0 || s.lead > 0 && chunks < maxChunks {
			s.lead -= 1 / float64(entries)
			s.moveHand(newest)
			continue
		}
		s.lead += 1 / float64(chunks)
		if dropped++; dropped <= maxSecondChances {
			s.short.dropOldest(usedPairs)
		} else {
			s.short.dropOldest(noPairs)
		}
	}
}

// moveHand evicts the entry at the hand, unless it is used or newest. There must be an entry.
func (s *shard) moveHand(newest *cacheEntry) {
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

// Metrics are the metrics of a Cache.
type Metrics struct {
	Entries           int
	Bytes, LimitBytes int64
	Hits, Misses      uint64
}

// Metrics adds up the metrics of all shards.
func (c *Cache) Metrics() Metrics {
	var m Metrics
	if c == nil {
		return m
	}
	for i := range c.shards {
		s := &c.shards[i]
		s.mu.Lock()
		m.Entries += len(s.clock) + s.short.len
		m.Bytes += s.size()
		m.LimitBytes += s.limit
		m.Hits += s.hits
		m.Misses += s.misses
		s.mu.Unlock()
	}
	return m
}

// InsertLength is like Insert for the length of a plain value.
func (c *Cache) InsertLength(t Ticket, key []byte, length int) {
	if c == nil {
		return
	}
	s := c.shard(t.hash)
	s.mu.Lock()
	defer s.mu.Unlock()
	if c.honours(t) && s.find(key, t.hash) == nil && s.short.find(key, t.hash) < 0 {
		e := &cacheEntry{key: string(key), size: length, plain: true}
		s.add(e, t.hash)
		s.shrink(e)
	}
}

// Peek is like Get, but neither counts the lookup nor marks the entry as used. It misses long values.
func (c *Cache) Peek(key []byte) (value []byte, ok bool) {
	if c == nil {
		return nil, false
	}
	hash := memkey.Hash(key)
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
