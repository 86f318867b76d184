package overlay

import (
	"bytes"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/quorddb/quord/internal/base/prefetch"
	"github.com/quorddb/quord/internal/storage/kv"
	"github.com/quorddb/quord/internal/storage/store/memkey"
)

// memtable holds changes of state that are in the journal but not yet in Pebble, which has memtables of its own. It
// keeps only the latest change of each key, so a key that is overwritten often is written to Pebble once. Apply changes
// the newest memtable; all others are immutable.
//
// A hash table finds a single key. For ordered scans there are also buckets: ordered maps of keys with the same first three
// bytes, which are the kind and the slot of a record. One ordered map of all keys would cost a dozen cache misses per
// update.
//
// A snapshot is identified by the number of its last Write, and ignores later changes. So a memtable keeps an
// overwritten change while an open snapshot may need it.
//
// One goroutine changes a memtable, and any number of goroutines read it. Each shard has its own lock. If a reader has
// seen that a DeleteRange removed one key, it must not see another key of the range. So deleteRange publishes the range
// before it removes the keys.
type memtable struct {
	shards [memtableShards]memtableShard
	used   bucketSet
	// tombstones holds the ranges that DeleteRange deleted in the memtables below and in Pebble. Changes in this memtable
	// are newer than that.
	tombstones rangeTombstones
	// lastRangeDelete is the number of the last Write with a DeleteRange.
	lastRangeDelete atomic.Uint64
	bytes           atomic.Int64
	// If there are runs, the memtable has nothing else, and never changes.
	runs     runs
	captured bool // by a checkpoint. Only the writer uses it.
	loaded   Load // only the writer uses it until captured is set
}

const (
	memtableShards = 64
	// ItemCost is the estimated memory of a change in addition to its key and value, in bytes.
	ItemCost = 150
)

type memtableShard struct {
	mu sync.RWMutex
	// All below is guarded by mu.
	items memkey.Table[item]
	// Invariant: each item is in its bucket, no bucket is empty, and memtable.used has exactly the buckets of all shards.
	buckets map[uint32]*bucket
	// forgot is the number of the last Write that has made the shard forget a key.
	forgot uint64
	// make is kv.Op.Make of the items with a recipe.
	make func(key, recipe []byte) []byte
}

// item is the latest change of a key, with older changes that an open snapshot may need. It is guarded by the lock of
// its shard.
type item struct {
	key   string // that of the latest change, which most callers store next to the value
	value []byte // nil if the key was deleted
	write uint64 // number of the Write
	older *item
	// born is the end of the number of the Write that has added the item. fresh is set if the key did not exist before that.
	born  uint32
	fresh bool
	// recipe is set if value is one (kv.Op.Make). The first reader replaces it with the value.
	recipe bool
	// place is the position in bucket.unsorted, plus 1, or 0 if the item is sorted.
	place uint16
}

// size returns the memory of the value.
func (i *item) size() int64 {
	if i.recipe {
		return int64(cap(i.value))
	}
	return int64(len(i.value))
}

// at returns the latest change up to the Write with this number, or nil.
func (i *item) at(number uint64) *item {
	for i != nil && i.write > number {
		i = i.older
	}
	return i
}

// find returns the item of a key with its hash, or nil. The caller holds mu.
func (s *memtableShard) find(key []byte, hash uint64) *item {
	return s.items.Find(hash, func(it *item) bool {
		prefetch.Bytes(it.value) // the caller is about to read it
		return it.key == string(key)
	})
}

// now is the number to read the latest state with.
const now = ^uint64(0)

func (l *memtable) shard(bucket uint32) *memtableShard { return &l.shards[bucket%memtableShards] }

// get returns the value of key after the Write with this number, or nil if the key was deleted. ok is false if the
// memtable has no change of the key.
func (l *memtable) get(key []byte, number uint64) (value []byte, ok bool) {
	if l.runs != nil {
		value, write, ok := l.runs.get(key)
		if !ok || write > number {
			return nil, false
		}
		return value, true
	}
	if value, _, ok := l.find(key, number); ok {
		return value, true
	}
	return nil, l.tombstones.covers(key, number)
}

// find returns the latest change of key up to the Write with this number, and the number of its Write. If there is none, ok is false and
// write is memtableShard.forgot. It ignores runs and deleted ranges.
func (l *memtable) find(key []byte, number uint64) (value []byte, write uint64, ok bool) {
	s := l.shard(memkey.Bucket(key))
	s.mu.RLock()
	it := s.find(key, memkey.Hash(key)).at(number)
	if it == nil {
		write = s.forgot
		s.mu.RUnlock()
		return nil, write, false
	}
	value, write = it.value, it.write
	if !it.recipe {
		s.mu.RUnlock()
		return value, write, true
	}
	makeValue := s.make
	s.mu.RUnlock()
	value = makeValue(key, value)
	s.mu.Lock()
	defer s.mu.Unlock()
	if it.recipe && it.write == write {
		l.bytes.Add(int64(len(value)) - it.size())
		it.value, it.recipe = value, false
	}
	return value, write, true
}

// has reports whether the memtable has an item for key. Only the goroutine that changes the memtable calls it, so it needs no lock.
func (l *memtable) has(key []byte) bool {
	s := l.shard(memkey.Bucket(key))
	return s.items.Len() > 0 && s.items.Find(memkey.Hash(key), func(it *item) bool { return it.key == string(key) }) != nil
}

// getAt returns the value of key at version, or nil if the key was deleted. ok is false if the memtable has no change
// of the key. It returns kv.ErrStaleVersion if a later Write has, or may have, changed the key.
func (l *memtable) getAt(version uint64, key []byte) (value []byte, ok bool, err error) {
	if l.runs != nil {
		value, write, ok := l.runs.get(key)
		if ok && write > version {
			return nil, false, kv.ErrStaleVersion
		}
		return value, ok, nil
	}
	value, write, ok := l.find(key, now)
	if !ok {
		// A DeleteRange may have removed the key. deleteRange stores lastRangeDelete first, so it is read last here. In the
		// opposite order, a Write that is not completely visible yet could delete the key for this read.
		ok = l.tombstones.covers(key, now)
		write = max(write, l.lastRangeDelete.Load())
	}
	if write > version {
		return nil, false, kv.ErrStaleVersion
	}
	return value, ok, nil
}

// apply applies the operations of a Write and keeps references to their bytes. It works backwards and skips operations
// that a later one overwrites, so that no reader sees an intermediate value. write is the number of the Write, and
// snapshot the number of the newest open snapshot, or 0.
func (l *memtable) apply(ops []kv.Op, write, snapshot uint64) {
	var later rangeTombstones // the ranges that later operations delete
	deletes := false
	for i := len(ops) - 1; i >= 0; i-- {
		if (len(ops)-1-i)%kv.MaxPrefetch == 0 && len(ops) > kv.MaxPrefetch {
			l.prefetchChanges(ops[max(i+1-kv.MaxPrefetch, 0) : i+1])
		}
		op := &ops[i]
		switch {
		case op.Kind == kv.DeleteRange:
			l.deleteRange(op.Key, op.Value, write, snapshot)
			if bytes.Compare(op.Key, op.Value) < 0 {
				later.add(memkey.Range{Lower: string(op.Key), Upper: string(op.Value), Write: write}, 0)
			}
		case later.covers(op.Key, write):
		case op.Kind == kv.Delete:
			l.set(op, nil, write, snapshot)
			deletes = true
		case op.Value == nil:
			l.set(op, []byte{}, write, snapshot)
		default:
			l.set(op, op.Value, write, snapshot)
		}
	}
	for i := 0; deletes && i < len(ops); i++ {
		if ops[i].Kind == kv.Delete {
			l.forget(ops[i].Key, write)
		}
	}
}

// forget removes a deleted key that nothing below the memtable has, unless a snapshot needs its old value.
func (l *memtable) forget(key []byte, write uint64) {
	id := memkey.Bucket(key)
	s, hash := l.shard(id), memkey.Hash(key)
	s.mu.RLock()
	it := s.find(key, hash)
	needed := it == nil || !it.fresh || it.value != nil || it.older != nil
	s.mu.RUnlock()
	if needed {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	l.remove(id, hash, it)
	s.forgot = write
	l.bytes.Add(-int64(len(key)) - ItemCost)
}

// remove removes an item from its shard, whose lock the caller holds.
func (l *memtable) remove(id uint32, hash uint64, it *item) {
	s := l.shard(id)
	s.items.Remove(hash, it)
	b := s.buckets[id]
	if b.remove(it); b.len() == 0 {
		delete(s.buckets, id)
		l.used.remove(id)
	}
}

func (l *memtable) set(op *kv.Op, value []byte, write, snapshot uint64) {
	key := memkey.String(op.Key) // the store owns it, and it does not change any more
	id, hash := memkey.Bucket(key), memkey.Hash(op.Key)
	s := l.shard(id)
	it := s.items.Find(hash, func(it *item) bool { return it.key == key })
	grown, full, recipe := int64(0), false, op.Make != nil
	s.mu.Lock()
	if recipe {
		s.make = op.Make
	}
	switch {
	case it == nil:
		if s.buckets == nil {
			s.buckets = make(map[uint32]*bucket)
		}
		it = &item{key: key, value: value, write: write, born: uint32(write), fresh: op.New, recipe: recipe}
		s.items.Add(hash, it)
		b := s.buckets[id]
		if b == nil {
			b = new(bucket)
			s.buckets[id] = b
			l.used.add(id)
		}
		b.add(it)
		grown, full = int64(len(key))+it.size()+ItemCost, len(b.unsorted) >= maxUnsorted
	case it.write != write:
		it.key, grown = key, it.change(value, recipe, write, snapshot)
	case it.born == uint32(write):
		it.fresh = op.New // the first operation of the Write tells
	}
	s.mu.Unlock()
	if grown != 0 {
		l.bytes.Add(grown)
	}
	if op.Loaded {
		l.loaded.add(op.Key, grown)
	}
	if full {
		s.sort(id)
	}
}

// maxShared is the maximum length of a value that may stay in memory because of its key.
const maxShared = 64

// name returns the key of an item for its bucket. Most callers store key and value in the same allocation, which is
// kept for the value. So name copies the key only if it would keep a long value in memory after the value is replaced.
func (i *item) name() string {
	if len(i.value) > maxShared {
		return strings.Clone(i.key)
	}
	return i.key
}

// change replaces the value of an item and returns by how many bytes the memtable grows.
func (i *item) change(value []byte, recipe bool, write, snapshot uint64) int64 {
	grown := -i.size()
	if older := i.older; i.write <= snapshot {
		i.older, grown = &item{value: i.value, recipe: i.recipe, write: i.write, older: older}, ItemCost
	} else if snapshot == 0 {
		i.older = nil
	}
	i.value, i.recipe, i.write = value, recipe, write
	return grown + i.size()
}

// deleteRange deletes [lower, upper) in this memtable, in those below and in Pebble. It keeps keys that the same Write
// sets after the range.
func (l *memtable) deleteRange(lower, upper []byte, write, snapshot uint64) {
	if bytes.Compare(lower, upper) >= 0 {
		return
	}
	l.lastRangeDelete.Store(write)
	l.bytes.Add(l.tombstones.add(memkey.Range{Lower: string(lower), Upper: string(upper), Write: write}, snapshot))
	var gone []*item
	first, last := bucketRange(lower, upper)
	l.buckets(first, last, func(s *memtableShard, id uint32) {
		s.sort(id)
		s.mu.Lock()
		defer s.mu.Unlock()
		gone = gone[:0]
		s.buckets[id].sorted.Ascend(string(lower), func(key string, it *item) bool {
			if key >= string(upper) {
				return false
			}
			switch {
			case it.write == write:
			case snapshot > 0:
				l.bytes.Add(it.change(nil, false, write, snapshot))
			default:
				gone = append(gone, it)
				l.bytes.Add(-int64(len(key)) - it.size() - ItemCost)
				it.recipe = false // a reader that is making the value must not count it
			}
			return true
		})
		for _, it := range gone {
			l.remove(id, memkey.Hash(memkey.Bytes(it.key)), it)
		}
	})
}

const (
	// maxRemoved is about how many keys a DeleteRange may remove from a memtable. To remove more takes so long that a new memtable is
	// better: there the range only hides them.
	maxRemoved = 16384
	// maxMemtables bounds the memtables that are made for this, because a read may have to look into all of them.
	maxMemtables = 8
)

// crowded reports whether the DeleteRanges among ops may have to sort or remove more than maxRemoved keys.
func (l *memtable) crowded(ops []kv.Op) bool {
	n := 0
	for i := range ops {
		if op := &ops[i]; op.Kind == kv.DeleteRange && bytes.Compare(op.Key, op.Value) < 0 && l.bytes.Load() > maxRemoved*ItemCost {
			first, last := bucketRange(op.Key, op.Value)
			l.buckets(first, last, func(s *memtableShard, id uint32) {
				s.mu.RLock()
				defer s.mu.RUnlock()
				n += s.buckets[id].len()
			})
		}
	}
	return n > maxRemoved
}

// bucketRange returns the first and the last bucket that may have keys in [lower, upper). An empty upper means no bound.
func bucketRange(lower, upper []byte) (first, last uint32) {
	if len(upper) == 0 {
		return memkey.Bucket(lower), lastBucket
	}
	return memkey.Bucket(lower), memkey.Bucket(upper)
}

// buckets calls fn for each bucket from first to last, in ascending order.
func (l *memtable) buckets(first, last uint32, fn func(s *memtableShard, id uint32)) {
	l.used.each(first, last, func(id uint32) { fn(l.shard(id), id) })
}

// len returns the number of changed keys that are not in runs.
func (l *memtable) len() (n int64) {
	for i := range l.shards {
		s := &l.shards[i]
		s.mu.RLock()
		n += int64(s.items.Len())
		s.mu.RUnlock()
	}
	return n
}

func (l *memtable) empty() bool { return l.bytes.Load() == 0 && l.tombstones.empty() }
