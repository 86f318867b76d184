package statemachine

import (
	"container/heap"
	"encoding/binary"
	"errors"
	"math/rand/v2"
	"slices"

	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/eviction"
	"github.com/quorddb/quord/internal/redis/record"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/storage/kv"
)

// EvictingMachine is a Machine that can delete keys to make room for others.
type EvictingMachine interface {
	Machine
	// FindEvictable returns at most limit keys to delete by a policy. s and pool hold the state of the search. It may find none
	// although there are some; another call then continues the search.
	FindEvictable(r *ReadContext, s *ExpirySchedule, pool *eviction.Pool, by eviction.Settings, limit int) (KeyList, error)
	// Evict deletes those of the given keys whose last write is not after the entry at index chosen. It returns their number.
	Evict(m *ApplyContext, keys KeyList, chosen uint64) int
}

// EvictionCommands returns the commands of an Eviction. chosen is the log index of the state in which the keys were found.
func EvictionCommands(keys KeyList, chosen uint64) []request.Command {
	return append([]request.Command{request.NewCommand(binary.BigEndian.AppendUint64(nil, chosen))}, keys...)
}

// FindEvictable returns keys for an Eviction; see EvictingMachine.
func (a *Applier) FindEvictable(r *ReadContext, by eviction.Settings, limit int) (KeyList, error) {
	if m, ok := a.machine.(EvictingMachine); ok {
		return m.FindEvictable(r, &a.expiries, &a.coldest, by, limit)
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
	for _, c := range keys {
		v.Select(m.Databases.client(record.Database(c.Database)))
		for _, k := range c.Args {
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
	if !r.Expired(v.now) {
		v.Notify(eval.EvictedEvent, "evicted", key)
	}
	return true
}

// FindEvictable implements EvictingMachine.
func (d *Data) FindEvictable(r *ReadContext, s *ExpirySchedule, pool *eviction.Pool, by eviction.Settings, limit int) (KeyList, error) {
	random := rand.New(rand.NewPCG(r.Seed, 0))
	if by.Order == eviction.Soonest {
		return d.findSoonest(r, s, random, limit)
	}
	return d.findColdest(r, pool, &eviction.Search{Settings: by, Accesses: r.Accesses, Now: r.Time, Random: random}, limit)
}

// findSoonest returns the keys that expire soonest.
func (d *Data) findSoonest(r *ReadContext, s *ExpirySchedule, random *rand.Rand, limit int) (KeyList, error) {
	next := slotQueue{at: slices.Clone(s.times)}
	for i, at := range s.times {
		if at != unknownExpiry && at != noExpiry {
			next.slots = append(next.slots, i)
		}
	}
	heap.Init(&next)
	f := d.newExpirySearch(r, s, limit)
	f.whole = true
	f.budget += 4 * limit // after the last eviction, the bounds of its slots are too low
	for f.found < limit && f.budget > 0 && len(next.slots) > 0 {
		i := next.slots[0]
		f.until = next.second()
		beyond, err := f.visit(i)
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
		f.until = noExpiry - 1
		if _, err := f.visit(next.slots[random.IntN(len(next.slots))]); err != nil {
			return nil, err
		}
	}
	s.updateNext()
	return f.keys, nil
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

// findColdest returns the first keys of a sample, in the order of a search.
func (d *Data) findColdest(r *ReadContext, pool *eviction.Pool, s *eviction.Search, limit int) (keys KeyList, err error) {
	s.Keys = eviction.Keys{Store: r.State, Slots: d.Slots()}
	for db, n := range r.Sizes.Keys {
		if n > 0 && (!s.Volatile || r.Sizes.Expiring[db] > 0) {
			s.Keys.Databases = append(s.Keys.Databases, record.Database(db))
		}
	}
	err = pool.Take(s, limit, func(c eviction.Candidate) (bool, error) {
		if s.Volatile {
			if expires, err := stillExpires(r, c); !expires {
				return false, err
			}
		}
		keys.add(c.Database, c.Key)
		return true, nil
	})
	return keys, err
}

// stillExpires reports whether a candidate from the index of expiries is a key with an expiry. It may have lost that since it was
// sampled, or be a hash of which only fields expire. Damage to the record is noted in r.
func stillExpires(r *ReadContext, c eviction.Candidate) (bool, error) {
	stored := record.AppendKey(nil, c.Database, c.Slot, c.Key)
	b, err := r.State.Get(stored)
	var rec record.Record
	if err == nil {
		rec, err = record.Decode(stored, b)
	}
	switch {
	case errors.Is(err, kv.ErrNotFound):
		return false, nil
	case errors.Is(err, kv.ErrCorrupt):
		r.Corruption = err
		return true, nil
	}
	return err == nil && rec.ExpireAt != 0, err
}
