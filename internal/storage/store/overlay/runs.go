package overlay

import (
	"bytes"
	"slices"
	"sort"
	"unsafe"

	"github.com/quorddb/quord/internal/storage/kv"
	"github.com/quorddb/quord/internal/storage/store/memkey"
)

// runs is the content of a memtable that never changes: long runs of pairs, such as the elements of large collections that were made by
// one command each. A run takes a third of the memory of the same pairs elsewhere and has hardly any pointers, so that the garbage
// collector need not look at millions of them. It is also made in a fraction of the time, while all tablets of the node wait.
//
// The runs are in the order of their keys and do not overlap.
type runs []*run

// run holds the pairs that one Write has set, in the order of their keys.
type run struct {
	write uint64 // number of the Write
	pairs []pair
	// chunks holds the keys and values. A reader that keeps a value keeps its chunk.
	chunks [][]byte
	// slots is a hash table with linear probing: positions in pairs, plus 1. Its length is a power of two, and at least half of it is 0.
	slots []uint32
}

// pair is the place of a key and the value after it.
type pair struct {
	at         uint32 // in all chunks together
	key, value uint16 // lengths
}

const (
	chunkBits = 18
	chunkSize = 1 << chunkBits
	// maxPair is the maximum length of a key and its value in a run.
	maxPair = memkey.MaxPacked
)

// defaultMinRun is the minimum number of pairs in a run.
const defaultMinRun = 4096

// newRun returns a run with the pairs that ops set. Their keys ascend.
func newRun(ops []kv.Op, write uint64) *run {
	size := 1
	for size < 2*len(ops) {
		size *= 2
	}
	r := &run{write: write, pairs: make([]pair, len(ops)), slots: make([]uint32, size)}
	left := 0
	for i := range ops {
		left += len(ops[i].Key) + len(ops[i].Value)
	}
	var chunk []byte
	for i := range ops {
		op := &ops[i]
		n := len(op.Key) + len(op.Value)
		if n > cap(chunk)-len(chunk) {
			chunk = make([]byte, 0, min(chunkSize, left))
			r.chunks = append(r.chunks, nil)
		}
		r.pairs[i] = pair{uint32((len(r.chunks)-1)<<chunkBits + len(chunk)), uint16(len(op.Key)), uint16(len(op.Value))}
		chunk = append(append(chunk, op.Key...), op.Value...)
		r.chunks[len(r.chunks)-1] = chunk
		left -= n
		s := r.start(op.Key)
		for r.slots[s] != 0 {
			s = (s + 1) & (size - 1)
		}
		r.slots[s] = uint32(i + 1)
	}
	return r
}

func (r *run) start(key []byte) int {
	return int(memkey.Hash(key) & uint64(len(r.slots)-1))
}

// at returns the pair at a position.
func (r *run) at(i int) (key, value []byte) {
	p := r.pairs[i]
	b := r.chunks[p.at>>chunkBits][p.at%chunkSize:]
	end := int(p.key) + int(p.value)
	return b[:p.key:p.key], b[p.key:end:end]
}

// search returns the position of the first pair with this key or a later one.
func (r *run) search(key []byte) int {
	return sort.Search(len(r.pairs), func(i int) bool { k, _ := r.at(i); return bytes.Compare(k, key) >= 0 })
}

// get returns the value of key. ok is false if there is none.
func (r *run) get(key []byte) (value []byte, ok bool) {
	for s := r.start(key); r.slots[s] != 0; s = (s + 1) & (len(r.slots) - 1) {
		if k, value := r.at(int(r.slots[s] - 1)); bytes.Equal(k, key) {
			return value, true
		}
	}
	return nil, false
}

// has reports whether an operation changes a key of the run.
func (r *run) has(op *kv.Op) bool {
	if op.Kind != kv.DeleteRange {
		_, found := r.get(op.Key)
		return found
	}
	i := r.search(op.Key)
	if i == len(r.pairs) {
		return false
	}
	next, _ := r.at(i)
	return bytes.Compare(next, op.Value) < 0
}

func (r *run) bytes() (n int64) {
	for _, c := range r.chunks {
		n += int64(cap(c))
	}
	return n + int64(len(r.pairs))*int64(unsafe.Sizeof(pair{})) + 4*int64(len(r.slots))
}

// search returns the index of the first run that has a key at or after key.
func (rs runs) search(key []byte) int {
	return sort.Search(len(rs), func(i int) bool {
		last, _ := rs[i].at(len(rs[i].pairs) - 1)
		return bytes.Compare(last, key) >= 0
	})
}

// get returns the value of key and the number of its Write. ok is false if there is none.
func (rs runs) get(key []byte) (value []byte, write uint64, ok bool) {
	i := rs.search(key)
	if i == len(rs) {
		return nil, 0, false
	}
	value, ok = rs[i].get(key)
	return value, rs[i].write, ok
}

// with returns the runs with another one, or nil if it overlaps one of them.
func (rs runs) with(r *run) runs {
	first, _ := r.at(0)
	last, _ := r.at(len(r.pairs) - 1)
	i := rs.search(first)
	if i < len(rs) {
		if next, _ := rs[i].at(0); bytes.Compare(next, last) <= 0 {
			return nil
		}
	}
	return slices.Insert(slices.Clone(rs), i, r)
}

// absorbRun makes the longest run among the operations of a Write visible, and returns the others. It does nothing if the run is short, or
// if there is another change of one of its keys that could hide it, or that hides it.
func (o *Overlay) absorbRun(ops []kv.Op, number uint64) (others []kv.Op) {
	if len(ops) < o.minRun {
		return ops
	}
	from, to := longestRun(ops)
	tables := *o.memtables.Load()
	if to-from < o.minRun || tables[0].touches(ops[from].Key, ops[to-1].Key) {
		return ops
	}
	next, below := &memtable{}, tables[1:]
	if len(below) > 0 && below[0].runs != nil && !below[0].captured {
		next.runs, below = below[0].runs, below[1:]
	} else if len(tables) >= maxMemtables {
		return ops
	}
	r := newRun(ops[from:to], number)
	others = slices.Concat(ops[:from], ops[to:])
	next.runs = next.runs.with(r)
	if next.runs == nil || slices.ContainsFunc(others, func(op kv.Op) bool { return r.has(&op) }) {
		return ops
	}
	for _, r := range next.runs {
		next.bytes.Add(r.bytes())
	}
	all := append(memtables{tables[0], next}, below...)
	o.memtables.Store(&all)
	return others
}

// longestRun returns the bounds of the longest run: operations that set keys of one bucket in ascending order.
func longestRun(ops []kv.Op) (from, to int) {
	for start, i := 0, 0; i < len(ops); i++ {
		op := &ops[i]
		if op.Kind != kv.Set || op.Make != nil || len(op.Key) == 0 || len(op.Key)+len(op.Value) > maxPair {
			start = i + 1
			continue
		}
		if i > start && (bytes.Compare(ops[i-1].Key, op.Key) >= 0 || memkey.Bucket(ops[i-1].Key) != memkey.Bucket(op.Key)) {
			start = i
		}
		if i+1-start > to-from {
			from, to = start, i+1
		}
	}
	return from, to
}

// touches reports whether the memtable has a change of a key in [first, last], which are in one bucket.
func (l *memtable) touches(first, last []byte) (found bool) {
	if len(l.tombstones.between(string(first), string(last)+"\x00", true, now)) > 0 {
		return true
	}
	id := memkey.Bucket(first)
	s := l.shard(id)
	s.sort(id) // afterwards, no other goroutine changes the bucket
	if b := s.buckets[id]; b != nil {
		b.sorted.Ascend(string(first), func(key string, _ *item) bool {
			found = key <= string(last)
			return false
		})
	}
	return found
}

// runCursor is the position of a cursor in runs: before the pair at of the run index.
type runCursor struct {
	runs      runs
	index, at int
}

// seek sets the position before the first pair with this key or a later one.
func (c *runCursor) seek(key []byte) {
	c.index, c.at = c.runs.search(key), 0
	if c.index < len(c.runs) {
		c.at = c.runs[c.index].search(key)
	}
}

// next returns the pair after the position, as of the Write with a number, and moves past it.
func (c *runCursor) next(number uint64) (key, value []byte, ok bool) {
	for c.index < len(c.runs) {
		if r := c.runs[c.index]; c.at < len(r.pairs) && r.write <= number {
			key, value = r.at(c.at)
			c.at++
			return key, value, true
		}
		c.index, c.at = c.index+1, 0
	}
	return nil, nil, false
}

// previous is like next in the other direction.
func (c *runCursor) previous(number uint64) (key, value []byte, ok bool) {
	for {
		if c.at > 0 && c.runs[c.index].write <= number {
			c.at--
			key, value = c.runs[c.index].at(c.at)
			return key, value, true
		}
		if c.index == 0 {
			return nil, nil, false
		}
		c.index--
		c.at = len(c.runs[c.index].pairs)
	}
}
