package collection

import (
	"bytes"
	"encoding/binary"
	"math"
	"slices"

	"github.com/quorddb/quord/internal/base/codec"
	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/redis/record"
)

// SortedSet is a set of members with scores, ordered by score and then by member. A score is never NaN or -0.
//
// The entries of a small set are in this order: member, score (8 bytes, an IEEE 754 number, big endian). The value of a
// large set of format 1 consists of its length (uvarint), least and most (each with its length as uvarint) and its tree. Each member has two
// elements:
//
//	'm'  position (8 bytes)  member     the score, as in a small set
//	'o'  rank of the score (8)  member  nothing
type SortedSet struct {
	head
	packed packed // the entries of a small set
	length int    // of a large set
	tree   tree
	// All members of a large set are between least and most. Reads stay between them: it takes time to pass over deleted elements
	// in the store.
	least, most Bound
	buffer      []byte
}

const (
	orderElement = 'o'
	// maxStretch is the maximum number of elements of a stretch in the tree of a sorted set. To find an element by its
	// index, half of a stretch is read on average.
	maxStretch = 256
)

// OpenSortedSet returns the sorted set at key. ok is false if the key holds a value of another kind.
func OpenSortedSet(s Store, key []byte) (z SortedSet, ok bool) {
	h := &z.head
	if !h.open(s, key, record.SortedSet) {
		return SortedSet{}, false
	}
	if h.large == nil {
		z.packed = packed{b: h.record.Value}
		return z, true
	}
	r := codec.NewReader(h.record.Value)
	z.length = int(r.Uvarint())
	if h.paged != nil {
		z.buffer = h.paged.buffer[:0]
		return z, true
	}
	z.least, z.most = r.Blob(), r.Blob()
	z.tree.nodes = h.large
	z.tree.decode(&r)
	return z, true
}

// Len returns the number of members.
func (z *SortedSet) Len() int {
	if z.large == nil {
		return z.packed.len()
	}
	return z.length
}

// Save stores the changes.
func (z *SortedSet) Save() {
	if z.converts(z.length) {
		z.convert()
	}
	if z.large == nil {
		z.save(z.packed.len(), z.packed.b)
		return
	}
	if z.paged != nil {
		z.savePaged(z.length)
		return
	}
	head := codec.AppendBlob(codec.AppendBlob(binary.AppendUvarint(nil, uint64(z.length)), z.least), z.most)
	z.save(z.length, z.tree.save(head))
}

// Score returns the score of a member.
func (z *SortedSet) Score(member []byte) (score float64, ok bool) {
	if z.large != nil {
		b, ok := z.large.Get(z.memberKey(member))
		return DecodeScore(b), ok
	}
	_, score, start, end := z.find(member)
	return score, start < end
}

// find returns the rank, the score and the bounds of a member of a small set. If there is none, start and end are the end
// of the set.
func (z *SortedSet) find(member []byte) (rank int, score float64, start, end int) {
	for i := first; z.packed.more(i); rank++ {
		m, at := z.packed.at(i)
		b, next := z.packed.at(at)
		if bytes.Equal(m, member) {
			return rank, DecodeScore(b), i, next
		}
		i = next
	}
	end = max(len(z.packed.b), first)
	return rank, 0, end, end
}

// Add adds a member, or changes its score. member must not alias a result of the set.
func (z *SortedSet) Add(member []byte, score float64) {
	score = positiveZero(score)
	z.changed = true
	if z.large == nil {
		_, _, start, end := z.find(member)
		if start < end {
			z.packed.replace(start, end, -1)
		}
		b := encodeScore(score)
		if z.packed.fits(member, b) {
			at := z.place(score, member)
			z.packed.replace(at, at, 1, member, b)
			return
		}
		z.grow()
	}
	if z.paged != nil {
		z.addPaged(member, score)
		return
	}
	k := z.memberKey(member)
	if b, found := z.large.Get(k); found {
		z.removeOrder(DecodeScore(b), member)
	} else {
		z.length++
		z.bytes += memberSize(member)
	}
	z.large.Put(z.memberKey(member), encodeScore(score))
	z.addOrder(score, member)
}

// place returns the position of a new entry of a small set.
func (z *SortedSet) place(score float64, member []byte) int {
	i := first
	for z.packed.more(i) {
		m, at := z.packed.at(i)
		b, next := z.packed.at(at)
		if s := DecodeScore(b); s > score || s == score && bytes.Compare(m, member) > 0 {
			return i
		}
		i = next
	}
	return i
}

// grow makes a small set large.
func (z *SortedSet) grow() {
	small := z.packed
	z.head.grow()
	z.packed, z.length, z.most, z.tree = packed{}, small.len(), Last, tree{nodes: z.large}
	for i := first; small.more(i); {
		var member, b []byte
		member, i = small.at(i)
		b, i = small.at(i)
		z.bytes += memberSize(member)
		z.large.Put(z.memberKey(member), b)
		key := z.orderKey(DecodeScore(b), member)
		if z.paged != nil {
			z.paged.order.Put(key[1:], nil)
		} else {
			z.large.Put(key, nil)
		}
	}
	if z.length > 0 && z.paged == nil {
		z.tree.insert(z.tree.descend(func(*node) int { return 0 }), true, entry{count: uint64(z.length)})
	}
}

// Remove removes a member, and reports whether there was one.
func (z *SortedSet) Remove(member []byte) bool {
	if z.large == nil {
		_, _, start, end := z.find(member)
		if start == end {
			return false
		}
		z.packed.replace(start, end, -1)
		z.changed = true
		return true
	}
	b, found := z.large.Get(z.memberKey(member))
	if !found {
		return false
	}
	z.bytes -= memberSize(member)
	z.large.Delete(z.memberKey(member))
	z.removeOrder(DecodeScore(b), member)
	z.length--
	z.changed = true
	return true
}

// memberSize returns the size of both elements of a member.
func memberSize(member []byte) int64 { return int64(2*(elementOverhead+1+8+len(member)) + 8) }

// addOrder adds a member to the order of a large set.
func (z *SortedSet) addOrder(score float64, member []byte) {
	key := bytes.Clone(z.orderKey(score, member))
	if bytes.Compare(key[1:], z.least) < 0 {
		z.setLeast(key[1:])
	}
	if bytes.Compare(key[1:], z.most) >= 0 {
		z.setMost(afterKey(key[1:]))
	}
	p, _ := z.tree.find(key[1:])
	if p.stretch() == nil {
		z.large.Put(key, nil)
		z.tree.insert(p, true, entry{count: 1})
		return
	}
	last := false
	if p.stretch().count >= maxStretch {
		last = true
		z.scan(key[1:], Last, func(_, _ []byte) bool { last = false; return false })
	}
	z.large.Put(key, nil)
	if last { // members with growing scores fill the stretches
		z.tree.insert(p, false, entry{count: 1, start: key[1:]})
		return
	}
	z.tree.add(p, 1)
	if p.stretch().count > maxStretch {
		z.divide(p)
	}
}

// divide divides a stretch in the middle.
func (z *SortedSet) divide(p place) {
	n, left := p.stretch().count/2, uint64(0)
	var start, before []byte
	z.scan(p.lower(), Last, func(k, _ []byte) bool {
		if left < n {
			left++
			before = append(before[:0], k[1:]...)
			return true
		}
		start = separator(before, k[1:])
		return false
	})
	if start != nil {
		z.tree.cut(p, p.stretch().count-n, start)
	}
}

// separator returns the shortest prefix of b that is greater than a. a is less than b.
func separator(a, b []byte) []byte {
	n := 0
	for n < len(a) && a[n] == b[n] {
		n++
	}
	return bytes.Clone(b[:n+1])
}

// removeOrder removes a member from the order of a large set.
func (z *SortedSet) removeOrder(score float64, member []byte) {
	key := z.orderKey(score, member)
	if z.paged != nil {
		z.paged.order.Delete(key[1:])
		return
	}
	p, _ := z.tree.find(key[1:])
	if p.stretch() == nil {
		return // the collection is damaged, so the command has no effect
	}
	if p.lower() == nil {
		z.raiseLeast(key)
	}
	if p.upper() == nil {
		z.lowerMost(key)
	}
	z.large.Delete(key)
	more := p.stretch().count > 1
	z.tree.add(p, -1)
	if more {
		z.tree.join(p, maxStretch/2)
	}
}

// raiseLeast raises the lower bound if the element with a key, which is about to be deleted, is the first one.
func (z *SortedSet) raiseLeast(key []byte) {
	if next := z.second(z.large.Scan, key); next != nil {
		z.setLeast(next)
	}
}

// lowerMost lowers the upper bound if the element with a key, which is about to be deleted, is the last one.
func (z *SortedSet) lowerMost(key []byte) {
	if next := z.second(z.large.Descend, key); next != nil {
		z.setMost(afterKey(next))
	}
}

// second returns the bound before the second member that read finds, or nil unless the element with a key is the first one.
func (z *SortedSet) second(read func(lower, upper []byte, fn func(key, value []byte) bool), key []byte) (b Bound) {
	seen := 0
	z.between(read, First, Last, func(k, _ []byte) bool {
		seen++
		if seen == 2 {
			b = bytes.Clone(k[1:])
		}
		return seen == 1 && bytes.Equal(k, key)
	})
	return b
}

// maxLimit is the maximum length of least and most, which every change of the set stores.
const maxLimit = 64

func (z *SortedSet) setLeast(b []byte) { z.least = bytes.Clone(b[:min(len(b), maxLimit)]) }

// setMost sets the upper bound to b, or to the shortest greater one if b is long.
func (z *SortedSet) setMost(b []byte) {
	if len(b) <= maxLimit {
		z.most = bytes.Clone(b)
		return
	}
	end := maxLimit
	for b[end-1] == 0xff { // no score has the rank ff ff...
		end--
	}
	if !z.store.Format().Has(format.BinaryBounds) {
		end = endOfMostInFormat1(b)
	}
	z.most = bytes.Clone(b[:end])
	z.most[len(z.most)-1]++
}

// afterKey returns the bound after the member of another one.
func afterKey(b Bound) Bound { return append(slices.Clip(b), 0) }

// scan calls fn for the elements between two bounds in the order until fn returns false.
func (z *SortedSet) scan(from, to Bound, fn func(key, _ []byte) bool) {
	z.between(z.large.Scan, from, to, fn)
}

// descend is like scan in descending order.
func (z *SortedSet) descend(from, to Bound, fn func(key, _ []byte) bool) {
	z.between(z.large.Descend, from, to, fn)
}

func (z *SortedSet) between(read func(lower, upper []byte, fn func(key, value []byte) bool), from, to Bound, fn func(key, _ []byte) bool) {
	if bytes.Compare(from, z.least) < 0 {
		from = z.least
	}
	if bytes.Compare(to, z.most) > 0 {
		to = z.most
	}
	if bytes.Compare(from, to) < 0 {
		read(appendOrder(from), appendOrder(to), fn)
	}
}

func (z *SortedSet) memberKey(member []byte) []byte {
	z.buffer = appendMapElement(z.buffer[:0], member)
	return z.buffer
}

func (z *SortedSet) orderKey(score float64, member []byte) []byte {
	z.buffer = binary.BigEndian.AppendUint64(append(z.buffer[:0], orderElement), scoreRank(score))
	z.buffer = append(z.buffer, member...)
	return z.buffer
}

// scoreRank maps scores to numbers with the same order.
func scoreRank(score float64) uint64 {
	b := math.Float64bits(score)
	if b>>63 == 1 {
		return ^b
	}
	return b | 1<<63
}

// orderedMember returns the member and the score of an element in the order.
func orderedMember(key []byte) (member []byte, score float64) { return memberAfter(key[1:]) }

// memberAfter returns the member and the score of a result of BeforeMember.
func memberAfter(b Bound) (member []byte, score float64) {
	rank := binary.BigEndian.Uint64(b)
	if rank>>63 == 1 {
		rank &^= 1 << 63
	} else {
		rank = ^rank
	}
	return b[8:], math.Float64frombits(rank)
}

// positiveZero returns 0 for -0, and any other score unchanged.
func positiveZero(score float64) float64 {
	if score == 0 {
		return 0
	}
	return score
}

func encodeScore(score float64) []byte { return appendScore(make([]byte, 0, 8), score) }

func appendScore(dst []byte, score float64) []byte {
	return binary.BigEndian.AppendUint64(dst, math.Float64bits(score))
}

// DecodeScore decodes a value of SortedSet.Members.
func DecodeScore(b []byte) float64 {
	if len(b) != 8 {
		return 0
	}
	return math.Float64frombits(binary.BigEndian.Uint64(b))
}
