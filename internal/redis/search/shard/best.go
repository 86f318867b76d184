package shard

import (
	"bytes"
	"iter"
	"slices"
)

// Order is an order of documents: by some values, and then by their keys.
type Order struct {
	By []SortValue
	// KeysDescend puts the higher key first.
	KeysDescend bool
}

// SortValue is one criterion of an Order.
type SortValue struct {
	// Of returns the value of a document. The value must stay valid until Of is called for another document.
	Of         func(document uint32) Value
	Descending bool
}

// candidate is a document with its values in an Order.
type candidate struct {
	values   []Value
	document uint32
}

// Best returns the first n documents in an order. Its memory depends on n only up to the number of the documents.
func (m *Matches) Best(n int, order Order) []uint32 {
	if n = min(n, m.count); n == 0 {
		return nil
	}
	s, width := m.search, len(order.By)
	worse := func(a, b *candidate) bool { return s.compare(&order, a, b) > 0 }
	// Once best is full, it is a heap with the worst candidate first.
	best, values := makeHeld[candidate](s, n)[:0], makeHeld[Value](s, n*width)
	next := candidate{values: make([]Value, width)}
	for document := range m.bestFirst(&order, &next) {
		s.evaluate(&order, &next, document)
		if len(best) < n {
			best = append(best, candidate{values: values[len(best)*width:][:width]})
			if s.copyCandidate(&best[len(best)-1], &next); len(best) == n {
				makeHeap(best, worse)
			}
		} else if s.compare(&order, &next, &best[0]) < 0 {
			s.copyCandidate(&best[0], &next)
			sink(best, 0, worse)
		}
	}
	slices.SortFunc(best, func(a, b candidate) int { return s.compare(&order, &a, &b) })
	documents := makeHeld[uint32](s, n)
	for i := range best {
		documents[i] = best[i].document
	}
	return documents
}

// bestFirst yields the documents from the newest or from the oldest on, whichever is better. Times and many keys grow with the numbers, and
// in the wrong direction each document would enter the heap. It overwrites scratch.
func (m *Matches) bestFirst(order *Order, scratch *candidate) iter.Seq[uint32] {
	s, oldest := m.search, candidate{values: make([]Value, len(order.By))}
	s.spendOnSet()
	s.evaluate(order, scratch, firstOf(m.set.ascending))
	s.copyCandidate(&oldest, scratch)
	if s.evaluate(order, scratch, firstOf(m.set.descending)); s.compare(order, scratch, &oldest) < 0 {
		return m.set.descending
	}
	return m.set.ascending
}

// firstOf returns the first of some documents.
func firstOf(documents iter.Seq[uint32]) (document uint32) {
	for document = range documents {
		break
	}
	return document
}

// evaluate makes a candidate that of a document.
func (s *Search) evaluate(order *Order, c *candidate, document uint32) {
	s.spend(compareTime * (1 + len(order.By)))
	c.document = document
	for i := range order.By {
		c.values[i] = order.By[i].Of(document)
	}
}

// copyCandidate overwrites a candidate. It copies texts, which may be parts of large records.
func (s *Search) copyCandidate(to, from *candidate) {
	to.document = from.document
	for i, v := range from.values {
		copied := &to.values[i]
		if copied.Kind, copied.Number = v.Kind, v.Number; v.Kind == Text {
			s.spend(len(v.Text) / 8)
			copied.Text = appendHeld(s, copied.Text[:0], v.Text...)
		}
	}
}

func (s *Search) compare(order *Order, a, b *candidate) int {
	for i := range order.By {
		s.spend(compareTime + len(a.values[i].Text)/16)
		if c := Compare(&a.values[i], &b.values[i], order.By[i].Descending); c != 0 {
			return c
		}
	}
	if order.KeysDescend {
		a, b = b, a
	}
	return s.compareKeys(a.document, b.document)
}

func (s *Search) compareKeys(a, b uint32) int {
	key := s.Key(a)
	s.spend(compareTime + len(key)/16)
	return bytes.Compare(key, s.Key(b))
}
