package slot

import (
	"fmt"
	"iter"
	"math/bits"
	"slices"
	"sync"
)

// Map assigns every slot to a tablet. It is immutable.
//
// The number of a tablet is its first slot. Tablets are split and never merged: a slot that begins a tablet always will,
// and a tablet only loses slots to new ones. So a Map is a set of first slots that grows. Nodes that have learned of
// different splits agree as soon as each knows the first slots of the other (With).
type Map struct {
	first  []uint16      // first slots of the tablets, ascending
	index  [Count]uint16 // of each slot: the index of its tablet in first
	layout *Layout
}

// uniform holds the results of Uniform, by the logarithm of the number of tablets.
var uniform = func() (all [15]func() *Map) {
	for i := range all {
		all[i] = sync.OnceValue(func() *Map {
			first := make([]uint16, 1<<i)
			for t := range first {
				first[t] = uint16(t * Count >> i)
			}
			return build(first)
		})
	}
	return all
}()

// Uniform returns the map of a new cluster with the given number of tablets, which must be valid (ValidTablets). The
// tablets have equal sizes.
func Uniform(tablets int) *Map { return uniform[bits.TrailingZeros(uint(tablets))]() }

// NewMap returns the map whose tablets begin at the given slots, in ascending order. It returns an error unless the
// slots of each tablet are those with a common prefix, in binary.
func NewMap(first []uint16) (*Map, error) {
	if len(first) == 0 || first[0] != 0 || first[len(first)-1] >= Count {
		return nil, fmt.Errorf("%d tablets: want the first one at slot 0, and none above slot %d", len(first), Count-1)
	}
	for i, s := range first {
		end := Count
		if i+1 < len(first) {
			end = int(first[i+1])
		}
		if size := end - int(s); size < 1 || size&(size-1) != 0 || int(s)%size != 0 {
			return nil, fmt.Errorf("slots %d to %d cannot be a tablet", s, end-1)
		}
	}
	return build(slices.Clone(first)), nil
}

func build(first []uint16) *Map {
	m := &Map{first: first}
	for i := range first {
		r := m.At(i)
		for s := r.First; s < r.End; s++ {
			m.index[s] = uint16(i)
		}
	}
	return m
}

// With returns the map in which each of the given slots begins a tablet. It returns m if they do already.
func (m *Map) With(slots ...uint16) *Map {
	var added []uint16
	for _, s := range slots {
		for _, begins := range splitsFor(s) {
			if !m.Begins(begins) {
				added = append(added, begins)
			}
		}
	}
	if len(added) == 0 {
		return m
	}
	all := append(slices.Clone(m.first), added...)
	slices.Sort(all)
	next := build(slices.Compact(all))
	next.layout = m.layout
	return next
}

// WithLayout returns the map with another layout.
func (m *Map) WithLayout(l *Layout) *Map {
	next := *m
	next.layout = l
	return &next
}

// Layout returns the layout, which tells the slots of the keys. Maps of a Registry have none.
func (m *Map) Layout() *Layout { return m.layout }

// TabletOf returns the tablet of a key in a database.
func (m *Map) TabletOf(database uint8, key []byte) uint32 {
	return m.Tablet(m.layout.Slot(database, key))
}

// Split returns the map after a split of tablet t: the upper half of its slots is a new tablet. It returns m if t has only
// one slot.
func (m *Map) Split(t uint32) *Map {
	_, upper := m.Range(t).Halves()
	return m.With(upper.First % Count)
}

// splitsFor returns the first slots of the tablets that must exist for a tablet to begin at slot s: the upper halves of
// the splits that separate s from the slot before it.
func splitsFor(s uint16) (first []uint16) {
	if s == 0 || s >= Count {
		return nil
	}
	for half := s & -s; half < Count; half *= 2 { // size of the halves
		first = append(first, s&^(2*half-1)+half)
	}
	return first
}

// Equal reports whether both maps have the same tablets, or both are nil.
func (m *Map) Equal(o *Map) bool {
	return m == o || m != nil && o != nil && slices.Equal(m.first, o.first)
}

// Len returns the number of tablets.
func (m *Map) Len() int { return len(m.first) }

// Tablet returns the tablet of slot s.
func (m *Map) Tablet(s uint16) uint32 { return uint32(m.first[m.index[s]]) }

// Begins reports whether slot s is the first one of a tablet.
func (m *Map) Begins(s uint16) bool { return m.first[m.index[s]] == s }

// Tablets yields the numbers of all tablets, ascending.
func (m *Map) Tablets() iter.Seq[uint32] {
	return func(yield func(uint32) bool) {
		for _, s := range m.first {
			if !yield(uint32(s)) {
				return
			}
		}
	}
}

// Index returns the position of tablet t among all tablets, and false if there is no such tablet.
func (m *Map) Index(t uint32) (i int, ok bool) {
	if t >= Count || !m.Begins(uint16(t)) {
		return 0, false
	}
	return int(m.index[t]), true
}

// At returns the slots of the tablet at position i.
func (m *Map) At(i int) Range {
	if i+1 < len(m.first) {
		return Range{m.first[i], m.first[i+1]}
	}
	return Range{m.first[i], Count}
}

// Range returns the slots of tablet t, which must exist.
func (m *Map) Range(t uint32) Range { return m.At(int(m.index[t])) }

// First returns the first slots of all tablets, ascending. The caller must not modify them.
func (m *Map) First() []uint16 { return m.first }
