package statemachine

import (
	"encoding/binary"
	"slices"

	"github.com/quorddb/quord/internal/base/codec"
	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/redis/record"
)

// KeptSlot tells how much there is in a slot in which the keys of a keyspace are kept together. Keys that were in the slot before
// the keyspace are not counted.
type KeptSlot struct {
	Slot uint16
	// Keys and Bytes are like those of Sizes.
	Keys, Bytes Counts
}

// keptChange is a change of a KeptSlot, for rollback.
type keptChange struct {
	at          int // index of the slot
	db          record.Database
	keys, bytes int64
}

// KeptSlots returns the slots of the tablet in which keys are kept together, in order. The caller must not modify them.
func (s *State) KeptSlots() []KeptSlot { return s.kept }

// keepSlots sets the slots in which keys are kept together to those of the layout. Slots that stay keep their sizes.
func (s *State) keepSlots() {
	var next []KeptSlot
	if s.layout != nil {
		for _, k := range slices.Concat(s.layout.Kept, s.layout.Next) {
			if s.slots.Contains(k.Slot()) {
				next = append(next, KeptSlot{Slot: k.Slot()})
			}
		}
	}
	slices.SortFunc(next, func(a, b KeptSlot) int { return int(a.Slot) - int(b.Slot) })
	next = slices.CompactFunc(next, func(a, b KeptSlot) bool { return a.Slot == b.Slot })
	for i := range next {
		if at, ok := findKept(s.kept, next[i].Slot); ok {
			next[i] = s.kept[at]
		}
	}
	s.kept = next
}

func findKept(kept []KeptSlot, n uint16) (at int, ok bool) {
	return slices.BinarySearchFunc(kept, n, func(k KeptSlot, n uint16) int { return int(k.Slot) - int(n) })
}

// countKept adds to the sizes of a slot if keys are kept together in it.
func (m *ApplyContext) countKept(n uint16, db record.Database, keys, bytes int64) {
	if at, ok := findKept(m.kept, n); ok {
		m.changeKept(keptChange{at, db, keys, bytes})
	}
}

// clearKept is called when all keys of a database are deleted.
func (m *ApplyContext) clearKept(db record.Database) {
	for at := range m.kept {
		m.changeKept(keptChange{at, db, -m.kept[at].Keys[db], -m.kept[at].Bytes[db]})
	}
}

func (m *ApplyContext) changeKept(c keptChange) {
	m.keptChanges = append(m.keptChanges, c)
	m.kept[c.at].Keys[c.db] += c.keys
	m.kept[c.at].Bytes[c.db] += c.bytes
}

// rollbackKept undoes all changes after the first n.
func (m *ApplyContext) rollbackKept(n int) {
	for _, c := range m.keptChanges[n:] {
		m.kept[c.at].Keys[c.db] -= c.keys
		m.kept[c.at].Bytes[c.db] -= c.bytes
	}
	m.keptChanges = m.keptChanges[:n]
}

// keptWithin returns a copy of the slots that are within a range.
func keptWithin(kept []KeptSlot, r slot.Range) []KeptSlot {
	return slices.DeleteFunc(slices.Clone(kept), func(k KeptSlot) bool { return !r.Contains(k.Slot) })
}

// appendKept appends the encoded slots: their number, then for each the slot (both uvarint), Keys and Bytes.
func appendKept(dst []byte, kept []KeptSlot) []byte {
	dst = binary.AppendUvarint(dst, uint64(len(kept)))
	for i := range kept {
		dst = binary.AppendUvarint(dst, uint64(kept[i].Slot))
		dst = kept[i].Bytes.append(kept[i].Keys.append(dst))
	}
	return dst
}

func decodeKept(r *codec.Reader) []KeptSlot {
	var kept []KeptSlot
	for range r.Count(3) {
		n := r.Uvarint()
		if n >= slot.Count || len(kept) > 0 && n <= uint64(kept[len(kept)-1].Slot) || len(kept) == 2*slot.MaxKept {
			r.Fail()
			return nil
		}
		k := KeptSlot{Slot: uint16(n)}
		k.Keys.decode(r)
		k.Bytes.decode(r)
		kept = append(kept, k)
	}
	return kept
}
