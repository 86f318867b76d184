package audit

import (
	"bufio"
	"bytes"
	"cmp"
	"compress/gzip"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"time"
)

// source is one file of a log.
type source struct {
	name  string
	lines *bufio.Reader
	first uint64 // serial of its first line; 0 if it has none
}

func newSource(name string, r io.Reader) (*source, error) {
	s := &source{name: name, lines: bufio.NewReader(r)}
	if magic, _ := s.lines.Peek(2); string(magic) == "\x1f\x8b" {
		unpacked, err := gzip.NewReader(s.lines)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", name, err)
		}
		s.lines = bufio.NewReader(unpacked)
	}
	begin, _ := s.lines.Peek(len(linePrefix) + 20)              // an error shows again when the lines are read
	_, _ = fmt.Sscanf(string(begin), linePrefix+"%d", &s.first) // and so does a wrong beginning
	return s, nil
}

// VerifyFiles checks the files of one log, which may be in any order, and compressed with gzip. The name "-" stands for stdin. If
// the last file ends without a signature, VerifyFiles waits for patience, because a running node may still add one.
func VerifyFiles(names []string, stdin io.Reader, patience time.Duration) (Report, error) {
	var sources []*source
	for _, name := range names {
		r := stdin
		if name != "-" {
			f, err := os.Open(name)
			if err != nil {
				return Report{}, err
			}
			defer f.Close()
			r = f
		}
		s, err := newSource(name, r)
		if err != nil {
			return Report{}, err
		}
		sources = append(sources, s)
	}
	slices.SortStableFunc(sources, func(a, b *source) int { return cmp.Compare(a.first, b.first) })
	var v Verifier
	for i, s := range sources {
		wait := time.Duration(0)
		if i == len(sources)-1 && s.name != "-" {
			wait = patience
		}
		if err := s.check(&v, wait); err != nil {
			return Report{}, err
		}
	}
	return v.End()
}

// check passes the lines to v. Once it has waited at the end of the file, it stops at the next signature.
func (s *source) check(v *Verifier, patience time.Duration) error {
	var line []byte
	var giveUp time.Time
	for n := 1; giveUp.IsZero() || v.pending > 0 || len(line) > 0; {
		part, err := s.lines.ReadSlice('\n')
		line = append(line, part...)
		switch {
		case len(line) > maxLine:
			err = errNoLine
		case err == nil:
			if err = v.Add(bytes.TrimSuffix(line, []byte("\n"))); err == nil {
				line, n = line[:0], n+1
			}
		case errors.Is(err, bufio.ErrBufferFull):
			err = nil
		case err == io.EOF:
			giveUp = cmp.Or(giveUp, time.Now().Add(patience))
			switch {
			case v.pending == 0 && len(line) == 0:
				return nil
			case time.Now().Before(giveUp):
				time.Sleep(signEvery / 20)
				err = nil
			case len(line) == 0:
				return nil
			default:
				err = errors.New("the line is incomplete")
			}
		}
		if err != nil {
			return fmt.Errorf("%s, line %d: %w", s.name, n, err)
		}
	}
	return nil
}
