package statemachine

import (
	"errors"
	"fmt"
	"math"

	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/replica/backlog"
	"github.com/quorddb/quord/internal/storage/kv"
)

// EndHistory switches the history of a recovered tablet off, and returns the change that deletes its records. The log may have lost
// entries that readers have seen, and will use their indexes again.
func (s *State) EndHistory() (ops []kv.Op) {
	if s.history.ID != 0 {
		all := backlog.Range(s.slots)
		ops = []kv.Op{{Kind: kv.DeleteRange, Key: all[0], Value: all[1]}}
	}
	s.history = backlog.State{}
	return ops
}

// Part returns the state of tablet to, which takes over some slots from the stored replica of tablet from with the state
// s. It also returns copies of the results and marks that tablet to needs. It is for recovery, where replicas of different tablets
// may have the same slots. All keys are counted, which takes time.
func (s *State) Part(store kv.Store, from, to uint32, slots slot.Range) (*State, []kv.Op, error) {
	if from == to && slots == s.slots {
		return s, nil, nil
	}
	view, err := store.Snapshot()
	if err != nil {
		return nil, nil, fmt.Errorf("tablet %d: count the keys: %w", to, err)
	}
	count := HalfCount{view: view, half: slots}
	_, err = count.Next(math.MaxInt, math.MaxInt)
	if err = errors.Join(err, count.Close()); err != nil {
		return nil, nil, fmt.Errorf("tablet %d: %w", to, err)
	}
	next := *s
	next.dedup, next.slots, next.upper = s.dedup.clone(), slots, upperCount{}
	next.Sizes, next.kept = count.order.Sizes, keptWithin(s.kept, slots)
	next.tally = nil // the leader has the keyspaces counted again
	if from == to {
		return &next, nil, nil
	}
	next.batch = batchState{finished: s.batch.finished} // the changes of a prepared batch stay with the first slot
	copies, err := s.dedup.copyParked(store.Scan, store.Get, from, to)
	if err != nil && !errors.Is(err, kv.ErrNotFound) && !errors.Is(err, kv.ErrCorrupt) {
		return nil, nil, fmt.Errorf("tablet %d: copy the results of writes: %w", to, err)
	}
	next.hints = s.hints.upperHalf()
	marks, _, err := copiesOfMarks(store, uint16(from), uint16(to))
	if err != nil && !errors.Is(err, kv.ErrCorrupt) {
		return nil, nil, fmt.Errorf("tablet %d: copy the marks of hints: %w", to, err)
	}
	copies = append(copies, marks...)
	for id := range s.dedup.largeResults() {
		key, k := resultKey(from, id), resultKey(to, id)
		sealed, err := store.Get(key)
		if err != nil {
			if errors.Is(err, kv.ErrNotFound) || errors.Is(err, kv.ErrCorrupt) {
				continue // a repetition of this write is answered with an error
			}
			return nil, nil, fmt.Errorf("tablet %d: copy a result: %w", to, err)
		}
		if b, err := kv.Unseal(key, sealed); err == nil {
			copies = append(copies, kv.Op{Kind: kv.Set, Key: k, Value: kv.Seal(k, b)})
		}
	}
	return &next, copies, nil
}
