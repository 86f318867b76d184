package store

import (
	"slices"
	"sync"
	"sync/atomic"

	"github.com/quorddb/quord/internal/base/prefetch"
	"github.com/quorddb/quord/internal/storage/kv"
	"github.com/quorddb/quord/internal/storage/store/leaves"
)

// A Write puts the short pairs with hashed keys (Config.Hashed) into a leaves.Table instead of a memtable. These residents stay there after
// their checkpoint, while there is room (budget.go). Pairs that are only read go to the cache of values, like all others.
//
// Invariants:
//
//   - Residents lie above the memtables. Any other change of a resident key goes to the memtable first, and then removes the key from the
//     table. So a resident is newer than all that lies beneath it.
//   - A checkpoint treats a changed resident like any other change: the filter of keys gets the key, and the cache of values loses its old
//     value. So an eviction has no further steps.

// residents is the table with the state for Writes.
type residents struct {
	*leaves.Table
	// clearing is set while a Write deletes a range that may have residents, and holds clearMu. Readers wait then: one that has seen a key
	// of the range gone must not find another one in the table.
	clearing atomic.Bool
	clearMu  sync.Mutex

	// The scratch of absorb, guarded by Store.applyMu.
	rest    []kv.Op
	leaving [][]byte
	// passed holds hashes of the keys of the rest.
	passed map[uint64]bool
}

// absorbState applies the changes of state of a Write. applyMu is held.
func (s *Store) absorbState(ops []kv.Op, number uint64) {
	r := &s.residents
	covered, clears := r.survey(ops)
	if !covered && !clears {
		s.absorbInMemtable(ops, number)
		return
	}
	if clears {
		r.clearMu.Lock()
		defer r.clearMu.Unlock()
		r.clearing.Store(true)
		defer r.clearing.Store(false)
	}
	r.divide(ops, number, !clears) // a memtable knows the order of ranges and keys
	s.absorbInMemtable(r.rest, number)
	for _, key := range r.leaving {
		r.Remove(key)
	}
	for i := 0; clears && i < len(ops); i++ {
		if op := &ops[i]; op.Kind == kv.DeleteRange {
			r.Clear(op.Key, op.Value, number)
		}
	}
	if r.rest, r.leaving = reuse(r.rest), reuse(r.leaving); len(r.passed) > maxScratch {
		r.passed = nil
	}
	clear(r.passed)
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
// Like memtable.apply it works backwards, so that no reader sees an intermediate value.
func (r *residents) divide(ops []kv.Op, number uint64, mayPut bool) {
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
		follows := len(r.passed) > 0 && r.passed[hashOf(op.Key)] // a later change of the key is among the rest, so this one must be, too
		short := op.Kind == kv.Set && op.Make == nil && !op.Loaded && r.Takes(op.Key, len(op.Value))
		if mayPut && short && !follows && r.Put(op.Key, op.Value, number, op.New) {
			continue
		}
		standing := r.Inspect(op.Key, number, op.New)
		if standing == leaves.Superseded {
			continue
		}
		r.rest = append(r.rest, *op)
		if standing == leaves.Fresh { // for the memtable, the key is new
			r.rest[len(r.rest)-1].New = true
		}
		if standing != leaves.Absent {
			r.leaving = append(r.leaving, op.Key)
		}
		if r.passed == nil {
			r.passed = make(map[uint64]bool)
		}
		r.passed[hashOf(op.Key)] = true
	}
	slices.Reverse(r.rest)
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
func (r *residents) prefetch(rest []wanted, keys [][]byte) []wanted {
	found := r.Prefetch(keys)
	for i, key := range keys {
		if found&(1<<i) == 0 {
			rest = append(rest, wanted{hashOf(key), bucketOf(key)})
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
