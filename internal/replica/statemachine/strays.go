package statemachine

import (
	"bytes"
	"errors"
	"fmt"
	"slices"

	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/redis/collection"
	"github.com/quorddb/quord/internal/redis/record"
	"github.com/quorddb/quord/internal/storage/kv"
)

// A stray is a large collection with elements in another slot than its key, because it was renamed. RENAME moves no elements, so
// that it takes the same time for any size. The area record.Stray has a mark for each stray.
//
// A tablet with strays cannot be split: the elements of a key could end in the other half. So the leader first proposes
// MoveElements, again and again, until there are none. Each of these entries moves a bounded part of the elements, and clients use
// the collection in the meantime: its record tells which elements have moved (see movingElements).

// maxMovedBytes is the approximate size of the elements that one entry moves. All replicas must stop at the same element, so it is
// part of the log format.
const maxMovedBytes = 256 << 10

// firstStray returns the mark of a stray in some slots, or nil if there is none.
func firstStray(state scanner, slots slot.Range) (mark []byte, err error) {
	for db := record.Database(0); db < record.Databases && mark == nil && err == nil; db++ {
		lower, upper := record.Range(record.Stray, db, slots.First, slots.End-1)
		err = state.Scan(lower, upper, func(key, _ []byte) bool {
			mark = bytes.Clone(key)
			return false
		})
	}
	return mark, err
}

// HasStrays reports whether elements must be moved before a tablet with these slots can be split.
func HasStrays(store kv.Reader, slots slot.Range) (bool, error) {
	mark, err := firstStray(store, slots)
	if err != nil {
		return false, fmt.Errorf("look for renamed collections: %w", err)
	}
	return mark != nil, nil
}

// markStray marks the record under v.key if it is a stray.
func (v *writeView) markStray(r *record.Record) {
	if !r.Elements.InSlot(record.SlotOf(v.key)) {
		v.m.Tx.Set(record.AppendStray(nil, v.key), nil)
	}
}

// unmarkStray removes the mark of the record under v.key, which is replaced or deleted.
func (v *writeView) unmarkStray(r *record.Record) {
	if !r.Elements.InSlot(record.SlotOf(v.key)) {
		v.m.Tx.Delete(record.AppendStray(nil, v.key))
	}
}

// moveElements applies a MoveElements. It ends when there are no strays, or after about maxMovedBytes.
func (a *Applier) moveElements() {
	m, before := &a.context, a.context.savepoint()
	for left := a.maxMoved; left > 0 && a.tx.err == nil; {
		mark, err := firstStray(&a.tx, SlotsOf(a.machine))
		if err != nil {
			a.tx.fail(err)
		}
		if mark == nil {
			break
		}
		left -= m.moveStray(mark, left)
	}
	if m.OnlyReplica && errors.Is(a.tx.err, kv.ErrCorrupt) {
		m.rollback(before) // no other replica has the damaged data
		m.CorruptCount++
	}
}

// moveStray moves elements of a stray, about limit bytes, and returns their size. If the last one has moved, the collection is no
// stray any more, unless it was renamed again in the meantime.
func (m *ApplyContext) moveStray(mark []byte, limit int) int {
	stored := record.HeadOfStray(mark)
	home := record.SlotOf(stored)
	r := record.Record{}
	if b := m.Tx.Get(stored); b != nil {
		var err error
		if r, err = record.Decode(stored, b); err != nil {
			m.Tx.fail(fmt.Errorf("move the elements of key %q: %w", stored, err))
			return limit
		}
	}
	if r.Elements.InSlot(home) { // a damaged record was replaced without a look at its mark
		m.Tx.Delete(mark)
		return changeWork
	}
	size, e := r.Size(), &r.Elements
	if e.Next == "" {
		e.Target = home
	}
	_, db, _ := record.AreaOf(stored)
	v := writeView{view: view{db: db}, m: m}
	moved, next := v.elementsIn(e.Slot, e.Number).moveTo(v.elementsIn(e.Target, e.Number), []byte(e.Next), limit)
	if e.Next = string(next); next == nil {
		e.Slot, e.Target = e.Target, 0
	}
	if e.InSlot(home) {
		m.Tx.Delete(mark)
	}
	m.count(stored, 0, 0, int64(r.Size()-size))
	m.Tx.Set(stored, r.AppendStored(nil, stored))
	return moved + changeWork
}

// moveTo moves elements from the key lower on, in the order of their keys, until their size exceeds limit. It returns their size,
// and the key of the first one that is left, or nil.
func (l *elements) moveTo(to *elements, lower []byte, limit int) (size int, next []byte) {
	type element struct{ key, value []byte }
	var some []element
	l.Scan(lower, nil, func(key, value []byte) bool {
		if size > limit {
			next = bytes.Clone(key)
			return false
		}
		some = append(some, element{bytes.Clone(key), bytes.Clone(value)})
		size += len(key) + len(value) + changeOverhead
		return true
	})
	for _, e := range some {
		to.Put(e.key, e.value)
	}
	l.DeleteRange(lower, next)
	return size, next
}

// movingElements implements collection.Elements for a collection whose elements are being moved. Those with a key below next are in
// their new slot.
type movingElements struct {
	moved, rest *elements
	next        []byte
}

// joined returns the elements behind a reference. in returns those in one slot.
func joined(e record.Elements, in func(s uint16, number uint64) *elements) collection.Elements {
	if e.Next == "" {
		return in(e.Slot, e.Number)
	}
	return &movingElements{moved: in(e.Target, e.Number), rest: in(e.Slot, e.Number), next: []byte(e.Next)}
}

// of returns the elements among which one with this key is.
func (m *movingElements) of(key []byte) *elements {
	if bytes.Compare(key, m.next) < 0 {
		return m.moved
	}
	return m.rest
}

// Get implements collection.Elements.
func (m *movingElements) Get(key []byte) (value []byte, ok bool) { return m.of(key).Get(key) }

// Missing implements jsondoc.Replica.
func (m *movingElements) Missing(key []byte) { m.of(key).Missing(key) }

// Put implements collection.Elements.
func (m *movingElements) Put(key, value []byte) { m.of(key).Put(key, value) }

// Grow implements collection.Elements.
func (m *movingElements) Grow(int) {}

// Delete implements collection.Elements.
func (m *movingElements) Delete(key []byte) { m.of(key).Delete(key) }

// Scan implements collection.Elements.
func (m *movingElements) Scan(lower, upper []byte, fn func(key, value []byte) bool) {
	more := true
	for _, p := range m.parts(lower, upper) {
		if more {
			p.Scan(p.lower, p.upper, func(key, value []byte) bool { more = fn(key, value); return more })
		}
	}
}

// Descend implements collection.Elements.
func (m *movingElements) Descend(lower, upper []byte, fn func(key, value []byte) bool) {
	more := true
	for _, p := range slices.Backward(m.parts(lower, upper)) {
		if more {
			p.Descend(p.lower, p.upper, func(key, value []byte) bool { more = fn(key, value); return more })
		}
	}
}

// DeleteRange implements collection.Elements.
func (m *movingElements) DeleteRange(lower, upper []byte) {
	for _, p := range m.parts(lower, upper) {
		p.DeleteRange(p.lower, p.upper)
	}
}

// elementRange is a range of elements that are in one slot.
type elementRange struct {
	*elements
	lower, upper []byte
}

// parts returns the parts of a range that are in the new slot and in the old one, in this order.
func (m *movingElements) parts(lower, upper []byte) (parts []elementRange) {
	if bytes.Compare(lower, m.next) < 0 {
		end := m.next
		if upper != nil && bytes.Compare(upper, end) < 0 {
			end = upper
		}
		parts = append(parts, elementRange{m.moved, lower, end})
		lower = m.next
	}
	if upper == nil || bytes.Compare(lower, upper) < 0 {
		parts = append(parts, elementRange{m.rest, lower, upper})
	}
	return parts
}
