package migrate

import (
	"bufio"
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"

	"github.com/quorddb/quord/internal/base/textfile"
	"github.com/quorddb/quord/internal/cli/keycopy"
	"github.com/quorddb/quord/internal/redis/search/catalog"
)

// maxLine is the maximum length of a line. A value has at most 512 MiB, and takes a third more in base64.
const maxLine = 1 << 30

// item is a part of a file: a key, a part of a large one, an index, or a library.
type item struct {
	key     *keycopy.Key     // nil for the others
	index   *catalog.Catalog // nil for the others
	library keycopy.Library
}

// lineReader reads JSON Lines. It also reads a JSON array, and indented objects as jq prints them. Each object then counts as a line.
type lineReader struct {
	r      *bufio.Reader
	skip   int // the number of lines that are left out
	number int // of the latest line, from 1

	begun   bool
	objects *json.Decoder    // nil for lines
	left    io.LimitedReader // of the decoder's input, for the present object
	array   bool             // the objects are in an array
}

// unit returns the word for what number counts.
func (l *lineReader) unit() string {
	if l.objects != nil {
		return "object"
	}
	return "line"
}

// begin finds out whether the file has lines.
func (l *lineReader) begin() error {
	l.begun, l.r = true, bufio.NewReaderSize(textfile.NewReader(l.r), l.r.Size())
	b, _ := l.r.Peek(4096) // the next read repeats an error
	text := bytes.TrimSpace(b)
	first, _, _ := bytes.Cut(text, []byte("\n"))
	if l.array = bytes.HasPrefix(text, []byte("[")); !l.array && string(bytes.TrimSpace(first)) != "{" {
		return nil
	}
	l.left = io.LimitedReader{R: l.r, N: maxLine}
	if l.objects = json.NewDecoder(&l.left); !l.array {
		return nil
	}
	_, err := l.objects.Token()
	return err
}

// read returns the next line or object. It returns io.EOF after the last one.
func (l *lineReader) read() ([]byte, error) {
	if !l.begun {
		if err := l.begin(); err != nil {
			return nil, err
		}
	}
	if l.objects == nil {
		return readLine(l.r)
	}
	l.left.N = maxLine
	if l.array && !l.objects.More() {
		if end, _ := l.objects.Token(); end != json.Delim(']') {
			return nil, errors.New("want ] at the end of the array")
		}
		if _, err := l.objects.Token(); !errors.Is(err, io.EOF) {
			return nil, errors.New("want nothing after the array")
		}
		return nil, io.EOF
	}
	var object json.RawMessage
	switch err := l.objects.Decode(&object); {
	case l.left.N == 0:
		return nil, fmt.Errorf("longer than %d bytes", maxLine)
	case errors.Is(err, io.ErrUnexpectedEOF), errors.Is(err, io.EOF) && l.array, isEarlyEnd(err):
		return nil, errors.New("the file is cut off")
	default:
		return object, err
	}
}

// isEarlyEnd reports whether the input ended between the elements of an array. Package json has only a text for that.
func isEarlyEnd(err error) bool {
	syntax, ok := errors.AsType[*json.SyntaxError](err)
	return ok && syntax.Error() == "unexpected end of JSON input"
}

// next returns the item of the next line that is not blank. It returns io.EOF after the last one.
func (l *lineReader) next() (item, error) {
	for {
		l.number++
		b, err := l.read()
		if err != nil {
			return item{}, err
		}
		b = bytes.TrimSpace(bytes.TrimPrefix(b, []byte("\ufeff"))) // `cat` leaves the byte order marks of further files
		if l.number <= l.skip || len(b) == 0 {
			continue
		}
		k, keyErr := keycopy.ParseLine(b, now())
		if keyErr == nil {
			return item{key: k}, checkMilliseconds(k)
		}
		if index, err := keycopy.ParseIndex(b); !errors.Is(err, keycopy.ErrNoIndex) {
			return item{index: index}, err
		}
		library, err := keycopy.ParseLibrary(b)
		if errors.Is(err, keycopy.ErrNoLibrary) {
			err = keyErr
		}
		return item{library: library}, err
	}
}

// checkMilliseconds returns an error for an expiry in seconds, as EXPIRETIME answers it. The key would count as expired since 1970.
func checkMilliseconds(k *keycopy.Key) error {
	for _, at := range slices.AppendSeq([]int64{k.ExpiresAt}, maps.Values(k.FieldExpiresAt)) {
		if at >= 1e9 && at < 1e10 {
			return fmt.Errorf("the expiry %d looks like seconds: want milliseconds since 1970", at)
		}
	}
	return nil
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
