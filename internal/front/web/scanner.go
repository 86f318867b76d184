package web

import (
	"bufio"
	"bytes"
	"fmt"
	"io"
	"strconv"

	"github.com/zeebo/xxh3"

	"github.com/quorddb/quord/internal/redis/resp"
)

// scanner reads a reply of any size piece by piece, and keeps only a window of each string. So the console needs little memory for an
// element of 48 MiB. After an error all pieces are empty.
type scanner struct {
	in     *bufio.Reader
	err    error
	window []byte
	hash   xxh3.Hasher
}

// excerpt is a window of a string.
type excerpt struct {
	bytes  []byte // valid until the scanner's next call
	length int64  // of the whole string
	digest uint64 // of the whole string
}

func newScanner(r io.Reader) *scanner { return &scanner{in: bufio.NewReaderSize(r, 32<<10)} }

// header reads the line that begins a piece of a kind, and returns its length. That of a null is 0, and isNull is set.
func (s *scanner) header(kind byte) (length int64, isNull bool) {
	if s.err != nil {
		return 0, true
	}
	line, err := s.in.ReadSlice('\n')
	if s.err = err; err != nil {
		return 0, true
	}
	text := bytes.TrimSuffix(line[1:], []byte("\r\n"))
	n, err := strconv.ParseInt(string(text), 10, 64)
	switch {
	case line[0] == '-':
		s.err = errorOf(resp.Value{Kind: '-', Text: text})
	case line[0] != kind || err != nil:
		s.err = fmt.Errorf("%w: %.40q", resp.ErrReply, line)
	case n >= 0:
		return n, false
	}
	return 0, true
}

// array reads the beginning of an array, and returns the number of its elements.
func (s *scanner) array() int64 {
	n, _ := s.header('*')
	return n
}

// excerpt reads a string, and keeps up to size bytes from an offset on.
func (s *scanner) excerpt(offset, size int64) excerpt {
	length, isNull := s.header('$')
	if isNull {
		return excerpt{}
	}
	s.window = s.window[:0]
	s.hash.Reset()
	for at := int64(0); at < length && s.err == nil; {
		var chunk []byte
		chunk, s.err = s.in.Peek(int(min(length-at, int64(s.in.Size()))))
		n := int64(len(chunk))
		s.window = append(s.window, chunk[min(max(offset-at, 0), n):min(max(offset+size-at, 0), n)]...)
		_, _ = s.hash.Write(chunk)      // never fails
		_, _ = s.in.Discard(len(chunk)) // the bytes are in the buffer
		at += n
	}
	if s.err == nil {
		_, s.err = s.in.Discard(len("\r\n"))
	}
	if s.err != nil {
		return excerpt{}
	}
	return excerpt{s.window, length, s.hash.Sum64()}
}

// word reads a short string, such as a cursor.
func (s *scanner) word() string { return string(s.excerpt(0, maxText).bytes) }
