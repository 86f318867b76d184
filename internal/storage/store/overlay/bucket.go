package overlay

import (
	"slices"
	"strings"

	"github.com/quorddb/quord/internal/base/prefetch"
	"github.com/tidwall/btree"
)

const (
	// bucketDegree is small, because there are many buckets with few keys each.
	bucketDegree = 8
	// maxUnsorted bounds the keys of a bucket that wait to be sorted, and so the time for which they delay a scan.
	maxUnsorted = 2048
	// sortStep is the number of keys that are sorted while the readers of their shard wait.
	sortStep = 128
)

// bucket holds the items of a memtable whose keys have the same first three bytes. Most keys are scanned only by the checkpoint, so a new
// one waits in a list until a scan comes to its bucket. A bucket is guarded by the lock of its shard.
type bucket struct {
	// Invariant: each item is either in sorted or in unsorted.
	sorted   *btree.Map[string, *item] // nil before the first sort
	unsorted []*item
	room     [4]*item // the first memory of unsorted
}

func (b *bucket) len() int {
	if b.sorted == nil {
		return len(b.unsorted)
	}
	return b.sorted.Len() + len(b.unsorted)
}

func (b *bucket) add(it *item) {
	if b.unsorted == nil {
		b.unsorted = b.room[:0]
	}
	moves := len(b.unsorted) == cap(b.unsorted)
	if b.unsorted = append(b.unsorted, it); moves {
		clear(b.room[:])
	}
	it.place = uint16(len(b.unsorted))
}

func (b *bucket) remove(it *item) {
	if it.place == 0 {
		b.sorted.Delete(it.key)
		return
	}
	last := len(b.unsorted) - 1
	moved := b.unsorted[last]
	b.unsorted[it.place-1], moved.place = moved, it.place
	b.unsorted[last], b.unsorted = nil, b.unsorted[:last]
}

// sortSome sorts up to sortStep of the waiting items. They are scattered over the memory, so the processor first fetches them all.
func (b *bucket) sortSome() {
	left := max(len(b.unsorted)-sortStep, 0)
	some := b.unsorted[left:]
	for _, it := range some {
		prefetch.Value(it)
	}
	for _, it := range some {
		prefetch.String(it.key)
	}
	slices.SortFunc(some, func(x, y *item) int { return strings.Compare(x.key, y.key) })
	if b.sorted == nil {
		b.sorted = btree.NewMap[string, *item](bucketDegree)
	}
	for _, it := range some {
		b.sorted.Load(it.name(), it)
		it.place = 0
	}
	clear(some)
	if b.unsorted = b.unsorted[:left]; left == 0 {
		b.unsorted = nil
	}
}

// waiting returns the number of unsorted keys of a bucket. The caller holds mu.
func (s *memtableShard) waiting(id uint32) int {
	if b := s.buckets[id]; b != nil {
		return len(b.unsorted)
	}
	return 0
}

// sort sorts the waiting keys of a bucket. Any goroutine may call it, without mu.
func (s *memtableShard) sort(id uint32) {
	for done := false; !done; {
		s.mu.Lock()
		if s.waiting(id) > 0 {
			s.buckets[id].sortSome()
		}
		done = s.waiting(id) == 0
		s.mu.Unlock()
	}
}
