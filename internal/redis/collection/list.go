package collection

import (
	"encoding/binary"
	"slices"

	"github.com/quorddb/quord/internal/base/codec"
	"github.com/quorddb/quord/internal/redis/record"
)

// List is a sequence of byte strings.
//
// In format 1, each element of a large list has a position, which never changes:
//
//	'l'  position (8 bytes, big endian)
//
// A stretch of the tree consists of elements with consecutive positions. So a list that only changes at its ends has one
// stretch, and the position of each element follows from its index. An element that is inserted between others gets a
// stretch of its own. The value of a large list consists of its length (uvarint), the positions before its first element,
// after its last one and for the next inserted one (8 bytes each), and its tree.
type List struct {
	head
	packed packed // the elements of a small list
	length int    // of a large list
	// left and right are the positions for the next element at each end, middle is the one for the next inserted element.
	left, right, middle uint64
	tree                tree
}

const (
	listElement = 'l'
	// centre is the first position at the ends of a list. Positions from 0 on are for inserted elements.
	centre = 1 << 63
)

// OpenList returns the list at key. ok is false if the key holds a value of another kind.
func OpenList(s Store, key []byte) (l List, ok bool) {
	h := &l.head
	if !h.open(s, key, record.List) {
		return List{}, false
	}
	if h.large == nil {
		l.packed = packed{b: h.record.Value}
		return l, true
	}
	r := codec.NewReader(h.record.Value)
	l.length = int(r.Uvarint())
	if h.paged != nil {
		return l, true
	}
	l.left, l.right, l.middle = r.Uint64(), r.Uint64(), r.Uint64()
	l.tree.nodes = h.large
	l.tree.decode(&r)
	return l, true
}

// Len returns the number of elements.
func (l *List) Len() int {
	if l.large == nil {
		return l.packed.len()
	}
	return l.length
}

// MeanSize returns about the mean length of the elements of a list, or 0 if it is empty.
func (l *List) MeanSize() int {
	if l.Len() == 0 {
		return 0
	}
	if l.large == nil {
		return len(l.packed.b) / l.packed.len()
	}
	return int(max(l.bytes/int64(l.length)-listElementSize(nil), 0))
}

// Save stores the changes.
func (l *List) Save() {
	if l.converts(l.length) {
		l.convert()
	}
	if l.large == nil {
		l.save(l.packed.len(), l.packed.b)
		return
	}
	if l.paged != nil {
		l.savePaged(l.length)
		return
	}
	b := binary.AppendUvarint(make([]byte, 0, 64), uint64(l.length))
	for _, position := range [...]uint64{l.left, l.right, l.middle} {
		b = binary.BigEndian.AppendUint64(b, position)
	}
	l.save(l.length, l.tree.save(b))
}

// grow makes a small list large.
func (l *List) grow() {
	small := l.packed
	l.head.grow()
	l.packed, l.length, l.tree = packed{}, 0, tree{nodes: l.large}
	l.left, l.right = centre-1, centre
	for i := first; small.more(i); {
		var value []byte
		value, i = small.at(i)
		l.Insert(l.length, value)
	}
}

// offset returns the position in a small list of the element at an index.
func (l *List) offset(index int) int {
	if index == l.packed.len() {
		return max(len(l.packed.b), first)
	}
	i := first
	for ; index > 0; index-- {
		_, i = l.packed.at(i)
	}
	return i
}

func listKey(position uint64) []byte {
	return binary.BigEndian.AppendUint64([]byte{listElement}, position)
}

// position returns the position of the first element of a stretch.
func (e *entry) position() uint64 { return binary.BigEndian.Uint64(e.start) }

// Get returns the element at an index, which must be less than the length. It is valid until the list changes.
func (l *List) Get(index int) []byte {
	if l.large == nil {
		value, _ := l.packed.at(l.offset(index))
		return value
	}
	if l.paged != nil {
		return l.paged.main.At(index)
	}
	p, within := l.tree.index(uint64(index))
	if p.stretch() == nil {
		return nil // the list is damaged, so the command has no effect
	}
	value, _ := l.large.Get(listKey(p.stretch().position() + within))
	return value
}

// Set replaces the element at an index. value must not alias a result of the list.
func (l *List) Set(index int, value []byte) {
	l.changed = true
	if l.large == nil {
		from := l.offset(index)
		_, to := l.packed.at(from)
		if len(l.packed.b)-(to-from)+blobSize(value) <= maxPacked {
			l.packed.replace(from, to, 0, value)
			return
		}
		l.grow()
	}
	if l.paged != nil {
		l.bytes += int64(len(value) - l.paged.main.Set(index, value))
		return
	}
	p, within := l.tree.index(uint64(index))
	if p.stretch() != nil {
		k := listKey(p.stretch().position() + within)
		old, _ := l.large.Get(k)
		l.bytes += int64(len(value) - len(old))
		l.large.Put(k, value)
	}
}

// Insert inserts an element before the one at an index, or at the end. value must not alias a result of the list.
func (l *List) Insert(index int, value []byte) {
	l.changed = true
	if l.large == nil {
		if l.packed.fits(value) {
			at := l.offset(index)
			l.packed.replace(at, at, 1, value)
			return
		}
		l.grow()
	}
	if l.paged != nil {
		l.paged.main.Insert(index, value)
		l.bytes += listElementSize(value)
		l.length++
		return
	}
	// The stretch to which the position belongs, if it is next to the element.
	before := index == 0
	p, within := l.tree.index(uint64(max(index-1, 0)))
	s := p.stretch()
	var position uint64
	joins := false
	switch {
	case index == 0:
		position = l.left
		l.left--
		joins = s != nil && s.position() == position+1
	case index == l.length:
		position = l.right
		l.right++
		joins = s.position()+s.count == position
	default:
		position = l.middle
		l.middle++
		if within+1 < s.count { // the element is between two of the same stretch
			l.tree.cut(p, s.count-within-1, binary.BigEndian.AppendUint64(nil, s.position()+within+1))
			p, _ = l.tree.index(uint64(index - 1))
			s = p.stretch()
		}
		joins = s.position()+s.count == position
	}
	k := listKey(position)
	l.large.Put(k, value)
	l.bytes += elementSize(k, value)
	l.length++
	start := binary.BigEndian.AppendUint64(nil, position)
	switch {
	case !joins:
		l.tree.insert(p, before, entry{count: 1, start: start})
	case before:
		s.start = start
		l.tree.add(p, 1)
	default:
		l.tree.add(p, 1)
	}
}

// Each calls fn for the elements from an index on, until fn returns false. fn must not change the list.
func (l *List) Each(index int, fn func(value []byte) bool) {
	if l.large == nil {
		for i := l.offset(min(index, l.packed.len())); l.packed.more(i); {
			var value []byte
			value, i = l.packed.at(i)
			if !fn(value) {
				return
			}
		}
		return
	}
	if l.paged != nil {
		l.paged.main.ScanAt(index, func(_, value []byte) bool { return fn(value) })
		return
	}
	for more := true; more && index < l.length; {
		p, within := l.tree.index(uint64(index))
		s := p.stretch()
		if s == nil || within >= s.count {
			return // the list is damaged, so the command has no effect
		}
		index += int(s.count - within)
		l.large.Scan(listKey(s.position()+within), listKey(s.position()+s.count), func(_, value []byte) bool {
			more = fn(value)
			return more
		})
	}
}

// EachFromEnd is like Each for all elements, from the last one to the first.
func (l *List) EachFromEnd(fn func(value []byte) bool) {
	if l.large == nil {
		offsets := make([]int32, 0, maxEntries)
		for i := first; l.packed.more(i); _, i = l.packed.at(i) {
			offsets = append(offsets, int32(i))
		}
		for _, i := range slices.Backward(offsets) {
			if value, _ := l.packed.at(int(i)); !fn(value) {
				return
			}
		}
		return
	}
	if l.paged != nil {
		l.paged.main.DescendAt(l.length-1, func(_, value []byte) bool { return fn(value) })
		return
	}
	for more, index := true, l.length-1; more && index >= 0; {
		p, within := l.tree.index(uint64(index))
		s := p.stretch()
		if s == nil || within >= s.count {
			return // the list is damaged, so the command has no effect
		}
		index -= int(within + 1)
		l.large.Descend(listKey(s.position()), listKey(s.position()+within+1), func(_, value []byte) bool {
			more = fn(value)
			return more
		})
	}
}

// Remove removes n elements from an index on.
func (l *List) Remove(index, n int) {
	if n <= 0 {
		return
	}
	l.changed = true
	if l.large == nil {
		from := l.offset(index)
		to := from
		for range n {
			_, to = l.packed.at(to)
		}
		l.packed.replace(from, to, -n)
		return
	}
	if l.paged != nil {
		l.removePaged(index, n)
		return
	}
	for n > 0 {
		p, within := l.tree.index(uint64(index))
		s := p.stretch()
		if s == nil || within >= s.count {
			return // the list is damaged, so the command has no effect
		}
		some := min(uint64(n), s.count-within)
		from := s.position() + within
		l.removeElements(from, some)
		l.length -= int(some)
		n -= int(some)
		switch {
		case within == 0 && some < s.count:
			s.start = binary.BigEndian.AppendUint64(nil, from+some)
		case within > 0 && within+some < s.count: // in the middle: the rest becomes a stretch
			l.tree.cut(p, s.count-within-some, binary.BigEndian.AppendUint64(nil, from+some))
			p, _ = l.tree.index(uint64(index))
		}
		l.tree.add(p, -int64(some))
	}
}

// Pop removes the element at one end of a list that is not empty. It returns the result of add for dst and the element, which saves a
// copy of the element.
func (l *List) Pop(left bool, dst []byte, add func(dst, value []byte) []byte) []byte {
	index := l.Len() - 1
	if left {
		index = 0
	}
	// The two ends count different work for a long element.
	switch {
	case l.paged != nil && left:
		l.paged.main.ScanAt(0, func(_, value []byte) bool {
			dst = add(dst, value)
			return false
		})
	case l.paged != nil:
		dst = add(dst, l.paged.main.Peek(index))
	case l.large != nil && left:
		out := dst
		l.Each(0, func(value []byte) bool {
			out = add(out, value)
			return false
		})
		dst = out
	default:
		dst = add(dst, l.Get(index))
	}
	l.Remove(index, 1)
	return dst
}

// fewElements is the number of elements up to which a list deletes them one by one. The deletion of a range costs the store
// more than that of a few elements.
const fewElements = 128

// removeElements deletes elements with consecutive positions.
func (l *List) removeElements(from, n uint64) {
	if n > fewElements {
		l.bytes -= l.bytes / int64(l.length) * int64(n)
		l.large.DeleteRange(listKey(from), listKey(from+n))
		return
	}
	for i := range n {
		k := listKey(from + i)
		old, _ := l.large.Get(k)
		l.bytes -= elementSize(k, old)
		l.large.Delete(k)
	}
}
