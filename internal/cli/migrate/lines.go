package migrate

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"

	"github.com/quorddb/quord/internal/cli/keycopy"
)

// maxLine is the maximum length of a line. A value has at most 512 MiB, and takes a third more in base64.
const maxLine = 1 << 30

// item is a part of a file: a key, a part of a large one, or a library.
type item struct {
	key     *keycopy.Key // nil for a library
	library keycopy.Library
}

// lineReader reads JSON Lines.
type lineReader struct {
	r      *bufio.Reader
	skip   int // the number of lines that are left out
	number int // of the latest line, from 1
}

// next returns the item of the next line that is not blank. It returns io.EOF after the last one.
func (l *lineReader) next() (item, error) {
	for {
		l.number++
		b, err := readLine(l.r)
		if err != nil {
			return item{}, err
		}
		if bytes.HasPrefix(b, []byte("\xff\xfe")) || bytes.HasPrefix(b, []byte("\xfe\xff")) {
			return item{}, errors.New("the file is in UTF-16: want UTF-8, as `quord export FILE` writes it")
		}
		b = bytes.TrimSpace(bytes.TrimPrefix(b, []byte("\ufeff"))) // some editors write a byte order mark
		if l.number <= l.skip || len(b) == 0 {
			continue
		}
		k, keyErr := keycopy.ParseLine(b, now())
		if keyErr == nil {
			return item{key: k}, nil
		}
		library, err := keycopy.ParseLibrary(b)
		if errors.Is(err, keycopy.ErrNoLibrary) {
			err = keyErr
		}
		return item{library: library}, err
	}
}

// readLine returns the next line with its end. It returns io.EOF after the last one.
func readLine(r *bufio.Reader) (line []byte, err error) {
	for {
		part, err := r.ReadSlice('\n')
		if len(line)+len(part) > maxLine {
			return nil, fmt.Errorf("longer than %d bytes", maxLine)
		}
		line = append(line, part...)
		switch {
		case errors.Is(err, bufio.ErrBufferFull):
			continue
		case err != nil && (!errors.Is(err, io.EOF) || len(line) == 0):
			return nil, err
		}
		return line, nil
	}
}
