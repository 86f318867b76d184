package rdb

import (
	"encoding/binary"
	"strconv"
)

// A length begins with two bits that tell its size. A size of special means that a text follows in another form.
const (
	length6  = 0 // 6 bits of the first byte
	length14 = 1 // 6 bits and another byte
	special  = 3 // the other 6 bits tell the form

	length32 = 0x80 // 4 more bytes
	length64 = 0x81 // 8 more bytes
)

// Special forms of a text.
const (
	int8Text = iota
	int16Text
	int32Text
	compressedText
)

// reader decodes values from the front of a byte string. After the first error it returns only zero values.
type reader struct {
	b []byte
	// left is how many bytes further texts may take.
	left    int
	longest int // of the texts so far
	err     error
	// hold is that of ParseUpTo.
	hold func(bytes int)
	// source has the bytes after b, if they are those of a file.
	source *source
	// skipping is set while a text of a file that exceeds left is skipped, and no error. skipped is set after such a text.
	skipping, skipped bool
	// long is Parts.Long while the value of a string is read. passed is set if it has got that value.
	long   func(length, offset int, b []byte) bool
	passed bool
	// templates are those of a file, by id.
	templates map[uint64]template
}

func (r *reader) fail(err error) {
	if r.err == nil {
		r.err = err
	}
	r.b = nil
}

// take returns the next n bytes.
func (r *reader) take(n int) []byte {
	if n < 0 || n > len(r.b) && !r.has(uint64(n)) {
		r.fail(ErrFormat)
		return nil
	}
	b := r.b[:n]
	r.b = r.b[n:]
	return b
}

// uint64 decodes an unsigned number of 8 bytes, little endian.
func (r *reader) uint64() uint64 {
	b := r.take(8)
	if b == nil {
		return 0
	}
	return binary.LittleEndian.Uint64(b)
}

// length decodes a length or another unsigned number. If form is set, n is the special form of a text.
func (r *reader) length() (n uint64, form bool) {
	first := r.take(1)
	if first == nil {
		return 0, false
	}
	switch bits := first[0]; {
	case bits>>6 == length6:
		return uint64(bits), false
	case bits>>6 == length14:
		if second := r.take(1); second != nil {
			return uint64(bits&0x3f)<<8 | uint64(second[0]), false
		}
	case bits>>6 == special:
		return uint64(bits & 0x3f), true
	case bits == length32:
		if b := r.take(4); b != nil {
			return uint64(binary.BigEndian.Uint32(b)), false
		}
	case bits == length64:
		if b := r.take(8); b != nil {
			return binary.BigEndian.Uint64(b), false
		}
	default:
		r.fail(ErrFormat)
	}
	return 0, false
}

// number decodes a length that is no special form.
func (r *reader) number() uint64 {
	n, form := r.length()
	if form {
		r.fail(ErrFormat)
		return 0
	}
	return n
}

// count decodes the number of elements that follow, of at least size bytes each.
func (r *reader) count(size int) int {
	n := r.number()
	if n > uint64(len(r.b)/size) && !r.mayHave(n, size) {
		r.fail(ErrFormat)
		return 0
	}
	return int(n)
}

// text is a byte string from a payload. bytes refers to the payload, or to buf, which is reused.
type text struct {
	bytes, buf []byte
	// number is the integer that the payload holds in place of the text, if isNumber is set.
	number   int64
	isNumber bool
}

func (t *text) set(b []byte) { t.bytes, t.isNumber = b, false }

func (t *text) setNumber(n int64) {
	t.buf = strconv.AppendInt(t.buf[:0], n, 10)
	t.bytes, t.number, t.isNumber = t.buf, n, true
}

// text decodes a text into t.
func (r *reader) text(t *text) {
	t.set(nil)
	n, form := r.length()
	if !form {
		if !r.skip(n, n) && !r.pass(n, n, false) && r.reserve(n) {
			t.set(r.take(int(n)))
		}
		return
	}
	switch n {
	case int8Text:
		if b := r.take(1); b != nil {
			t.setNumber(int64(int8(b[0])))
		}
	case int16Text:
		if b := r.take(2); b != nil {
			t.setNumber(int64(int16(binary.LittleEndian.Uint16(b))))
		}
	case int32Text:
		if b := r.take(4); b != nil {
			t.setNumber(int64(int32(binary.LittleEndian.Uint32(b))))
		}
	case compressedText:
		from, to := r.number(), r.number()
		if to/maxExpansion <= from && (r.skip(from, to) || r.pass(from, to, true)) {
			return
		}
		if !r.has(from) || to > maxExpansion*from {
			r.fail(ErrFormat)
			return
		}
		if !r.reserve(to) {
			return
		}
		if uint64(cap(t.buf)) < to {
			t.buf = make([]byte, to)
		}
		t.buf = t.buf[:to]
		if !decompress(t.buf, r.take(int(from))) {
			r.fail(ErrFormat)
			return
		}
		t.set(t.buf)
	default:
		r.fail(ErrFormat)
	}
}

// skip passes the stored bytes of a text with a size if it is to be skipped, and reports whether it is.
func (r *reader) skip(stored, size uint64) bool {
	if !r.skipping || size <= uint64(r.left) {
		return false
	}
	for r.left, r.skipped = 0, true; stored > 0 && r.err == nil; stored -= min(stored, readAhead) {
		r.take(int(min(stored, readAhead)))
	}
	return true
}

// reserve reports whether a text of n bytes stays within the limit.
func (r *reader) reserve(n uint64) bool {
	if n > uint64(r.left) {
		r.fail(ErrTooLarge)
		return false
	}
	r.left, r.longest = r.left-int(n), max(r.longest, int(n))
	return true
}
