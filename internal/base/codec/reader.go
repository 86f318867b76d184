package codec

import "encoding/binary"

// Reader decodes values from the front of a byte string. After the first failure it returns only zero values, so a
// decoder checks for failure once, at its end.
type Reader struct {
	b      []byte
	failed bool
}

// NewReader returns a reader of b. The byte strings that it returns alias b.
func NewReader(b []byte) Reader { return Reader{b: b} }

// Uvarint decodes an unsigned number of variable length.
func (r *Reader) Uvarint() uint64 {
	if len(r.b) > 0 && r.b[0] < 0x80 { // most numbers are small
		v := r.b[0]
		r.b = r.b[1:]
		return uint64(v)
	}
	v, n := binary.Uvarint(r.b)
	if n <= 0 {
		r.Fail()
		return 0
	}
	r.b = r.b[n:]
	return v
}

// Varint decodes a signed number of variable length.
func (r *Reader) Varint() int64 {
	u := r.Uvarint()
	return int64(u>>1) ^ -int64(u&1) // zigzag, as in binary.AppendVarint
}

// Uvarint32 decodes a Uvarint that must fit in 32 bits.
func (r *Reader) Uvarint32() uint32 {
	v := r.Uvarint()
	if v > 1<<32-1 {
		r.Fail()
		return 0
	}
	return uint32(v)
}

// Uint64 decodes 8 bytes, big endian.
func (r *Reader) Uint64() uint64 {
	b := r.Bytes(8)
	if b == nil {
		return 0
	}
	return binary.BigEndian.Uint64(b)
}

// Byte returns the next byte.
func (r *Reader) Byte() byte {
	if len(r.b) == 0 {
		r.Fail()
		return 0
	}
	v := r.b[0]
	r.b = r.b[1:]
	return v
}

// Bytes returns the next n bytes, or nil after a failure.
func (r *Reader) Bytes(n uint64) []byte {
	if n > uint64(len(r.b)) {
		r.Fail()
		return nil
	}
	out := r.b[:n:n]
	r.b = r.b[n:]
	return out
}

// Fill copies the next len(dst) bytes to dst. It leaves dst unchanged after a failure.
func (r *Reader) Fill(dst []byte) { copy(dst, r.Bytes(uint64(len(dst)))) }

// Blob returns a byte string that follows its length; see AppendBlob.
func (r *Reader) Blob() []byte { return r.Bytes(r.Uvarint()) }

// Count decodes the number of elements that follow, each of at least size bytes. A count that exceeds the remaining
// input is a failure, so a caller may allocate memory for the elements.
func (r *Reader) Count(size int) int {
	n := r.Uvarint()
	if n > uint64(len(r.b)/size) {
		r.Fail()
		return 0
	}
	return int(n)
}

// Rest returns the remaining input without consuming it.
func (r *Reader) Rest() []byte { return r.b }

// Fail makes the reader fail, for example because a value is out of range.
func (r *Reader) Fail() { r.b, r.failed = nil, true }

// Failed reports whether the input was too short or malformed.
func (r *Reader) Failed() bool { return r.failed }

// Done reports whether all input was decoded without a failure.
func (r *Reader) Done() bool { return !r.failed && len(r.b) == 0 }

// AppendBlob appends b after its length.
func AppendBlob(dst, b []byte) []byte {
	return append(binary.AppendUvarint(dst, uint64(len(b))), b...)
}
