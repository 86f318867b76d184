package rdb

import (
	"bytes"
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
	buffer := bytes.NewBuffer(append(make([]byte, 0, len(r.b)+readAhead+bytes.MinRead), r.b...))
	read, err := io.CopyN(buffer, s.r, max(int64(n)-int64(len(r.b)), readAhead))
	s.read, s.last, r.b = s.read+read, buffer.Bytes(), buffer.Bytes()
	switch {
	case err != nil && !errors.Is(err, io.EOF):
		r.fail(err)
	case n > uint64(len(r.b)):
		r.fail(io.ErrUnexpectedEOF)
	}
	return r.err == nil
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
