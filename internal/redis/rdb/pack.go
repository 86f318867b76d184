package rdb

// pack is a compact sequence of texts and integers within a text: a listpack, a ziplist or an intset.
type pack struct {
	rest []byte
	// next decodes the element at the front of rest, which is not empty, and returns its size. 0 means that it is damaged.
	next func(rest []byte, t *text) int
	bad  bool
}

// packEnd follows the last element of a listpack or ziplist.
const packEnd = 0xff

// read decodes the next element into t. It returns false at the end, or if the pack is damaged.
func (p *pack) read(t *text) bool {
	if len(p.rest) == 0 || p.bad {
		return false
	}
	n := p.next(p.rest, t)
	if n <= 0 || n > len(p.rest) {
		p.bad = true
		return false
	}
	p.rest = p.rest[n:]
	return true
}

// newPack returns the pack in a text whose header has the given size, and whose first 4 bytes are its length.
func newPack(b []byte, header int, next func([]byte, *text) int) pack {
	if len(b) <= header || le(b[:4]) != int64(len(b)) || b[len(b)-1] != packEnd {
		return pack{bad: true}
	}
	return pack{rest: b[header : len(b)-1], next: next}
}

// le returns a signed integer of 1 to 8 bytes, little endian.
func le(b []byte) int64 {
	var n uint64
	for i := len(b) - 1; i >= 0; i-- {
		n = n<<8 | uint64(b[i])
	}
	unused := 64 - 8*len(b)
	return int64(n<<unused) >> unused
}

// newIntset returns the pack of an intset: the size of an integer (4 bytes), their number (4 bytes), and the integers, all
// little endian.
func newIntset(b []byte) pack {
	if len(b) < 8 {
		return pack{bad: true}
	}
	size, count := le(b[:4]), le(b[4:8])
	if size != 2 && size != 4 && size != 8 || count < 0 || int64(len(b)-8) != count*size {
		return pack{bad: true}
	}
	return pack{rest: b[8:], next: func(rest []byte, t *text) int {
		t.setNumber(le(rest[:size]))
		return int(size)
	}}
}

// newListpack returns the pack of a listpack: its length (4 bytes), the number of elements (2 bytes, not used), the
// elements and packEnd. An element consists of its content and the length of this content, to read backwards.
func newListpack(b []byte) pack {
	return newPack(b, 6, func(rest []byte, t *text) int {
		n := contentInListpack(rest, t)
		if n == 0 || n >= len(rest) {
			return 0
		}
		return n + backSize(n, rest[n] == 0)
	})
}

// contentInListpack decodes the content of the element at the front of b and returns its size, or 0 if it is damaged.
func contentInListpack(b []byte, t *text) int {
	var header, size int // of a text
	switch first := b[0]; {
	case first < 0x80:
		t.setNumber(int64(first))
		return 1
	case first < 0xc0:
		header, size = 1, int(first&0x3f)
	case first < 0xe0:
		if len(b) < 2 {
			return 0
		}
		t.setNumber(int64(int16(uint16(first)<<11|uint16(b[1])<<3)) >> 3)
		return 2
	case first < 0xf0:
		if len(b) < 2 {
			return 0
		}
		header, size = 2, int(first&0xf)<<8|int(b[1])
	case first == 0xf0:
		if len(b) < 5 {
			return 0
		}
		header, size = 5, int(uint32(le(b[1:5])))
	case first <= 0xf4:
		n := [...]int{2, 3, 4, 8}[first-0xf1]
		if len(b) < 1+n {
			return 0
		}
		t.setNumber(le(b[1 : 1+n]))
		return 1 + n
	default:
		return 0
	}
	if size > len(b)-header {
		return 0
	}
	t.set(b[header : header+size])
	return header + size
}

// backSize returns the size of the length that follows a content of n bytes in a listpack. Each byte has 7 bits of it. With
// padding, the largest length of 2 to 4 bytes takes another byte, as in all versions of Redis before 8.8.
func backSize(n int, padded bool) int {
	size := 1
	for rest := n >> 7; rest > 0; rest >>= 7 {
		size++
	}
	if padded && size > 1 && size < 5 && n == 1<<(7*size)-1 {
		size++
	}
	return size
}

// newZiplist returns the pack of a ziplist: its length (4 bytes), the offset of its last element (4 bytes), the number of
// elements (2 bytes), the elements and packEnd. An element begins with the length of the one before, to read backwards.
func newZiplist(b []byte) pack { return newPack(b, 10, nextInZiplist) }

func nextInZiplist(b []byte, t *text) int {
	before := 1
	if b[0] == 0xfe {
		before = 5
	}
	if len(b) <= before {
		return 0
	}
	b = b[before:]
	var header, size int // of a text
	switch first := b[0]; first >> 6 {
	case 0:
		header, size = 1, int(first)
	case 1:
		if len(b) < 2 {
			return 0
		}
		header, size = 2, int(first&0x3f)<<8|int(b[1])
	case 2:
		if len(b) < 5 {
			return 0
		}
		header, size = 5, int(b[1])<<24|int(b[2])<<16|int(b[3])<<8|int(b[4])
	default:
		n := 0
		switch {
		case first == 0xc0:
			n = 2
		case first == 0xd0:
			n = 4
		case first == 0xe0:
			n = 8
		case first == 0xf0:
			n = 3
		case first == 0xfe:
			n = 1
		case first > 0xf0 && first < 0xfe:
			t.setNumber(int64(first&0xf) - 1)
			return before + 1
		}
		if n == 0 || len(b) < 1+n {
			return 0
		}
		t.setNumber(le(b[1 : 1+n]))
		return before + 1 + n
	}
	if size > len(b)-header {
		return 0
	}
	t.set(b[header : header+size])
	return before + header + size
}
