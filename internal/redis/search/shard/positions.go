package shard

import (
	"math"
	"slices"

	"github.com/quorddb/quord/internal/redis/search/query"
)

// locator finds where a step below a positional And matches in documents, which it must be given in ascending order.
//
// A position has the ordinal of its field in its upper half. So no slop reaches from one field into the next, and the order of the fields
// is that of the definition. As in Redis, a group that matches has all positions of its children.
type locator struct {
	*step
	children []locator
	// readers has one element for each word of a leaf that has occurrences left. It is a heap with the lowest document first.
	readers []reader
	// positions are those in the latest document, in ascending order. unused is the part of them that a test has not passed yet.
	positions, unused []uint64
}

// reader is a cursor with the occurrence that it has read last.
type reader struct {
	cursor
	current [1]occurrence
	fields  bitset
}

func readsEarlier(a, b *reader) bool { return a.current[0].document < b.current[0].document }

// keepInPosition removes the documents from a set in which the words of a positional And are too far apart, or in the wrong order.
func (s *Search) keepInPosition(st *step, set bitset) {
	if s.spendOnSet(); set.isEmpty() {
		return
	}
	s.eachTerm(st, func(*term) {}) // load the terms first: they outlive the locators' memory
	before := s.held
	l := s.newLocator(st)
	for document := range set.ascending {
		if !s.holdsAll(&l, document) {
			set.remove(document)
		}
	}
	s.hold(before - s.held)
}

func (s *Search) newLocator(st *step) locator {
	l := locator{step: st, children: makeHeld[locator](s, len(st.children))}
	for i, child := range st.children {
		l.children[i] = s.newLocator(child)
	}
	for _, t := range st.terms {
		for i := range t.words {
			s.spend(listTime)
			r := reader{cursor: s.open(&t, i, nil), fields: t.fields}
			if len(r.read(r.current[:])) > 0 {
				l.readers = appendHeld(s, l.readers, r)
			}
		}
	}
	makeHeap(l.readers, readsEarlier)
	return l
}

// locate sets the positions of a locator in a document. There are none if the step does not match.
func (s *Search) locate(l *locator, document uint32) {
	s.spend(compareTime)
	l.positions = l.positions[:0]
	switch {
	case hasTerms(l.Node):
		s.readPositions(l, document)
	case l.Kind == query.Or:
		for i := range l.children {
			s.locate(&l.children[i], document)
		}
	case !s.holdsAll(l, document):
		return
	}
	for i := range l.children {
		l.positions = appendHeld(s, l.positions, l.children[i].positions...)
	}
	if s.spend(rowTime * len(l.positions)); !slices.IsSorted(l.positions) {
		s.spend(4 * compareTime * len(l.positions))
		slices.Sort(l.positions)
	}
}

// readPositions moves the readers of a leaf beyond a document, and collects the positions in it.
func (s *Search) readPositions(l *locator, document uint32) {
	fields := s.view.textFields
	for len(l.readers) > 0 && l.readers[0].current[0].document <= document {
		r, more := &l.readers[0], true
		for o := &r.current[0]; more && o.document <= document; more = len(r.read(r.current[:])) > 0 {
			s.spend(2 * occurrenceTime)
			if ordinal := fields.ordinalOf(o.spot); o.document == document && r.fields.has(ordinal) {
				l.positions = appendHeld(s, l.positions, uint64(ordinal)<<32|o.spot>>fields.bits)
			}
		}
		if !more {
			last := len(l.readers) - 1
			*r, l.readers = l.readers[last], l.readers[:last]
		}
		s.spend(compareTime * sink(l.readers, 0, readsEarlier))
	}
}

// holdsAll reports whether an And matches a document. If so, its children have their positions.
func (s *Search) holdsAll(l *locator, document uint32) bool {
	for i := range l.children {
		child := &l.children[i]
		if s.locate(child, document); len(child.positions) == 0 {
			return false
		}
		child.unused = child.positions
	}
	reach := uint64(math.MaxUint64) // from the first position to the last
	if l.Slop >= 0 {
		reach = uint64(l.Slop) + uint64(len(l.children)-1)
	}
	if l.InOrder {
		return s.inOrder(l.children, reach)
	}
	return l.Slop < 0 || s.together(l.children, reach)
}

// inOrder reports whether each locator has a position after that of the one before it, and the last one within reach of the first.
func (s *Search) inOrder(locators []locator, reach uint64) bool {
	for _, first := range locators[0].positions {
		s.spend(rowTime * len(locators))
		last := first
		for i := 1; i < len(locators); i++ {
			l := &locators[i]
			for len(l.unused) > 0 && l.unused[0] <= last {
				l.unused = l.unused[1:]
			}
			if len(l.unused) == 0 {
				return false
			}
			last = l.unused[0]
		}
		if last-first <= reach {
			return true
		}
	}
	return false
}

// together reports whether each locator has a position so that all are within reach of each other.
func (s *Search) together(locators []locator, reach uint64) bool {
	for {
		s.spend(rowTime * len(locators))
		lowest, highest := &locators[0], uint64(0)
		for i := range locators {
			l := &locators[i]
			if highest = max(highest, l.unused[0]); l.unused[0] < lowest.unused[0] {
				lowest = l
			}
		}
		if highest-lowest.unused[0] <= reach {
			return true
		}
		if lowest.unused = lowest.unused[1:]; len(lowest.unused) == 0 {
			return false
		}
	}
}
