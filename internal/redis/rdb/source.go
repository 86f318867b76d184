package rdb

import (
	"errors"
	"hash/crc64"
	"io"
	"math"
)

const (
	// maxStreamed bounds the bytes of a file that are needed at once: a string of Redis has at most 512 MiB.
	maxStreamed = 1 << 30
	// readAhead is the number of bytes that a source reads at least.
	readAhead = 64 << 10
)

// source supplies a reader with the bytes of a file.
type source struct {
	r    io.Reader
	read int64  // all bytes so far
	last []byte // the latest buffer; the reader has its end
	sum  uint64 // the checksum of the bytes before last
}

// checksum returns that of all bytes before the rest of the latest buffer.
func (s *source) checksum(rest []byte) uint64 {
	return ^crc64.Update(^s.sum, jones, s.last[:len(s.last)-len(rest)])
}

// has reports whether the reader has n more bytes. The reader of a file fetches them, or fails. It takes a new buffer
// each time, so that earlier texts stay valid, and the buffer grows only as bytes arrive, because n may be damaged.
func (r *reader) has(n uint64) bool {
	if n <= uint64(len(r.b)) {
		return true
	}
	s := r.source
	if s == nil || r.err != nil {
		return false
	}
	if n > maxStreamed {
		r.fail(ErrTooLarge)
		return false
	}
	s.sum = s.checksum(r.b)
	buffer, err := fill(r.b, s.r, max(int(n), len(r.b)+readAhead))
	s.read, s.last, r.b = s.read+int64(len(buffer)-len(r.b)), buffer, buffer
	switch {
	case err != nil && !errors.Is(err, io.EOF):
		r.fail(err)
	case n > uint64(len(r.b)):
		r.fail(io.ErrUnexpectedEOF)
	}
	return r.err == nil
}

// growth is the factor by which a buffer grows. It is large, so that the smaller buffers of a long text add little to its size.
const growth = 8

// fill returns a new buffer with b, and with further bytes up to a size. After an error it is shorter.
func fill(b []byte, from io.Reader, size int) (_ []byte, err error) {
	b = b[:len(b):len(b)]
	for len(b) < size && err == nil {
		if len(b) == cap(b) {
			b = append(make([]byte, 0, min(size, growth*len(b)+readAhead)), b...)
		}
		var n int
		n, err = from.Read(b[len(b):cap(b)])
		b = b[:len(b)+n]
	}
	return b, err
}

// largestElement is the largest size for which count is called for the elements of a value.
const largestElement = 3

// mayHave reports whether n items of at least size bytes can follow in a file. Its reader does not fetch elements ahead,
// but it does fetch the parts of consumer groups, for which the decoder allocates in advance.
func (r *reader) mayHave(n uint64, size int) bool {
	if r.source == nil || r.err != nil || n > math.MaxUint32 {
		return false
	}
	return size <= largestElement || r.has(n*uint64(size))
}
