package collection

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"slices"

	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/redis/record"
)

// The Fill methods put many entries into an empty collection. The result reads like that of putting them one by one, but a large one
// takes a fraction of the time: no entry is looked up, they reach the store in the order of their keys, and each node of a tree is
// written once.

// beginOf returns the first eight bytes of a key as a number that has the order of the keys, as far as they go.
func beginOf(key []byte) uint64 {
	var b [8]byte
	copy(b[:], key)
	return binary.BigEndian.Uint64(b[:])
}

// byElement sorts the entries by their elements. Of several entries with the same key, it keeps the last one.
func byElement(n int, key func(i int) []byte) []ranked {
	order := make([]ranked, n)
	for i := range order {
		order[i] = ranked{rank: record.HashOf(key(i)), at: i}
	}
	sortRanked(order, func(a, b ranked) int {
		return cmp.Or(bytes.Compare(key(a.at), key(b.at)), cmp.Compare(b.at, a.at))
	})
	return slices.CompactFunc(order, func(a, b ranked) bool { return a.rank == b.rank && bytes.Equal(key(a.at), key(b.at)) })
}

// Fill puts n entries into an empty map. If a key occurs several times, the last one counts. key returns the key of an entry, and value
// its value, which is valid until the next call.
func (m *Map) Fill(n int, key, value func(i int) []byte) {
	if n <= maxEntries {
		for i := range n {
			m.set(key(i), value(i))
		}
		return
	}
	m.fillLarge(byElement(n, key), key, value)
}

// fillLarge makes an empty map a large one. order is the result of byElement.
func (m *Map) fillLarge(order []ranked, key, value func(i int) []byte) {
	m.grow()
	m.large.Grow(len(order))
	m.length, m.changed = len(order), true
	each := func(put func(k, v []byte)) {
		for _, r := range order {
			k, v := m.element(key(r.at)), value(r.at)
			put(k, v)
			m.bytes += elementSize(k, v)
		}
	}
	if !m.builds() {
		each(m.large.Put)
		return
	}
	tree := m.paged.main.Build()
	each(tree.Add)
	tree.Finish()
}

// Clear removes all entries of a large map at once. The key keeps its expiry, and Save deletes the old elements.
func (m *Map) Clear() {
	m.forget()
	m.length = 0
}

// Field is a field of a hash. ExpireAt is its expiry in milliseconds since 1970, or 0.
type Field struct {
	Name, Value []byte
	ExpireAt    int64
}

// Fill sets the fields of an empty hash. If one occurs several times, the last one counts.
func (h *Hash) Fill(fields []Field) {
	if len(fields) <= maxEntries {
		for _, f := range fields {
			h.set(f.Name, f.Value, f.ExpireAt)
		}
		return
	}
	var value []byte
	var expiries [][]byte
	h.entries.Fill(len(fields), func(i int) []byte { return fields[i].Name }, func(i int) []byte {
		f := &fields[i]
		value = append(appendFieldHead(value[:0], f.ExpireAt), f.Value...)
		if f.ExpireAt != 0 {
			expiries = append(expiries, expiryKey(f.ExpireAt, f.Name))
			if at := &h.entries.record.PartsExpireAt; *at == 0 || f.ExpireAt < *at {
				*at = f.ExpireAt
			}
		}
		return value
	})
	for _, k := range expiries {
		h.entries.large.Put(k, nil)
	}
}

// Scored is a member of a sorted set with its score.
type Scored struct {
	Member []byte
	Score  float64
}

// sortByScore sorts different members in the order of a sorted set.
func sortByScore(order []ranked, member func(i int) Scored) {
	for i := range order {
		m := member(order[i].at)
		order[i].rank, order[i].begin = scoreRank(positiveZero(m.Score)), beginOf(m.Member)
	}
	sortRanked(order, func(a, b ranked) int {
		if a.begin != b.begin {
			return cmp.Compare(a.begin, b.begin)
		}
		return bytes.Compare(member(a.at).Member, member(b.at).Member)
	})
}

// Fill adds members to an empty set. If one occurs several times, the last one counts.
func (z *SortedSet) Fill(members []Scored) {
	member := func(i int) Scored { return members[i] }
	if z.Create(len(members), member) {
		return
	}
	if len(members) <= maxEntries {
		for _, m := range members {
			z.Add(m.Member, m.Score)
		}
		return
	}
	z.grow()
	z.changed = true
	z.large.Grow(2 * len(members))
	order := byElement(len(members), func(i int) []byte { return members[i].Member })
	var score [8]byte
	for _, r := range order {
		m := &members[r.at]
		m.Score = positiveZero(m.Score)
		z.large.Put(z.memberKey(m.Member), appendScore(score[:0], m.Score))
		z.bytes += memberSize(m.Member)
	}
	sortByScore(order, member)
	z.length = len(order)
	if z.paged != nil {
		for _, r := range order {
			z.paged.order.Put(z.orderKey(members[r.at].Score, members[r.at].Member)[1:], nil)
		}
		return
	}
	var stretches []entry
	var before []byte
	for i, r := range order {
		key := z.orderKey(members[r.at].Score, members[r.at].Member)
		z.large.Put(key, nil)
		if i%maxStretch == 0 {
			e := entry{count: uint64(min(maxStretch, len(order)-i))}
			if i > 0 {
				e.start = separator(before, key[1:])
			}
			stretches = append(stretches, e)
		}
		if (i+1)%maxStretch == 0 {
			before = append(before[:0], key[1:]...)
		}
	}
	first, last := &members[order[0].at], &members[order[len(order)-1].at]
	z.setLeast(BeforeMember(first.Score, first.Member))
	z.setMost(AfterMember(last.Score, last.Member))
	z.tree.build(stretches)
}

// Fill adds elements to an empty list.
func (l *List) Fill(values [][]byte) {
	if l.Create(values, false) {
		return
	}
	if len(values) <= maxEntries || l.store.Format().Has(format.PagedCollections) {
		for _, v := range values {
			l.Insert(l.Len(), v)
		}
		return
	}
	l.grow()
	l.changed = true
	l.large.Grow(len(values))
	for _, v := range values {
		k := listKey(l.right)
		l.large.Put(k, v)
		l.bytes += elementSize(k, v)
		l.right++
	}
	l.length = len(values)
	l.tree.build([]entry{{count: uint64(l.length), start: binary.BigEndian.AppendUint64(nil, centre)}})
}

// build makes a tree of stretches. All nodes but the last one of each level are full.
func (t *tree) build(entries []entry) {
	level := uint8(0)
	for ; len(entries) > maxNode; level++ {
		var parents []entry
		for part := range slices.Chunk(entries, maxNode) {
			n := node{level: level, entries: part}
			parents = append(parents, entry{count: n.count(), child: t.create(n), start: part[0].start})
		}
		entries = parents
	}
	t.root = node{level: level, entries: entries}
}
