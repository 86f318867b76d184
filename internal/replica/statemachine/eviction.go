package statemachine

import (
	"container/heap"
	"encoding/binary"
	"errors"
	"math/rand/v2"
	"slices"

	"github.com/quorddb/quord/internal/redis/command"
	"github.com/quorddb/quord/internal/redis/record"
	"github.com/quorddb/quord/internal/redis/request"
)

// EvictingMachine is a Machine that can delete keys to make room for others.
type EvictingMachine interface {
	Machine
	// FindEvictable returns at most limit keys to delete: those that expire soonest, or random ones if soonest is not set.
	// It may find none although there are some; another call then continues the search.
	FindEvictable(r *ReadContext, s *ExpirySchedule, soonest bool, limit int) (KeyList, error)
	// Evict deletes those of the given keys whose last write is not after the entry at index chosen. It returns their number.
	Evict(m *ApplyContext, keys KeyList, chosen uint64) int
}

// EvictionCommands returns the commands of an Eviction. chosen is the log index of the state in which the keys were found.
func EvictionCommands(keys KeyList, chosen uint64) []request.Command {
	return append([]request.Command{request.NewCommand(binary.BigEndian.AppendUint64(nil, chosen))}, keys...)
}

// FindEvictable returns keys for an Eviction; see EvictingMachine.
func (a *Applier) FindEvictable(r *ReadContext, soonest bool, limit int) (KeyList, error) {
	if m, ok := a.machine.(EvictingMachine); ok {
		return m.FindEvictable(r, &a.expiries, soonest, limit)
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
			if m.Locks.Has(v.selected, k) {
				continue
			}
			before := m.savepoint()
			r, found := v.stored(k)
			switch {
			case v.dropDamaged(before):
				n++
			case found && r.Version <= chosen:
				v.Delete(k)
				if !r.Expired(v.now) {
					v.Notify(command.EvictedEvent, "evicted", k)
				}
				n++
			}
		}
	}
	return n
}

// FindEvictable implements EvictingMachine.
func (d *Data) FindEvictable(r *ReadContext, s *ExpirySchedule, soonest bool, limit int) (KeyList, error) {
	random := rand.New(rand.NewPCG(r.Seed, 0))
	if soonest {
		return d.findSoonest(r, s, random, limit)
	}
	return d.findRandom(r, random, limit)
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

// neighbours is the number of keys that findRandom takes at most from one position.
const neighbours = 16

// findRandom returns keys at random positions. Each key of the tablet has about the same chance.
func (d *Data) findRandom(r *ReadContext, random *rand.Rand, limit int) (keys KeyList, err error) {
	for found, size := 0, 0; found < limit && size < maxListedBytes && r.Sizes.Keys.Total() > 0; {
		n, db := random.Int64N(r.Sizes.Keys.Total()), record.Database(0)
		for ; n >= r.Sizes.Keys[db]; db++ {
			n -= r.Sizes.Keys[db]
		}
		first, end := record.Range(record.Head, db, d.first, d.last)
		from := record.AppendPosition(nil, db, d.first+uint16(random.IntN(int(d.last-d.first)+1)), random.Uint64())
		before := found
		for _, part := range [...][2][]byte{{from, end}, {first, from}} { // the positions wrap around
			wanted := min(limit, before+neighbours)
			if found == wanted {
				break
			}
			var bad error
			err = r.State.Scan(part[0], part[1], func(stored, _ []byte) bool {
				var key []byte
				_, _, key, bad = record.ParseKey(stored)
				if bad == nil {
					keys.add(db, key)
					found++
					size += len(key)
				}
				return bad == nil && found < wanted
			})
			if err = errors.Join(err, bad); err != nil {
				return nil, err
			}
		}
		if found == before {
			break // a count is too high, because a damaged record was deleted
		}
	}
	return keys, nil
}
