package overlay

import (
	"math/bits"
	"sync/atomic"
)

// bucketSet holds the numbers of the buckets of a memtable, in order. So a scan takes no time for the buckets outside its range, of which
// a busy memtable has tens of thousands. One goroutine adds buckets. A bucket is added or removed under the lock of its shard, and read
// without it. The zero value is empty.
type bucketSet [256]atomic.Pointer[bucketBits] // by the first byte of the keys

type bucketBits [1 << 16 / 64]atomic.Uint64

// lastBucket is the highest result of memkey.Bucket.
const lastBucket = 1<<24 - 1

func (s *bucketSet) add(id uint32) {
	words := s[id>>16].Load()
	if words == nil {
		words = new(bucketBits)
		s[id>>16].Store(words)
	}
	if word, bit := &words[uint16(id)/64], uint64(1)<<(id%64); word.Load()&bit == 0 {
		word.Or(bit)
	}
}

// remove removes a bucket that the set has, or has had.
func (s *bucketSet) remove(id uint32) { s[id>>16].Load()[uint16(id)/64].And(^(1 << (id % 64))) }

// each calls fn for the buckets from first to last, in ascending order. fn may remove its bucket.
func (s *bucketSet) each(first, last uint32, fn func(id uint32)) {
	last = min(last, lastBucket)
	for start := first &^ 63; start <= last; start += 64 {
		words := s[start>>16].Load()
		if words == nil {
			start |= 1<<16 - 64 // the last word of this first byte
			continue
		}
		for word := words[uint16(start)/64].Load(); word != 0; word &= word - 1 {
			if id := start + uint32(bits.TrailingZeros64(word)); id >= first && id <= last {
				fn(id)
			}
		}
	}
}
