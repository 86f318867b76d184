package collection

import (
	"bytes"
	"encoding/binary"
)

// Bound is a place in the order of a sorted set, between two members. It is the rank of a score (8 bytes), followed by a
// member or nothing. Members that are less are before the bound.
type Bound []byte

// First is the bound before all members, and Last the one after them.
var (
	First = Bound{}
	Last  = Bound(bytes.Repeat([]byte{0xff}, 9))
)

// BeforeScore returns the bound before all members with a score.
func BeforeScore(score float64) Bound {
	return binary.BigEndian.AppendUint64(nil, scoreRank(positiveZero(score)))
}

// AfterScore returns the bound after all members with a score.
func AfterScore(score float64) Bound {
	return binary.BigEndian.AppendUint64(nil, scoreRank(positiveZero(score))+1)
}

// BeforeMember returns the bound before a member with a score.
func BeforeMember(score float64, member []byte) Bound { return append(BeforeScore(score), member...) }

// AfterMember returns the bound after a member with a score.
func AfterMember(score float64, member []byte) Bound {
	return append(BeforeMember(score, member), 0)
}

// before reports whether a member is before the bound.
func (b Bound) before(score float64, member []byte) bool {
	if len(b) < 8 {
		return false
	}
	rank, at := scoreRank(score), binary.BigEndian.Uint64(b)
	return rank < at || rank == at && bytes.Compare(member, b[8:]) < 0
}

// Rank returns the number of members before a bound.
func (z *SortedSet) Rank(b Bound) (n int) {
	if z.large == nil {
		for i := first; z.packed.more(i); n++ {
			member, at := z.packed.at(i)
			score, next := z.packed.at(at)
			if !b.before(DecodeScore(score), member) {
				break
			}
			i = next
		}
		return n
	}
	if len(b) == 0 {
		return 0
	}
	if z.paged != nil {
		return z.paged.order.Rank(b)
	}
	if bytes.Compare(b, z.most) >= 0 {
		return z.length
	}
	p, before := z.tree.find(b)
	z.scan(p.lower(), b, func(_, _ []byte) bool { before++; return true })
	return int(before)
}

// Index returns the bound before the member with a rank, which is at most the length.
func (z *SortedSet) Index(rank int) (b Bound) {
	switch {
	case rank == 0:
		return First
	case rank >= z.Len():
		return Last
	case z.paged != nil:
		return z.indexPaged(rank)
	case z.large == nil:
		i := first
		for ; rank > 0; rank-- {
			_, i = z.packed.at(i)
			_, i = z.packed.at(i)
		}
		member, at := z.packed.at(i)
		score, _ := z.packed.at(at)
		return BeforeMember(DecodeScore(score), member)
	}
	return z.indexInFormat1(rank)
}

func (z *SortedSet) indexInFormat1(rank int) (b Bound) {
	p, within := z.tree.index(uint64(rank))
	z.scan(p.lower(), Last, func(k, _ []byte) bool {
		if within == 0 {
			b = bytes.Clone(k[1:])
			return false
		}
		within--
		return true
	})
	return b
}

// Ascend calls fn for the members between two bounds, in order, until fn returns false. fn must not change the set.
func (z *SortedSet) Ascend(from, to Bound, fn func(member []byte, score float64) bool) {
	if z.paged != nil {
		z.paged.order.Scan(from, notNil(to), func(k, _ []byte) bool { return fn(memberAfter(k)) })
		return
	}
	if z.large != nil {
		z.scan(from, to, func(k, _ []byte) bool { return fn(orderedMember(k)) })
		return
	}
	for i := first; z.packed.more(i); {
		member, at := z.packed.at(i)
		b, next := z.packed.at(at)
		score := DecodeScore(b)
		if !from.before(score, member) && (!to.before(score, member) || !fn(member, score)) {
			return
		}
		i = next
	}
}

// Descend is like Ascend in descending order.
func (z *SortedSet) Descend(from, to Bound, fn func(member []byte, score float64) bool) {
	if z.paged != nil {
		z.paged.order.Descend(from, notNil(to), func(k, _ []byte) bool { return fn(memberAfter(k)) })
		return
	}
	if z.large != nil {
		z.descend(from, to, func(k, _ []byte) bool { return fn(orderedMember(k)) })
		return
	}
	var places [maxEntries]int
	n := 0
	for i := first; z.packed.more(i); n++ {
		places[n] = i
		_, i = z.packed.at(i)
		_, i = z.packed.at(i)
	}
	for n--; n >= 0; n-- {
		member, at := z.packed.at(places[n])
		b, _ := z.packed.at(at)
		score := DecodeScore(b)
		if to.before(score, member) && (from.before(score, member) || !fn(member, score)) {
			return
		}
	}
}

// From calls fn for the members in the order of their positions; see Map.From.
func (z *SortedSet) From(position uint64, fn func(position uint64, member []byte, score float64) bool) {
	m := z.Members()
	m.From(position, func(position uint64, member, b []byte) bool { return fn(position, member, DecodeScore(b)) })
}

// Members returns the set as a map for reads. DecodeScore decodes its values.
func (z *SortedSet) Members() Map { return Map{head: z.head, packed: z.packed, length: z.length} }

// RemoveRange removes the members between two bounds, and returns their number.
func (z *SortedSet) RemoveRange(from, to Bound) (removed int) {
	if z.large == nil {
		var members [][]byte
		z.Ascend(from, to, func(member []byte, _ float64) bool {
			members = append(members, bytes.Clone(member))
			return true
		})
		for _, m := range members {
			z.Remove(m)
		}
		return len(members)
	}
	if z.paged != nil {
		return z.removePaged(from, to)
	}
	// A deletion of a range costs the store more than that of a few elements.
	var keys [][]byte
	for at := from; ; {
		p, _ := z.tree.find(at)
		if p.stretch() == nil {
			break
		}
		end, last := Bound(p.upper()), false
		if end == nil || bytes.Compare(to, end) <= 0 {
			end, last = to, true
		}
		var members [][]byte
		z.scan(at, end, func(k, _ []byte) bool {
			member, _ := orderedMember(k)
			members = append(members, appendMapElement(nil, member))
			z.bytes -= memberSize(member)
			if removed < maxStretch {
				keys = append(keys, bytes.Clone(k))
			}
			removed++
			return true
		})
		for _, k := range members {
			z.large.Delete(k)
		}
		if len(members) > 0 {
			z.tree.add(p, -int64(len(members)))
		}
		if last {
			break
		}
		at = end
	}
	if removed > maxStretch {
		z.large.DeleteRange(appendOrder(from), appendOrder(to))
	} else {
		for _, k := range keys {
			z.large.Delete(k)
		}
	}
	if removed > 0 && bytes.Compare(from, z.least) <= 0 {
		z.setLeast(to)
	}
	if removed > 0 && bytes.Compare(to, z.most) >= 0 {
		z.setMost(from)
	}
	z.length -= removed
	z.changed = z.changed || removed > 0
	return removed
}

// Pop removes and returns the member with the lowest or the highest score. The set must not be empty.
func (z *SortedSet) Pop(highest bool) (member []byte, score float64) {
	if z.paged != nil {
		return z.popPaged(highest)
	}
	var first Scored
	take := func(member []byte, score float64) bool {
		first = Scored{bytes.Clone(member), score}
		return false
	}
	if highest {
		z.Descend(First, Last, take)
		z.RemoveRange(z.Index(z.Len()-1), Last)
	} else {
		z.Ascend(First, Last, take)
		z.RemoveRange(First, z.Index(1))
	}
	return first.Member, first.Score
}

// notNil returns First for nil, which a tree would take for no bound.
func notNil(b Bound) Bound {
	if b == nil {
		return First
	}
	return b
}

// appendOrder returns the key of the first possible element after a bound.
func appendOrder(b []byte) []byte { return append([]byte{orderElement}, b...) }
