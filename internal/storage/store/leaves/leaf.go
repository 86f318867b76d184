package leaves

import (
	"bytes"
	"math"
	"slices"
	"unsafe"

	"github.com/quorddb/quord/internal/base/prefetch"
)

// leaf holds the pairs of a range of positions. The zero value is empty, and has all positions. The lock of its branch guards it.
type leaf struct {
	// Invariant: the cells are in the order of their keys, none lies before its home, and none is free between the two.
	cells  []cell
	chunks [][]byte
	// scale turns a position into one of the first homes cells.
	scale uint64
	// below and above are the numbers of positions outside its range.
	below, above uint32
	len, homes   int32
	// size is that of all versions, garbage that of those without a cell, and room the capacity of the chunks.
	size, garbage, room int32
	// free is the place of the version that was erased last, or 0. The erased versions form a list, and count as garbage.
	free uint32
	// written is the last Write that has put a version.
	written uint64
}

// cell is 0 if it is free. From its highest bit: the position of the key (32 bits), the place of its version (24), the generation in
// which that was written (6), whether it leaves after its checkpoint (1), and whether the key was read since the last sweep (1).
type cell uint64

const (
	usedBit     = 1
	passingBit  = 2
	generations = 64
	chunkSize   = 4096
	// maxRun bounds the cells that a lookup or an insertion passes.
	maxRun = 256
	// A leaf is split beyond splitChunks, so that a copy of it takes a fraction of a millisecond. One that cannot be split takes no more
	// than maxChunks.
	splitChunks, maxChunks = 64, 128
	// spare is the room that a version may have beyond its need, since its value may grow.
	spare = 4 * word
)

func cellFor(position, place, generation uint32) cell {
	return cell(position)<<32 | cell(place)<<8 | cell(generation%generations)<<2
}

func (c cell) position() uint32          { return uint32(c >> 32) }
func (c cell) place() uint32             { return uint32(c) >> 8 }
func (c cell) generation() uint32        { return uint32(c) >> 2 % generations }
func (c cell) movedTo(place uint32) cell { return c&^0xffffff00 | cell(place)<<8 }

func (l *leaf) last() uint32 { return math.MaxUint32 - l.above }

// bytes returns the memory that the leaf refers to.
func (l *leaf) bytes() int64 {
	return int64(l.room) + int64(cap(l.cells))*int64(unsafe.Sizeof(cell(0))) + int64(cap(l.chunks))*int64(unsafe.Sizeof(l.chunks))
}

// at returns the version at a place: the number of its chunk from 1 on (14 bits), and its offset in words (10).
func (l *leaf) at(place uint32) version { return l.chunks[place>>10-1][place%1024*word:] }

func (l *leaf) home(position uint32) int { return int(uint64(position-l.below) * l.scale >> 32) }

// seek returns the index of the first cell that is free, or has this position or a later one.
func (l *leaf) seek(position uint32) int {
	i := l.home(position)
	for i < len(l.cells) && l.cells[i] != 0 && l.cells[i].position() < position {
		i++
	}
	return i
}

// find returns the cell of a key and its version. If there is none, it returns the cell at which the key belongs.
func (l *leaf) find(position uint32, key []byte) (int, version) {
	i := l.seek(position)
	end := i
	for end < len(l.cells) && l.cells[end] != 0 && l.cells[end].position() == position {
		end++
	}
	for i < end { // many timed keys may have one position
		middle := (i + end) / 2
		v := l.at(l.cells[middle].place())
		switch bytes.Compare(v.key(), key) {
		case 0:
			return middle, v
		case 1:
			end = middle
		default:
			i = middle + 1
		}
	}
	return i, nil
}

// open makes a cell for a key that belongs at the cell i, and returns its index. The caller must fill it. It returns -1 if the run is too long.
func (l *leaf) open(i int, position uint32, key []byte) int {
	if 5*(l.len+1) > 4*l.homes {
		l.resize(max(l.homes*4/3, 6))
		i, _ = l.find(position, key)
	}
	end := i
	for end < len(l.cells) && l.cells[end] != 0 {
		end++
	}
	if end-l.home(position) >= maxRun {
		return -1
	}
	if end == len(l.cells) {
		l.lengthen()
	}
	copy(l.cells[i+1:end+1], l.cells[i:end])
	l.len++
	return i
}

// lengthen adds a free cell after the last one.
func (l *leaf) lengthen() {
	if len(l.cells) == cap(l.cells) {
		l.cells = append(make([]cell, 0, len(l.cells)+len(l.cells)/16+4), l.cells...)
	}
	l.cells = append(l.cells, 0)
}

// resize spreads the cells over another number of homes. They need only be in order.
func (l *leaf) resize(homes int32) {
	old := l.cells
	l.cells, l.homes = slices.Grow([]cell(nil), int(homes+min(homes/3, 8)))[:homes], homes
	l.scale = uint64(homes) << 32 / (uint64(l.last()-l.below) + 1)
	next := 0
	for _, c := range old {
		if c == 0 {
			continue
		}
		if next = max(next, l.home(c.position())); next == len(l.cells) {
			l.lengthen()
		}
		l.cells[next] = c
		next++
	}
}

// close removes a cell with its version.
func (l *leaf) close(i int) {
	l.erase(l.cells[i].place())
	for ; i+1 < len(l.cells) && l.cells[i+1] != 0 && l.home(l.cells[i+1].position()) <= i; i++ {
		l.cells[i] = l.cells[i+1]
	}
	l.cells[i] = 0
	l.len--
}

// erase offers the room of a version to later ones. The windows must have their copies.
func (l *leaf) erase(place uint32) {
	v := l.at(place)
	v.erase(l.free)
	l.free, l.garbage = place, l.garbage+int32(v.size())
}

// take is like allocate, but prefers the room that was erased last, if that fits. It also returns the size of the room.
func (l *leaf) take(size int) (place uint32, taken int) {
	if place = l.free; place != 0 {
		if v := l.at(place); size <= v.size() && v.size() <= size+spare {
			l.free, l.garbage = v.nextFree(), l.garbage-int32(v.size())
			return place, v.size()
		}
	}
	return l.allocate(size), size
}

// allocate returns the place for a version. It may move the last chunk, so earlier results of at must not be changed afterwards.
func (l *leaf) allocate(size int) uint32 {
	// The last chunk of a small leaf grows by doubling, because a node has 16,384 leaves for each database in use.
	const leastRoom, fewChunks = 256, 4
	n := len(l.chunks)
	if n == 0 || len(l.chunks[n-1])+size > chunkSize {
		l.chunks, n = append(l.chunks, nil), n+1
	}
	chunk := l.chunks[n-1]
	if need := len(chunk) + size; need > cap(chunk) {
		room := chunkSize
		for n <= fewChunks && room/2 >= max(need, leastRoom) {
			room /= 2
		}
		l.room += int32(room - cap(chunk))
		chunk = append(make([]byte, 0, room), chunk...)
	}
	l.chunks[n-1], l.size = chunk[:len(chunk)+size], l.size+int32(size)
	return uint32(n)<<10 | uint32(len(chunk)/word)
}

// wasteful reports whether the garbage is worth a copy of the leaf.
func (l *leaf) wasteful() bool {
	return l.garbage > max(l.size/5, 2*maxPair) || l.len == 0 && l.room > chunkSize/4
}

// part returns a leaf without garbage that has the keys from the position first up to last.
func (l *leaf) part(first, last uint32) leaf {
	p := leaf{below: first, above: math.MaxUint32 - last, written: l.written, cells: make([]cell, 0, l.len)}
	for _, c := range l.cells {
		if c != 0 && first <= c.position() && c.position() <= last {
			l.prefetchVersion(c.place())
			p.cells = append(p.cells, c)
		}
	}
	for i, c := range p.cells {
		v := l.at(c.place())
		size := sizeFor(v.key(), v.value())
		if v.size() <= size+spare {
			size = v.size()
		}
		place := p.allocate(size)
		p.at(place).fill(size, v.write(), v.bits()&^lengthMask, v.key(), v.value())
		p.cells[i] = c.movedTo(place)
	}
	if p.len = int32(len(p.cells)); p.len > 0 {
		p.resize(p.len*3/2 + 1)
	} else {
		p.cells = nil
	}
	return p
}

// median returns a position that divides the keys, and is the first of the upper part. ok is false if there is none.
func (l *leaf) median() (position uint32, ok bool) {
	passed := int32(0)
	for _, c := range l.cells {
		if c == 0 {
			continue
		}
		if passed >= l.len/2 && passed > 0 && c.position() > position {
			return c.position(), true
		}
		passed, position = passed+1, c.position()
	}
	return 0, false
}

func (l *leaf) prefetchVersion(place uint32) {
	const usualSize = 160
	chunk, at := l.chunks[place>>10-1], int(place%1024*word)
	prefetch.Bytes(chunk[at:min(at+usualSize, len(chunk))])
}
