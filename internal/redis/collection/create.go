package collection

import "github.com/quorddb/quord/internal/base/format"

// The Create methods are the short way for a command that makes a collection of many entries, such as HSET of a new key. They sort the
// entries and build whole pages. They return false, and have done nothing, if the collection exists, if a key occurs twice, or if it would
// not save time. The caller then adds the entries one by one, which reads the same afterwards.

// builds reports whether new trees are made by a pages.Builder.
func (h *head) builds() bool { return h.store.Format().Has(format.ShorterWays) }

// creates reports whether the short way is open for n entries.
func (h *head) creates(length, n int) bool {
	return n >= manyKeys && length == 0 && h.large == nil && h.builds()
}

// fitsPacked reports whether n entries fit into a small collection. size returns the encoded size of one.
func fitsPacked(n int, size func(i int) int) bool {
	if n > maxEntries {
		return false
	}
	total := first
	for i := range n {
		total += size(i)
	}
	return total <= maxPacked
}

// Create is the short way for a Put of n entries. Its arguments are those of Fill.
func (m *Map) Create(n int, key, value func(i int) []byte) bool {
	if !m.creates(m.Len(), n) || fitsPacked(n, func(i int) int { return blobSize(key(i)) + blobSize(value(i)) }) {
		return false
	}
	order := byElement(n, key)
	if len(order) < n {
		return false
	}
	for i := range n {
		m.Stamp(key(i))
	}
	m.fillLarge(order, key, value)
	return true
}

// Create is the short way for a Set of fields without an expiry. In pairs, each field is followed by its value.
func (h *Hash) Create(pairs [][]byte) bool {
	var value []byte
	return h.entries.Create(len(pairs)/2, func(i int) []byte { return pairs[2*i] }, func(i int) []byte {
		value = append(appendFieldHead(value[:0], 0), pairs[2*i+1]...)
		return value
	})
}

// Create is the short way for an Add of n members.
func (z *SortedSet) Create(n int, member func(i int) Scored) bool {
	if !z.creates(z.Len(), n) {
		return false
	}
	order := byElement(n, func(i int) []byte { return member(i).Member })
	if len(order) < n {
		return false
	}
	var score [8]byte
	if !fitsPacked(n, func(i int) int { return blobSize(member(i).Member) + blobSize(score[:]) }) {
		z.build(order, member)
		return true
	}
	sortByScore(order, member)
	for _, r := range order {
		m := member(r.at)
		z.packed.appendEntry(m.Member, appendScore(score[:0], positiveZero(m.Score)))
	}
	z.changed = true
	return true
}

// build makes the trees of an empty set. order is the result of byElement.
func (z *SortedSet) build(order []ranked, member func(i int) Scored) {
	z.grow()
	z.length, z.changed = len(order), true
	var score [8]byte
	tree := z.paged.main.Build()
	for _, r := range order {
		m := member(r.at)
		tree.Add(z.memberKey(m.Member), appendScore(score[:0], positiveZero(m.Score)))
		z.bytes += memberSize(m.Member)
	}
	tree.Finish()
	sortByScore(order, member)
	tree = z.paged.order.Build()
	for _, r := range order {
		m := member(r.at)
		tree.Add(z.orderKey(positiveZero(m.Score), m.Member)[1:], nil)
	}
	tree.Finish()
}

// Create is the short way for an Insert of each value at the left or the right end.
func (l *List) Create(values [][]byte, left bool) bool {
	if !l.creates(l.Len(), len(values)) || fitsPacked(len(values), func(i int) int { return blobSize(values[i]) }) {
		return false
	}
	l.grow()
	l.length, l.changed = len(values), true
	tree := l.paged.main.Build()
	for i, v := range values {
		if left {
			v = values[len(values)-1-i]
		}
		tree.Add(nil, v)
		l.bytes += listElementSize(v)
	}
	tree.Finish()
	return true
}
