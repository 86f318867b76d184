// Package due holds entries of the expiry index in memory, in the order in which they fall due. A tablet's leader takes expired keys from
// there, and so need not search the index for each one (ADR 82).
//
// A Queue knows nothing of the index or the records: its user chooses the entries, and checks them when they are due. All queues of a node share
// one Budget, and refuse entries beyond it.
//
// Concurrency: one goroutine at a time uses a Queue. Queues on different goroutines may share a Budget.
package due

import (
	"cmp"
	"container/heap"
	"encoding/binary"
	"math"
	"sync/atomic"

	"github.com/quorddb/quord/internal/redis/record"
)

// Entry is an entry of the expiry index.
type Entry struct {
	At       int64 // milliseconds of tablet time
	Database record.Database
	Slot     uint16
	Key      []byte
}

// Never is the result of Queue.Next for an empty queue.
const Never = math.MaxInt64

// Budget bounds the memory of some queues together. A nil Budget has no room.
type Budget struct {
	// Bytes is the bound. It must not change while a queue has entries.
	Bytes int64
	used  atomic.Int64
}

// Used returns the bytes that the queues take.
func (b *Budget) Used() int64 { return b.used.Load() }

// take takes some bytes if there is room for them, and reports whether it did.
func (b *Budget) take(bytes int64) bool {
	for b != nil {
		used := b.used.Load()
		if used+bytes > b.Bytes {
			break
		}
		if b.used.CompareAndSwap(used, used+bytes) {
			return true
		}
	}
	return false
}

// Queue holds entries by their time, and those of one millisecond in the order of their arrival. Its user must call Clear before dropping it,
// or else the Budget loses the room.
type Queue struct {
	// Budget must not change while the queue has entries.
	Budget *Budget
	chunks chunkHeap
	last   map[int64]*chunk // the latest chunk of each millisecond
	made   uint64           // the number of chunks so far
}

// chunk holds entries of one millisecond. Each one has its database (1 byte), its slot (2), the length of its key (uvarint) and the key.
// Written bytes never change or move.
type chunk struct {
	at      int64
	number  uint64
	entries []byte
	read    int // the bytes of the entries that are removed
}

const (
	// The chunks of a millisecond double from minChunk to maxChunk bytes. One for a long key is larger.
	minChunk, maxChunk = 32, 4096
	// chunkOverhead is about the memory of a chunk without its entries, with its places in the heap and the map.
	chunkOverhead = 96
	// maxHeader is the largest size of an entry without its key.
	maxHeader = 3 + binary.MaxVarintLen32
)

func (c *chunk) cost() int64 { return int64(cap(c.entries)) + chunkOverhead }

// entry returns the entry at an offset, and the offset of the next one.
func (c *chunk) entry(offset int) (e Entry, next int) {
	b := c.entries[offset:]
	length, n := binary.Uvarint(b[3:])
	end := 3 + n + int(length)
	return Entry{c.at, record.Database(b[0]), binary.BigEndian.Uint16(b[1:]), b[3+n : end : end]}, offset + end
}

// Push adds a copy of an entry if the Budget has room for it, and reports whether it did.
func (q *Queue) Push(e Entry) bool {
	c, need := q.last[e.At], maxHeader+len(e.Key)
	if c == nil || cap(c.entries)-len(c.entries) < need {
		size := minChunk
		if c != nil {
			size = min(2*cap(c.entries), maxChunk)
		}
		size = max(size, need)
		if !q.Budget.take(int64(size) + chunkOverhead) {
			return false
		}
		if q.last == nil {
			q.last = map[int64]*chunk{}
		}
		c = &chunk{at: e.At, number: q.made, entries: make([]byte, 0, size)}
		q.last[e.At], q.made = c, q.made+1
		heap.Push(&q.chunks, c)
	}
	b := binary.BigEndian.AppendUint16(append(c.entries, byte(e.Database)), e.Slot)
	c.entries = append(binary.AppendUvarint(b, uint64(len(e.Key))), e.Key...)
	return true
}

// Next returns the time of the first entry, or Never.
func (q *Queue) Next() int64 {
	if len(q.chunks) == 0 {
		return Never
	}
	return q.chunks[0].at
}

// Pop removes the first entry, and returns it. Its key stays valid, and the caller must not modify it. The queue must not be empty.
func (q *Queue) Pop() (e Entry) {
	c := q.chunks[0]
	e, c.read = c.entry(c.read)
	if c.read < len(c.entries) {
		return e
	}
	heap.Pop(&q.chunks)
	q.Budget.used.Add(-c.cost())
	if q.last[c.at] == c {
		delete(q.last, c.at)
	}
	if len(q.chunks) == 0 {
		q.Clear() // a map never shrinks
	}
	return e
}

// Peek calls visit with the entries that are due at a time, in the order of Pop, until it returns false. visit must not use the queue.
func (q *Queue) Peek(now int64, visit func(Entry) (more bool)) {
	var passed []*chunk
	for more := true; more && len(q.chunks) > 0 && q.Next() <= now; {
		c := heap.Pop(&q.chunks).(*chunk)
		passed = append(passed, c)
		for offset := c.read; more && offset < len(c.entries); {
			var e Entry
			e, offset = c.entry(offset)
			more = visit(e)
		}
	}
	for _, c := range passed {
		heap.Push(&q.chunks, c)
	}
}

// Clear removes all entries.
func (q *Queue) Clear() {
	for _, c := range q.chunks {
		q.Budget.used.Add(-c.cost())
	}
	*q = Queue{Budget: q.Budget}
}

// chunkHeap is a heap of chunks by their time and number.
type chunkHeap []*chunk

// Len implements heap.Interface.
func (h chunkHeap) Len() int { return len(h) }

// Less implements heap.Interface.
func (h chunkHeap) Less(i, j int) bool {
	return cmp.Or(cmp.Compare(h[i].at, h[j].at), cmp.Compare(h[i].number, h[j].number)) < 0
}

// Swap implements heap.Interface.
func (h chunkHeap) Swap(i, j int) { h[i], h[j] = h[j], h[i] }

// Push implements heap.Interface.
func (h *chunkHeap) Push(x any) { *h = append(*h, x.(*chunk)) }

// Pop implements heap.Interface.
func (h *chunkHeap) Pop() any {
	last := len(*h) - 1
	c := (*h)[last]
	(*h)[last], *h = nil, (*h)[:last]
	return c
}
