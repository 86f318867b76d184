package zset

import (
	"bytes"
	"slices"
	"sort"

	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/redis/collection"
	"github.com/quorddb/quord/internal/redis/eval"
)

// Ranges of members are meant for sets whose members all have one score. Like Redis, they also work if the scores differ and put the
// members into the same order as their names.

// memberBound is a bound of members: '-', '+', '[member' or '(member'.
type memberBound struct {
	infinite  int // -1 or 1; 0 for a member
	member    []byte
	exclusive bool
}

func parseMemberBound(b []byte) (m memberBound, ok bool) {
	if len(b) == 0 {
		return m, false
	}
	switch b[0] {
	case '-':
		return memberBound{infinite: -1}, len(b) == 1
	case '+':
		return memberBound{infinite: 1}, len(b) == 1
	case '(', '[':
		return memberBound{member: b[1:], exclusive: b[0] == '('}, true
	}
	return m, false
}

// bound returns the bound in a set whose members all have a score. upper is set for the end of a range.
func (m *memberBound) bound(score float64, upper bool) collection.Bound {
	switch {
	case m.infinite < 0:
		return collection.First
	case m.infinite > 0:
		return collection.Last
	case m.exclusive == upper:
		return collection.BeforeMember(score, m.member)
	}
	return collection.AfterMember(score, m.member)
}

// compare compares a member with the bound, which never equals one. upper is set for the end of a range.
func (m *memberBound) compare(member []byte, upper bool) int {
	if m.infinite != 0 {
		return -m.infinite
	}
	if order := bytes.Compare(member, m.member); order != 0 {
		return order
	}
	if m.exclusive == upper {
		return 1
	}
	return -1
}

// shortSet is the number of members up to which Redis searches a sorted set from one end.
const shortSet = 128

// memberBounds returns the bounds of a range of members in a set that is not empty.
func (r *sortedRange) memberBounds(v eval.View, z *collection.SortedSet) (from, to collection.Bound) {
	var lowest, highest float64
	z.Ascend(collection.First, collection.Last, func(_ []byte, s float64) bool { lowest = s; return false })
	if highest = lowest; v.Format().Has(format.LexAcrossScores) {
		z.Descend(collection.First, collection.Last, func(_ []byte, s float64) bool { highest = s; return false })
	}
	if lowest == highest {
		return r.lowMember.bound(lowest, false), r.highest.bound(lowest, true)
	}
	first, end := 0, 0
	if z.Len() <= shortSet {
		first, end = r.searchFromEnd(z)
	} else {
		first, end = rankOfBound(z, &r.lowMember, false), rankOfBound(z, &r.highest, true)
	}
	return z.Index(first), z.Index(end)
}

// rankOfBound returns the number of members before a bound, by a binary search.
func rankOfBound(z *collection.SortedSet, m *memberBound, upper bool) int {
	return sort.Search(z.Len(), func(rank int) (after bool) {
		z.Ascend(z.Index(rank), collection.Last, func(member []byte, _ float64) bool {
			after = m.compare(member, upper) > 0
			return false
		})
		return after
	})
}

// searchFromEnd returns the ranks of a range of members as Redis finds them in a short set, whatever the order of their names. In the
// direction of the range, it begins at the first member that has reached one bound, and ends before the next that has passed the
// other.
func (r *sortedRange) searchFromEnd(z *collection.SortedSet) (first, end int) {
	var reached, passed []bool
	z.Ascend(collection.First, collection.Last, func(member []byte, _ float64) bool {
		reached = append(reached, r.lowMember.compare(member, false) > 0)
		passed = append(passed, r.highest.compare(member, true) > 0)
		return true
	})
	n := len(reached)
	if n == 0 || !reached[n-1] || passed[0] {
		return 0, 0
	}
	if !r.reverse {
		first = slices.Index(reached, true)
		for end = first; end < n && !passed[end]; {
			end++
		}
		return first, end
	}
	for end = n; passed[end-1]; {
		end--
	}
	for first = end; first > 0 && reached[first-1]; {
		first--
	}
	return first, end
}
