package store

import (
	"context"
	"math/bits"
	"sync/atomic"

	"github.com/cockroachdb/pebble/v2"
	"github.com/quorddb/quord/internal/base/prefetch"
	"github.com/quorddb/quord/internal/storage/store/memkey"
)

// Each write of a new key first looks for its old value. Pebble takes microseconds to find that there is none, so a Bloom filter of all
// its keys answers first.
//
// Invariant: while there is a filter, it has every key of the state in Pebble. Only checkpoints and ingestions add such keys. They add them to the
// filter before they commit, or drop it. A store that is empty at its start begins with an empty filter. Any other begins without one, and a
// filter that is full is dropped. Reclaim builds a new one from Pebble's keys, once the lookups of absent keys have cost as much.
// If these keys do not fit, it builds a larger one, as far as the memory allows.

// storedKeys knows keys that Pebble does not have.
type storedKeys struct {
	bytes  atomic.Int64              // of the present or the next filter; 0 means that there is never one
	most   int64                     // the bound of bytes
	filter atomic.Pointer[keyFilter] // nil if there is none
	// next is the filter that is being built, or nil. Guarded by checkpointer.running.
	next *keyFilter
	// missed counts the lookups in Pebble that have found no key, since the last attempt to build a filter.
	missed atomic.Int64
}

const (
	// The filter takes at most one filterShare of Config.ValueCacheBytes. It begins with at most firstFilterBytes, and grows by
	// filterGrowth. It is full with bitsPerKey, and then lets about one of 80 absent keys pass.
	filterShare      = 16
	firstFilterBytes = 8 << 20
	filterGrowth     = 4
	bitsPerKey       = 12
	// minMissed is the number of lookups that are worth a new filter, and bytesPerMiss the size of the tables that is worth one more.
	minMissed    = 10_000
	bytesPerMiss = 256
)

// init sets the sizes that go with a cache of values.
func (k *storedKeys) init(cache int64) {
	k.most = max(cache, 0) / filterShare &^ 7
	k.bytes.Store(min(k.most, firstFilterBytes))
}

// beginEmpty is called at the start if Pebble has no keys.
func (k *storedKeys) beginEmpty() {
	if k.most > 0 {
		k.filter.Store(&keyFilter{size: k.bytes.Load() / 8})
	}
}

// lacks reports whether Pebble is known not to have the key with this hash.
func (k *storedKeys) lacks(hash uint64) bool {
	f := k.filter.Load()
	return f != nil && !f.mayHave(hash)
}

// add adds a key that a checkpoint is about to commit.
func (k *storedKeys) add(hash uint64) {
	if f := k.filter.Load(); f != nil && !f.add(hash) {
		k.filter.Store(nil)
	}
	if k.next != nil {
		k.next.add(hash) // the builder notices if it is full
	}
}

// renewFilter builds a new filter if that is worth its cost. The caller must have entered s.reads.
func (s *Store) renewFilter(ctx context.Context) {
	k := &s.keys
	if missed := k.missed.Load(); k.most == 0 || missed < minMissed || missed < s.tableBytes()/bytesPerMiss {
		return
	}
	k.missed.Store(0)
	for {
		f, it := s.beginFilter()
		s.endFilter(f.fill(ctx, it))
		if k.filter.Load() == f || f.hasRoom() || k.bytes.Load() == k.most {
			return
		}
		k.bytes.Store(min(filterGrowth*k.bytes.Load(), k.most))
	}
}

// beginFilter returns an empty filter that gets the keys of all later checkpoints, and an iterator over those of all earlier ones. The
// iterator is nil if Pebble cannot be read.
func (s *Store) beginFilter() (*keyFilter, *pebble.Iterator) {
	s.checkpointer.running.Lock()
	defer s.checkpointer.running.Unlock()
	f := &keyFilter{size: s.keys.bytes.Load() / 8}
	s.keys.next = f
	it, _ := newIter(s.db, nil, nil) // the readers of the keys get the error
	return f, it
}

// endFilter puts the filter of beginFilter into service if it is complete.
func (s *Store) endFilter(complete bool) {
	s.checkpointer.running.Lock()
	defer s.checkpointer.running.Unlock()
	if complete {
		s.keys.filter.Store(s.keys.next)
	}
	s.keys.next = nil
}

// keyFilter is a Bloom filter in which all bits of a key are in one word, so a lookup misses the processor's cache once. Any goroutine
// may use it.
type keyFilter struct {
	size  int64                           // number of words
	words atomic.Pointer[[]atomic.Uint64] // nil until the first key, so that an empty store needs no memory
	keys  atomic.Int64                    // number of keys that have set a bit
}

// bitsOf returns the word of a hash, from its highest bits, and the bits in that word, from its lowest ones.
func bitsOf(words []atomic.Uint64, hash uint64) (word *atomic.Uint64, mask uint64) {
	i, _ := bits.Mul64(hash, uint64(len(words)))
	return &words[i], 1<<(hash%64) | 1<<(hash>>6%64) | 1<<(hash>>12%64) | 1<<(hash>>18%64) | 1<<(hash>>24%64)
}

// mayHave returns false only if no key with this hash was added.
func (f *keyFilter) mayHave(hash uint64) bool {
	words := f.words.Load()
	if words == nil {
		return false
	}
	word, mask := bitsOf(*words, hash)
	return word.Load()&mask == mask
}

func (f *keyFilter) prefetch(hash uint64) {
	if words := f.words.Load(); words != nil {
		word, _ := bitsOf(*words, hash)
		prefetch.Value(word)
	}
}

// add adds the key with this hash, and reports whether the filter has room for more.
func (f *keyFilter) add(hash uint64) (room bool) {
	if f.words.Load() == nil {
		words := make([]atomic.Uint64, f.size)
		f.words.CompareAndSwap(nil, &words)
	}
	if word, mask := bitsOf(*f.words.Load(), hash); word.Load()&mask != mask {
		word.Or(mask)
		f.keys.Add(1)
	}
	return f.hasRoom()
}

func (f *keyFilter) hasRoom() bool { return f.keys.Load() <= f.size*64/bitsPerKey }

// fill adds the keys of an iterator, and closes it. It returns false if there are too many, if some cannot be read, or if ctx ends.
func (f *keyFilter) fill(ctx context.Context, it *pebble.Iterator) (complete bool) {
	if it == nil {
		return false
	}
	more := it.First()
	for more && ctx.Err() == nil && f.add(memkey.Hash(it.Key()[1:])) {
		more = it.Next()
	}
	return it.Close() == nil && !more
}
