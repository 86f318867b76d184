package pages

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"math"
	"slices"
)

// node is the content of a page, as it is stored. Its checksum has been verified.
type node []byte

const (
	header    = 3 // the level and the number of cells
	slotSize  = 4 // the end of a cell
	countSize = 8
	// spare is the room that a changed page keeps at its end, for the checksum with which it is stored.
	spare = 4
)

var le = binary.LittleEndian

func (n node) leaf() bool { return n[0] == 0 }

// len returns the number of cells.
func (n node) len() int { return int(le.Uint16(n[1:])) }

// start returns the position of a cell, or that of the end for len.
func (n node) start(i int) int {
	base := header + slotSize*n.len()
	if i == 0 {
		return base
	}
	return base + int(le.Uint32(n[header+slotSize*(i-1):]))
}

func (n node) cell(i int) []byte { return n[n.start(i):n.start(i+1)] }

// at returns the key and the value of a cell.
func (n node) at(i int) (key, value []byte) { return splitCell(n.cell(i)) }

func (n node) key(i int) []byte {
	key, _ := splitCell(n[n.start(i):])
	return key
}

func splitCell(cell []byte) (key, value []byte) {
	length, size := uint64(cell[0]), 1
	if length >= 0x80 { // most keys are short
		length, size = binary.Uvarint(cell)
	}
	end := size + int(length)
	return cell[size:end:end], cell[end:len(cell):len(cell)]
}

// child returns the number of the page to which a cell refers.
func (n node) child(i int) uint64 {
	_, value := n.at(i)
	number, _ := binary.Uvarint(value)
	return number
}

// count returns the number of elements below a cell of a counted tree.
func (n node) count(i int) int { return int(le.Uint64(n[n.start(i+1)-countSize:])) }

// elements returns the number of elements in or below a page of a counted tree.
func (n node) elements() int {
	if n.leaf() {
		return n.len()
	}
	return n.countBefore(n.len())
}

// countBefore returns the number of elements below the cells before an index.
func (n node) countBefore(i int) (sum int) {
	cells := n[n.start(0):]
	for slots := n[header : header+slotSize*i]; len(slots) >= slotSize; slots = slots[slotSize:] {
		end := int(le.Uint32(slots))
		sum += int(le.Uint64(cells[end-countSize : end]))
	}
	return sum
}

// search returns the first cell from the index low on whose key is not less than key, and whether it has this key.
func (n node) search(low int, key []byte) (i int, found bool) {
	high := n.len()
	base, wanted := header+slotSize*high, beginning(key)
	for low < high {
		middle := int(uint(low+high) / 2)
		at := base
		if middle > 0 {
			at += int(le.Uint32(n[header+slotSize*(middle-1):]))
		}
		// Most keys differ in their first 8 bytes, which are compared as numbers.
		order := 0
		if cell := n[at:]; len(cell) > 8 && cell[0] < 0x80 {
			order = cmp.Compare(binary.BigEndian.Uint64(cell[1:])&^(math.MaxUint64>>(8*uint(cell[0]))), wanted)
		}
		if order == 0 {
			order = bytes.Compare(n.key(middle), key)
		}
		switch {
		case order < 0:
			low = middle + 1
		case order > 0:
			high = middle
		default:
			return middle, true
		}
	}
	return low, false
}

// beginning returns the first 8 bytes of a key as a number. Missing bytes count as 0.
func beginning(key []byte) uint64 {
	if len(key) >= 8 {
		return binary.BigEndian.Uint64(key)
	}
	var b [8]byte
	copy(b[:], key)
	return binary.BigEndian.Uint64(b[:])
}

// middle returns the index that divides the bytes of at least two cells most evenly.
func (n node) middle() int {
	half, i := (n.start(0)+len(n))/2, 1
	for i < n.len()-1 && n.start(i) < half {
		i++
	}
	return i
}

// clone returns a copy that can grow by room bytes. Its memory also has room for the key with which it is stored.
func (n node) clone(room int) node {
	const key, unit = 16, 64 // the allocator rounds up as well
	own := make(node, (len(n)+room+spare+key+unit-1)&^(unit-1))
	copy(own, n) // directly after make, so that only the rest is cleared
	return own[:len(n)]
}

// open makes room for a cell of a size at an index, in place if possible. The caller fills cell.
func (n node) open(i, size int) (grown node, cell []byte) {
	count, at, end := n.len(), n.start(i), len(n)
	slot, base := header+slotSize*i, header+slotSize*count
	n = slices.Grow(n, slotSize+size+spare)[:end+slotSize+size]
	copy(n[at+slotSize+size:], n[at:end])
	copy(n[slot+slotSize:], n[slot:at])
	le.PutUint32(n[slot:], uint32(at-base+size))
	shift(n[slot+slotSize:base+slotSize], size)
	le.PutUint16(n[1:], uint16(count+1))
	return n, n[at+slotSize : at+slotSize+size]
}

// close removes a cell, in place.
func (n node) close(i int) node {
	count, at, next := n.len(), n.start(i), n.start(i+1)
	slot, base := header+slotSize*i, header+slotSize*count
	shift(n[slot+slotSize:base], at-next)
	copy(n[slot:], n[slot+slotSize:at])
	end := at - slotSize + copy(n[at-slotSize:], n[next:])
	le.PutUint16(n[1:], uint16(count-1))
	return n[:end]
}

// shift moves the ends of cells.
func shift(slots []byte, by int) {
	// No end becomes negative or overflows, so one addition moves two of them.
	for both := uint64(by) * (1<<32 + 1); len(slots) >= 2*slotSize; slots = slots[2*slotSize:] {
		le.PutUint64(slots, le.Uint64(slots)+both)
	}
	if len(slots) >= slotSize {
		le.PutUint32(slots, le.Uint32(slots)+uint32(by))
	}
}

// span is the cells [from, to) of a page.
type span struct {
	node     node
	from, to int
}

func (n node) all() span { return span{n, 0, n.len()} }

func (s span) cells() []byte { return s.node[s.node.start(s.from):s.node.start(s.to)] }

// join returns a new page with the cells of spans, which are on one level.
func join(spans ...span) node {
	count, size := 0, 0
	for _, s := range spans {
		count += s.to - s.from
		size += len(s.cells())
	}
	n := make(node, header, header+slotSize*count+size+spare)
	n[0] = spans[0].node[0]
	le.PutUint16(n[1:], uint16(count))
	before := 0
	for _, s := range spans {
		first := s.node.start(s.from)
		for i := s.from; i < s.to; i++ {
			n = le.AppendUint32(n, uint32(before+s.node.start(i+1)-first))
		}
		before += len(s.cells())
	}
	for _, s := range spans {
		n = append(n, s.cells()...)
	}
	return n
}

// single returns a new page with one cell.
func single(level byte, key, value []byte) node {
	n, cell := node{level, 0, 0}.open(0, cellSize(key, value))
	fillCell(cell, key, value)
	return n
}

func cellSize(key, value []byte) int {
	size := 1 + len(key) + len(value)
	for n := len(key); n >= 0x80; n >>= 7 {
		size++
	}
	return size
}

func fillCell(cell, key, value []byte) {
	at := binary.PutUvarint(cell, uint64(len(key)))
	at += copy(cell[at:], key)
	copy(cell[at:], value)
}
