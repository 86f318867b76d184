package overlay

import (
	"slices"
	"sync"
	"sync/atomic"

	"github.com/quorddb/quord/internal/base/prefetch"
	"github.com/quorddb/quord/internal/storage/kv"
	"github.com/quorddb/quord/internal/storage/store/leaves"
	"github.com/quorddb/quord/internal/storage/store/memkey"
)

// residents is the table with the state for Writes.
type residents struct {
	*leaves.Table
	// clearing is set while a Write deletes a range that may have residents, and holds clearMu. Readers wait then: one that has seen a key
	// of the range gone must not find another one in the table.
	clearing atomic.Bool
	clearMu  sync.Mutex

	// The scratch of Apply.
	rest    []kv.Op
	leaving [][]byte
	deleted [][]byte // the keys for Settle
	// passed holds hashes of the keys of the rest.
	passed map[uint64]bool
}

// maxScratch is the maximum length of the scratch that is kept for the next Write.
const maxScratch = 8192

// reset empties the scratch, or drops it if it is large.
func (r *residents) reset() {
	if cap(r.rest) > maxScratch || cap(r.leaving) > maxScratch || cap(r.deleted) > maxScratch || len(r.passed) > maxScratch {
		r.rest, r.leaving, r.deleted, r.passed = nil, nil, nil, nil
	}
	clear(r.rest)
	clear(r.leaving)
	clear(r.deleted)
	clear(r.passed)
	r.rest, r.leaving, r.deleted = r.rest[:0], r.leaving[:0], r.deleted[:0]
}

// survey reports whether some operations have keys that may be resident, and whether some delete ranges with such keys.
func (r *residents) survey(ops []kv.Op) (covered, clears bool) {
	for i := range ops {
		if op := &ops[i]; op.Kind == kv.DeleteRange {
			clears = clears || r.Overlaps(op.Key, op.Value)
		} else {
			covered = covered || r.Covers(op.Key)
		}
	}
	return covered, clears
}

// divide gives the table the operations that it takes, if mayPut is set. It lists the others in rest, and their resident keys in leaving.
// Like memtable.apply it works backwards, so that no reader sees an intermediate value. top is the newest memtable.
func (r *residents) divide(ops []kv.Op, number uint64, mayPut bool, top *memtable) {
	if len(ops) > maxScratch {
		r.rest = make([]kv.Op, 0, len(ops)) // to grow would take several times as much
	}
	for i := len(ops) - 1; i >= 0; i-- {
		if (len(ops)-1-i)%kv.MaxPrefetch == 0 && len(ops) > kv.MaxPrefetch {
			r.prefetchChanges(ops[max(i+1-kv.MaxPrefetch, 0) : i+1])
		}
		op := &ops[i]
		if op.Kind == kv.DeleteRange || !r.Covers(op.Key) {
			r.rest = append(r.rest, *op)
			continue
		}
		follows := len(r.passed) > 0 && r.passed[memkey.Hash(op.Key)] // a later change of the key is among the rest, so this one must be, too
		if mayPut && !follows && r.offer(op, number, top) {
			continue
		}
		standing := r.Inspect(op.Key, number, op.New)
		if standing == leaves.Superseded {
			continue
		}
		r.rest = append(r.rest, *op)
		if standing != leaves.Absent {
			// The version leaves. If it is a deletion, it may have hidden an old value, so the key is not new for the memtable.
			r.rest[len(r.rest)-1].New = standing == leaves.Fresh
			r.leaving = append(r.leaving, op.Key)
		}
		if r.passed == nil {
			r.passed = make(map[uint64]bool)
		}
		r.passed[memkey.Hash(op.Key)] = true
	}
	slices.Reverse(r.rest)
	for _, key := range r.deleted {
		r.Settle(key)
	}
}

// offer gives the table a change of a key that it Covers, and reports whether the table has taken it.
func (r *residents) offer(op *kv.Op, number uint64, top *memtable) bool {
	switch {
	case op.Loaded:
		return false
	case op.Kind == kv.Set:
		return op.Make == nil && r.Takes(op.Key, len(op.Value)) && r.Put(op.Key, op.Value, number, op.New)
	case top.has(op.Key): // only a deletion in the memtable frees a long value there
		return false
	}
	r.deleted = append(r.deleted, op.Key)
	return r.Delete(op.Key, number)
}

// latest looks up a key of the current state. With plain, the result may be only the length of the value.
func (r *residents) latest(key []byte, plain func(key, value []byte) bool) (leaves.Found, bool) {
	if r.clearing.Load() && r.Covers(key) {
		r.clearMu.Lock()
		defer r.clearMu.Unlock()
	}
	return r.Get(key, plain)
}

// prefetch is like that of a memtable, for at most kv.MaxPrefetch keys. It appends the keys that are not resident to rest.
func (r *residents) prefetch(rest []memkey.Wanted, keys [][]byte) []memkey.Wanted {
	found := r.Prefetch(keys)
	for i, key := range keys {
		if found&(1<<i) == 0 {
			rest = append(rest, memkey.Wanted{Hash: memkey.Hash(key), Bucket: memkey.Bucket(key)})
		}
	}
	return rest
}

// prefetchChanges prefetches what divide needs for at most kv.MaxPrefetch operations.
func (r *residents) prefetchChanges(ops []kv.Op) {
	var keys [kv.MaxPrefetch][]byte
	for i := range ops {
		keys[i] = ops[i].Key
		prefetch.Bytes(ops[i].Key)
		prefetch.Bytes(ops[i].Value[:min(len(ops[i].Value), usualValue)])
	}
	r.Prefetch(keys[:len(ops)])
}

// usualValue is the length up to which values are prefetched.
const usualValue = 192
