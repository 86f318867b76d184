package statemachine

import (
	"bytes"
	"container/heap"
	"encoding/binary"
	"math/rand/v2"
	"slices"

	"github.com/quorddb/quord/internal/base/codec"
	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/history"
	"github.com/quorddb/quord/internal/redis/quota"
	"github.com/quorddb/quord/internal/redis/record"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/replica/due"
)

// EvictingMachine is a Machine that can delete keys to make room for others.
type EvictingMachine interface {
	Machine
	// Evict deletes those of the given keys whose last write is not after the entry at index chosen. It returns their number.
	Evict(m *ApplyContext, keys KeyList, chosen uint64) int
}

// EvictionCommands returns the commands of an Eviction. chosen is the log index of the state in which the keys were found.
func EvictionCommands(keys KeyList, chosen uint64) []request.Command {
	return append([]request.Command{request.NewCommand(binary.BigEndian.AppendUint64(nil, chosen))}, keys...)
}

// FindSoonest returns at most limit keys that expire first, and reads about size bytes of records at most. It may find none although there
// are some; another call then continues the search.
func (a *Applier) FindSoonest(r *ReadContext, limit, size int) (KeyList, error) {
	if d, ok := a.machine.(*Data); ok {
		a.expiries.SuspendQueue(r.Time)
		return d.findSoonest(r, &a.expiries, limit, size, nil)
	}
	return nil, nil
}

// evict applies an Eviction. It returns the number of deleted keys and their size.
func (a *Applier) evict(e *Entry) (keys int, size int64) {
	m, ok := a.machine.(EvictingMachine)
	if !ok || len(e.Commands) == 0 || len(e.Commands[0].Args[0]) != 8 {
		return 0, 0
	}
	before := a.context.Bytes.Total()
	keys = m.Evict(&a.context, a.state.ownKeys(e.Commands[1:]), binary.BigEndian.Uint64(e.Commands[0].Args[0]))
	return keys, before - a.context.Bytes.Total()
}

// Evict implements EvictingMachine.
func (d *Data) Evict(m *ApplyContext, keys KeyList, chosen uint64) (n int) {
	v := d.newWriteView(m)
	defer v.release()
	v.removing = history.Evicted
	for _, c := range keys {
		v.Select(m.Databases.client(record.Database(c.Database)))
		for _, k := range c.Args {
			if m.Keyspaces != nil && !m.Keyspaces.Has(v.selected, k) {
				continue // SWAPDB has given it to another keyspace
			}
			if !m.Locks.Has(v.selected, k) {
				v.eachPlace(k, func() { n += int(one(v.evict(k, chosen))) })
			}
		}
	}
	return n
}

// evict deletes a key unless it was written after the entry at index chosen, and reports whether it did.
func (v *writeView) evict(key []byte, chosen uint64) bool {
	before := v.m.savepoint()
	r, found := v.stored(key)
	if v.dropDamaged(before) {
		return true
	}
	if !found || r.Version > chosen {
		return false
	}
	v.Delete(key)
	if v.m.Leads && v.m.Accesses.HasScopes() {
		if s := v.m.Accesses.ScopeOf(v.selected, key); s != nil {
			s.Counts.Evicted.Add(1)
		}
	}
	if !r.Expired(v.now) {
		v.Notify(eval.EvictedEvent, "evicted", key)
	}
	return true
}

// findSoonest returns the keys that expire soonest. The queue of s must be suspended. unread is that of expirySearch.
func (d *Data) findSoonest(r *ReadContext, s *ExpirySchedule, limit, size int, unread func(stored []byte)) (KeyList, error) {
	s.begin(d)
	next := slotQueue{at: slices.Clone(s.times)}
	for i, at := range s.times {
		if at != unknownExpiry && at != noExpiry {
			next.slots = append(next.slots, i)
		}
	}
	heap.Init(&next)
	f := d.newExpirySearch(r, s, limit)
	f.readable, f.unread = size, unread
	f.budget += 4 * limit // after the last eviction, the bounds of its slots are too low
	for f.found < limit && f.budget > 0 && len(next.slots) > 0 {
		i := next.slots[0]
		beyond, err := f.collectWhole(i, next.second())
		if err != nil {
			return nil, err
		}
		next.at[i] = beyond
		if beyond == noExpiry {
			heap.Pop(&next)
		} else {
			heap.Fix(&next, 0)
		}
	}
	if f.found == 0 && len(next.slots) > 0 {
		// The keys read so far are all hashes with fields that expire. The next call would read them again.
		f.limit, f.readable = limit, size
		if _, err := f.collectWhole(next.slots[rand.New(rand.NewPCG(r.Seed, 0)).IntN(len(next.slots))], noExpiry); err != nil {
			return nil, err
		}
	}
	s.updateNext()
	return f.keys, nil
}

// collectWhole collects the keys of the slot at index i that expire as a whole, up to a time. It returns when the first key expires that it
// has not read.
func (f *expirySearch) collectWhole(i int, until int64) (beyond int64, err error) {
	next := int64(noExpiry)
	beyond, err = f.scan(i, func(e due.Entry) (bool, error) {
		if e.At > until || f.found >= f.limit {
			return false, nil
		}
		state, err := f.check(e)
		if state.valid {
			next = min(next, e.At) // until the key is deleted
		}
		if state.valid && !state.parts {
			e.Key = bytes.Clone(e.Key)
			f.collect(e)
		}
		if f.readable <= 0 {
			f.end()
		}
		return true, err
	})
	if err == nil {
		f.s.times[i] = min(next, beyond)
	}
	return beyond, err
}

// slotQueue is a heap of slots, as indices of an ExpirySchedule, by the time at which their next key expires.
type slotQueue struct {
	slots []int
	at    []int64 // by slot
}

// second returns the time of the second slot in the queue.
func (q *slotQueue) second() int64 {
	at := int64(noExpiry - 1)
	for _, i := range q.slots[1:min(3, len(q.slots))] {
		at = min(at, q.at[i])
	}
	return at
}

// Len implements heap.Interface.
func (q *slotQueue) Len() int { return len(q.slots) }

// Less implements heap.Interface.
func (q *slotQueue) Less(i, j int) bool { return q.at[q.slots[i]] < q.at[q.slots[j]] }

// Swap implements heap.Interface.
func (q *slotQueue) Swap(i, j int) { q.slots[i], q.slots[j] = q.slots[j], q.slots[i] }

// Push implements heap.Interface.
func (q *slotQueue) Push(x any) { q.slots = append(q.slots, x.(int)) }

// Pop implements heap.Interface.
func (q *slotQueue) Pop() any {
	last := len(q.slots) - 1
	x := q.slots[last]
	q.slots = q.slots[:last]
	return x
}

// Tally returns the sizes of the prefixes with limits, or nil if there are none. The caller must not modify it.
func (s *State) Tally() *quota.Tally { return s.tally }

// countKeyspaces applies a CountKeyspaces.
func (a *Applier) countKeyspaces(e *Entry) error {
	if len(e.Commands) != 1 || len(e.Commands[0].Args) != 1 {
		return ErrEntry
	}
	r := codec.NewReader(e.Commands[0].Args[0])
	o := quota.DecodeOrder(&r)
	if !r.Done() {
		return ErrEntry
	}
	if s := a.state; s.Format().Has(format.KeyspaceLimits) {
		s.tally = s.tally.With(&o, a.context.Index, s.Keys.Total() == 0)
	}
	return nil
}
