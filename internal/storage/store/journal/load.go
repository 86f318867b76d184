package journal

import (
	"errors"
	"io"
	"syscall"
)

// Unreadable reports whether a read failed because the disk cannot read a part of the file: a bad sector, or data that
// the file system knows to be damaged.
func Unreadable(err error) bool {
	return errors.Is(err, syscall.EIO) || errors.Is(err, syscall.ENODATA) || errors.Is(err, syscall.EBADMSG)
}

// NoSpace reports whether a write failed because the disk is full, or the quota on it is used up.
func NoSpace(err error) bool { return errors.Is(err, syscall.ENOSPC) || errors.Is(err, syscall.EDQUOT) }

// span is a byte range of a file.
type span struct{ from, to int }

const (
	loadBytes   = 1 << 20 // bytes per read
	sectorBytes = 4096    // bytes per read after an error, and the alignment of direct writes
)

// load reads a file. It fills unreadable parts with zeros and returns their ranges.
func (j *Journal) load(file uint64) (b []byte, bad []span, err error) {
	f, err := j.cfg.FS.Open(j.path(file))
	if err != nil {
		return nil, nil, err
	}
	defer func() { err = errors.Join(err, f.Close()) }()
	info, err := f.Stat()
	if err != nil {
		return nil, nil, err
	}
	b = make([]byte, info.Size())
	for at, step := 0, loadBytes; at < len(b); {
		part := b[at:min(at+step, len(b))]
		_, err := f.ReadAt(part, int64(at))
		switch {
		case Unreadable(err) && step > sectorBytes:
			step = sectorBytes
			continue
		case Unreadable(err):
			clear(part)
			bad = append(bad, span{at, at + len(part)})
		case err != nil && !errors.Is(err, io.EOF):
			return nil, nil, err
		}
		at += len(part)
		if at%loadBytes == 0 {
			step = loadBytes
		}
	}
	return b, bad, nil
}
