package collection

import (
	"bytes"
	"encoding/binary"

	"github.com/quorddb/quord/internal/base/codec"
	"github.com/quorddb/quord/internal/redis/pages"
	"github.com/quorddb/quord/internal/redis/record"
)

// PageKeeper is implemented by Elements that have a faster way to pages than Get and Put.
type PageKeeper interface {
	// Pages returns the home of the pages, and the file that keeps their changes from command to command and stores them. The file is
	// nil for a read. The collection may use the memory of room, unless that is nil. The Store of a PageKeeper copies the value of a
	// record that is put.
	Pages() (_ *pages.File, _ pages.Home, room *Trees)
}

// Trees is the memory for the trees of one collection during one command.
type Trees struct{ paged paged }

// paged holds the trees of a large collection from format 2 on. It implements Elements with the tree main, so most types use it as
// they use the elements of format 1.
type paged struct {
	space pages.Space
	main  pages.Tree
	order pages.Tree // of a sorted set
	// Without a PageKeeper, the changes stay in own until save puts them into home.
	own  pages.File
	home plainHome
	// buffer is the first memory for the keys of elements.
	buffer [64]byte
	trail  pages.Trail
	// value is the memory for the value of the record, with a PageKeeper. It is enough for most streams.
	value [96]byte
}

// The shapes of the trees. Where changes go to random leaves, each one writes a leaf, so these are short.
var (
	mapShape    = pages.Shape{Leaf: 1 << 10}
	orderShape  = pages.Shape{Leaf: 1 << 10, Counted: true}
	listShape   = pages.Shape{Leaf: 2 << 10, Counted: true}
	streamShape = pages.Shape{Leaf: 2 << 10, Counted: true, Appends: true}
)

// newPaged returns the trees of a kind of collection. roots is the result of cutRoots, or nil for a new collection.
func newPaged(s Store, stored Elements, kind record.Kind, roots []byte) *paged {
	var space pages.Space
	var room *Trees
	if k, ok := stored.(PageKeeper); ok {
		space.File, space.Home, room = k.Pages()
	}
	if room == nil {
		room = new(Trees)
	}
	p := &room.paged
	p.space = space
	if p.space.Home == nil {
		p.home = plainHome{s, stored}
		p.space.Home = &p.home
	}
	if p.space.File == nil {
		p.own = pages.File{}
		p.space.File = &p.own
	} else {
		p.trail.Forget()
		p.space.Trail = &p.trail
	}
	p.main, p.order = pages.Tree{Space: &p.space, Shape: mapShape}, pages.Tree{Space: &p.space, Shape: orderShape}
	switch kind {
	case record.List:
		p.main.Shape = listShape
	case record.Stream:
		p.main.Shape = streamShape
	}
	if roots != nil {
		r := codec.NewReader(roots)
		p.space.Last = r.Uvarint()
		p.main.Root, p.main.Len = r.Uvarint(), int(r.Uvarint())
		p.order.Root, p.order.Len = r.Uvarint(), int(r.Uvarint())
	}
	return p
}

// pagedMark begins the value of a paged collection. As a uvarint it is a 0 with a needless byte, which format 1 never writes.
const pagedMark = "\x80\x00"

// maxRoots is the maximum size of the result of save.
const maxRoots = len(pagedMark) + 1 + 5*binary.MaxVarintLen64

// cutRoots splits the value of a large collection. roots is nil unless the collection is paged.
func cutRoots(value []byte) (roots, rest []byte) {
	const start = len(pagedMark) + 1
	if len(value) < start || string(value[:len(pagedMark)]) != pagedMark {
		return nil, value
	}
	end := min(start+int(value[start-1]), len(value))
	return value[start:end], value[end:]
}

// save stores the changed pages, unless a PageKeeper does, and appends the beginning of the collection's value.
func (p *paged) save(dst []byte) []byte {
	if p.space.File == &p.own {
		p.own.Changes(func(c pages.Change) { p.home.store(c.Number, c.Content) })
		p.own = pages.File{}
	}
	dst = append(append(dst, pagedMark...), 0)
	start := len(dst)
	for _, n := range [...]uint64{p.space.Last, p.main.Root, uint64(p.main.Len), p.order.Root, uint64(p.order.Len)} {
		dst = binary.AppendUvarint(dst, n)
	}
	dst[start-1] = byte(len(dst) - start)
	return dst
}

// savePaged is like save for a paged collection whose own value is its length.
func (h *head) savePaged(length int) {
	if !h.changed || length == 0 {
		h.save(length, nil)
		return
	}
	p := h.paged
	b := binary.AppendUvarint(p.save(p.value[:0]), uint64(max(h.bytes, 0)))
	h.record.Value, h.changed = binary.AppendUvarint(b, uint64(length)), false
	if p.space.File == &p.own {
		h.record.Value = bytes.Clone(h.record.Value)
	}
	h.store.Stamp(record.KeyEdited, h.key, nil)
	h.store.Put(h.key, h.record)
}

// Get implements Elements.
func (p *paged) Get(key []byte) ([]byte, bool) { return p.main.Get(key) }

// Put implements Elements.
func (p *paged) Put(key, value []byte) { p.main.Put(key, value) }

// Grow implements Elements.
func (p *paged) Grow(int) {}

// Delete implements Elements.
func (p *paged) Delete(key []byte) { p.main.Delete(key) }

// Scan implements Elements.
func (p *paged) Scan(lower, upper []byte, fn func(key, value []byte) bool) {
	p.main.Scan(lower, upper, fn)
}

// Descend implements Elements.
func (p *paged) Descend(lower, upper []byte, fn func(key, value []byte) bool) {
	p.main.Descend(lower, upper, fn)
}

// DeleteRange implements Elements for a counted tree.
func (p *paged) DeleteRange(lower, upper []byte) {
	from := p.main.Rank(lower)
	p.main.Remove(from, p.main.Rank(upper)-from)
}

// plainHome implements pages.Home with Elements that are no PageKeeper. They count the pages like any other elements.
type plainHome struct {
	counter  Store // may be nil
	elements Elements
}

// Load implements pages.Home.
func (h *plainHome) Load(number uint64) []byte {
	b, _ := h.elements.Get(pages.AppendKey(nil, number))
	if len(b) == 0 {
		return nil
	}
	return b
}

// CountRead implements pages.Home. The bytes were counted with their page.
func (h *plainHome) CountRead(int) {
	if h.counter != nil {
		h.counter.CountRead(0)
	}
}

// CountChanges implements pages.Home.
func (h *plainHome) CountChanges(_, _, _ int) {}

// store stores a page, or deletes it if content is nil.
func (h *plainHome) store(number uint64, content []byte) {
	if content == nil {
		h.elements.Delete(pages.AppendKey(nil, number))
		return
	}
	h.elements.Put(pages.AppendKey(nil, number), content)
}

// copyPages copies the pages of a collection. It follows the trees, because a scan would step over the removed pages.
func copyPages(kind record.Kind, roots []byte, from, to Elements) {
	p, target := newPaged(nil, from, kind, roots), plainHome{elements: to}
	p.main.Pages(target.store)
	p.order.Pages(target.store)
}

// The methods below are those of a paged sorted set. The keys of the tree order are bounds.

func (z *SortedSet) addPaged(member []byte, score float64) {
	order := &z.paged.order
	var b, old [8]byte
	leaf := order.Expect(z.orderKey(score, member)[1:])
	_, found := z.paged.main.Exchange(z.memberKey(member), appendScore(b[:0], score), old[:])
	order.Space.Prefetch(leaf)
	if found {
		order.Delete(z.orderKey(DecodeScore(old[:]), member)[1:])
	} else {
		z.length++
		z.bytes += memberSize(member)
	}
	order.Put(z.orderKey(score, member)[1:], nil)
}

func (z *SortedSet) indexPaged(rank int) (b Bound) {
	z.paged.order.ScanAt(rank, func(key, _ []byte) bool {
		b = bytes.Clone(key)
		return false
	})
	return b
}

// popPaged implements Pop. It reads what Ascend or Descend, Index and RemoveRange read, so that it counts the same work.
func (z *SortedSet) popPaged(highest bool) (member []byte, score float64) {
	var key []byte
	take := func(k, _ []byte) bool {
		key = bytes.Clone(k)
		return false
	}
	if highest {
		z.paged.order.Descend(First, Last, take)
		z.removePaged(z.Index(z.length-1), Last)
	} else if key = z.shiftPaged(); key == nil {
		z.paged.order.Scan(First, Last, take)
		z.removePaged(First, z.Index(1))
	}
	if key == nil {
		return nil, 0 // the set is damaged, so the command has no effect
	}
	return memberAfter(key)
}

// shiftPaged is the short way of popPaged for the lowest score. It returns the removed key of the tree order, or nil if it has done nothing.
func (z *SortedSet) shiftPaged() (key []byte) {
	p, leaf := z.paged, uint64(0)
	if p.space.Trail == nil { // the Home counts its loads
		return nil
	}
	p.order.Shift(func(first, second []byte) {
		next, _ := memberAfter(second) // a pop is mostly followed by another
		leaf = p.main.Expect(z.memberKey(next))
		for range 3 { // the long way reads both elements twice, and deletes before its last read; each count may end the command
			p.space.Home.CountRead(0)
		}
		key = bytes.Clone(first)
		member, _ := memberAfter(key)
		p.main.Delete(z.memberKey(member))
		p.space.Home.CountRead(0)
		z.length, z.bytes, z.changed = z.length-1, z.bytes-memberSize(member), true
	})
	if key != nil {
		p.space.Prefetch(leaf)
	}
	return key
}

func (z *SortedSet) removePaged(from, to Bound) (removed int) {
	order := &z.paged.order
	start := order.Rank(from)
	order.ScanAt(start, func(key, _ []byte) bool {
		if bytes.Compare(key, to) >= 0 {
			return false
		}
		member, _ := memberAfter(key)
		z.paged.main.Delete(z.memberKey(member))
		z.bytes -= memberSize(member)
		removed++
		return true
	})
	order.Remove(start, removed)
	z.length -= removed
	z.changed = z.changed || removed > 0
	return removed
}

// randomPaged implements Random for a paged map: it returns the nth entry from a position on.
func (m *Map) randomPaged(position uint64, n int) (key, value []byte) {
	take := func(k, v []byte) bool {
		if n == 0 {
			key, value = bytes.Clone(k[1+8:]), bytes.Clone(v)
		}
		n--
		return n >= 0
	}
	for _, position := range [...]uint64{position, 0} { // the positions wrap around
		if n >= 0 {
			lower := [1 + 8]byte{mapElement}
			binary.BigEndian.PutUint64(lower[1:], position)
			m.paged.main.Scan(lower[:], []byte{mapElement + 1}, take)
		}
	}
	return key, value
}

// removePaged implements Remove for a paged list.
func (l *List) removePaged(index, n int) {
	if n > fewElements {
		l.bytes -= l.bytes / int64(l.length) * int64(n)
	} else {
		left := n
		l.paged.main.ScanAt(index, func(_, value []byte) bool {
			l.bytes -= listElementSize(value)
			left--
			return left > 0
		})
	}
	l.paged.main.Remove(index, n)
	l.length -= n
}

// listElementSize returns the size of an element of a paged list. It is that of format 1, with a position.
func listElementSize(value []byte) int64 { return elementSize(nil, value) + 1 + 8 }
