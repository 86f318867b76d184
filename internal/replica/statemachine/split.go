package statemachine

import (
	"bytes"
	"encoding/binary"
	"errors"

	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/hint"
	"github.com/quorddb/quord/internal/redis/quota"
	"github.com/quorddb/quord/internal/redis/record"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/storage/kv"
)

// SlotMachine is a Machine whose state belongs to slots, so that its tablet can be split.
type SlotMachine interface {
	Machine
	// Slots returns the slots of the tablet.
	Slots() slot.Range
	// With returns the machine of a tablet with other slots, or another layout.
	With(slot.Range, *slot.Layout) Machine
}

// SlotsOf returns the slots of a machine. They are empty if it is no SlotMachine.
func SlotsOf(m Machine) slot.Range {
	if s, ok := m.(SlotMachine); ok {
		return s.Slots()
	}
	return slot.Range{}
}

// MachineFor returns the machine for this state: m, with the slots and the layout of the tablet.
func (s *State) MachineFor(m Machine) Machine {
	if by, ok := m.(SlotMachine); ok && !s.slots.Empty() {
		return by.With(s.slots, s.layout)
	}
	return m
}

// Excludes reports whether a command has a key that is not in the tablet, because it was split.
func (s *State) Excludes(commands []request.Command) bool {
	if hint.IsMerge(commands) { // its marks would be right for other slots only
		return hint.MergeSlots(commands[0].Args[1]) != s.slots
	}
	if s.slots.Empty() || s.slots == slot.All {
		return false
	}
	for _, c := range commands {
		if c.Spec == nil {
			continue
		}
		if !c.EachKey(func(database uint8, key []byte) bool { return s.slots.Contains(s.layout.Slot(database, key)) }) {
			return true
		}
	}
	return false
}

// excludesStored is like Excludes for a stored key.
func (s *State) excludesStored(key []byte) bool {
	return !s.slots.Empty() && !s.slots.Contains(record.SlotOf(key))
}

// ownKeys returns the keys that are still in the tablet. It does not copy them.
func (s *State) ownKeys(keys KeyList) KeyList {
	if s.slots.Empty() {
		return keys
	}
	var own KeyList
	for _, c := range keys {
		database := s.Databases.client(record.Database(c.Database))
		for _, k := range c.Args {
			if s.slots.Contains(s.layout.Slot(database, k)) || s.slots.Contains(s.layout.NewSlot(database, k)) {
				own.addShared(record.Database(c.Database), k)
			}
		}
	}
	return own
}

// ConcernsAllSlots reports whether the reply to a command, or its effect, depends on the slots of the tablet.
func ConcernsAllSlots(commands []request.Command) bool {
	for _, c := range commands {
		if c.Spec != nil && c.Spec.Route != eval.ToStep && c.ConcernsAllKeys() {
			return true
		}
	}
	return false
}

// upperCount counts how the sizes of the upper half of the slots change from a CountSplit on. A Split adds the
// sizes at an earlier moment, so nothing has to be counted while it is applied.
type upperCount struct {
	begun uint64 // log index of the CountSplit; 0: none, or the tablet was split since
	first uint16 // first slot of the upper half
	sizes Sizes
	// cleared has bit i set if all keys of database i were deleted since the CountSplit. sizes then has its present sizes.
	cleared uint16
}

// clear is called when all keys of a database are deleted.
func (u *upperCount) clear(db record.Database) {
	if u.begun > 0 {
		u.sizes.clear(db)
		u.cleared |= 1 << db
	}
}

// count adds to the sizes: keys to the number of keys, expiring to the number of those with an expiry, bytes to the size.
// stored is the stored key that was added, changed or deleted.
func (m *ApplyContext) count(stored []byte, keys, expiring, bytes int64) {
	_, db, _ := record.AreaOf(stored)
	m.Sizes.count(db, keys, expiring, bytes)
	if u := &m.upper; u.begun > 0 && record.SlotOf(stored) >= u.first {
		u.sizes.count(db, keys, expiring, bytes)
	}
	if m.tally != nil {
		_, _, key, _ := record.ParseKey(stored)
		m.tally.Count(db, key, quota.Size{Keys: keys, Expiring: expiring, Bytes: bytes}, m.upper.begun > 0 && record.SlotOf(stored) >= m.upper.first)
	}
	if len(m.kept) > 0 {
		m.countKept(record.SlotOf(stored), db, keys, bytes)
	}
}

// countSplit applies a CountSplit. It has no effect if its upper half is not that of the present slots.
func (a *Applier) countSplit(index uint64, e *Entry) {
	_, upper := SlotsOf(a.machine).Halves()
	if !upper.Empty() && len(e.Commands) == 1 && bytes.Equal(e.Commands[0].Args[0], binary.BigEndian.AppendUint16(nil, upper.First)) {
		a.context.upper = upperCount{begun: index, first: upper.First}
		a.state.tally.BeginSplit()
	}
}

// SplitProblem is the reason why a Split had no effect. It is empty if it took effect.
type SplitProblem string

const (
	outdatedSplit  SplitProblem = "its slots have changed since its keys were counted"
	wrongCount     SplitProblem = "its keys were counted wrongly"
	straysLeft     SplitProblem = "large collections were renamed while it was prepared, and their elements must be moved first"
	keysLocked     SplitProblem = "a transaction over several tablets had locked some of its keys"
	tooManyResults SplitProblem = "more than 4 MiB of replies to recent writes would have to be copied"
)

// UpperSizes returns the present sizes of the upper half: those in an order for the latest CountSplit, and the changes since.
func (s *State) UpperSizes(o *SplitOrder) Sizes {
	sizes := s.upper.sizes
	for db := range record.Database(record.Databases) {
		if s.upper.cleared&(1<<db) == 0 {
			sizes.count(db, o.Keys[db], o.Expiring[db], o.Bytes[db])
		}
	}
	return sizes
}

// Split applies the order in a Split, after Apply. It takes the upper half of the slots from the State and returns the
// state of the new tablet. If it has no effect, it returns nil and the reason. After the next Flush, the caller continues with a
// new Applier.
func (a *Applier) Split(o *SplitOrder) (*State, SplitProblem) {
	s := a.state
	lower, upper := SlotsOf(a.machine).Halves()
	if upper.Empty() || o.Upper != upper.First || o.Count == 0 || o.Count != s.upper.begun {
		return nil, outdatedSplit
	}
	if s.Locks() != nil {
		return nil, keysLocked
	}
	before := a.context.savepoint()
	stray, err := firstStray(&a.tx, SlotsOf(a.machine))
	switch {
	case err != nil && a.lostForGood():
		a.context.rollback(before)
		return nil, straysLeft
	case err != nil:
		a.tx.fail(err)
		return nil, straysLeft
	case stray != nil:
		return nil, straysLeft
	}
	sizes := s.UpperSizes(o)
	left := s.Sizes
	left.add(&sizes, -1)
	if !sizes.valid() || !left.valid() {
		return nil, wrongCount
	}
	if !a.copyResults(uint32(o.Upper)) {
		return nil, tooManyResults
	}
	a.splitParked(uint32(o.Upper))
	a.copyLibraries(lower.First, upper.First)
	a.copyMarks(lower.First, upper.First)
	history := s.history.Split(a.historyEntry(), upper.First)
	next := *s
	next.history = history
	next.hints = s.hints.upperHalf()
	next.dedup, next.Sizes, next.slots, next.upper = s.dedup.clone(), sizes, upper, upperCount{}
	s.Sizes, s.slots, s.upper = left, lower, upperCount{}
	next.kept, s.kept = keptWithin(s.kept, upper), keptWithin(s.kept, lower)
	s.tally, next.tally = s.tally.Split(o.Prefixes, a.context.Index)
	return &next, ""
}

// lostForGood reports whether data that could not be read is damaged and no other replica has it.
func (a *Applier) lostForGood() bool {
	return a.context.OnlyReplica && (a.tx.err == nil || errors.Is(a.tx.err, kv.ErrCorrupt))
}

// maxCopiedResults is the maximum size of the large results that a split copies, with their keys.
const maxCopiedResults = 4 << 20

// copyResults copies the large results for another tablet. It returns false if they are too large or damaged.
func (a *Applier) copyResults(to uint32) bool {
	before, size := a.context.savepoint(), 0
	var copies []kv.Op
	for id := range a.state.dedup.largeResults() {
		from, k := resultKey(a.tablet, id), resultKey(to, id)
		b, err := kv.Unseal(from, a.tx.Get(from))
		if err != nil && a.lostForGood() {
			a.context.rollback(before) // the result will be dropped, and then the tablet can be split
			return false
		}
		if err != nil {
			a.tx.fail(err)
			return false
		}
		size += len(k) + len(b)
		if size > maxCopiedResults {
			return false
		}
		copies = append(copies, kv.Op{Kind: kv.Set, Key: k, Value: kv.Seal(k, b)})
	}
	for _, op := range copies {
		a.tx.Set(op.Key, op.Value)
	}
	return true
}
