package fileguard

import (
	"errors"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/quorddb/quord/internal/storage/store/journal"
)

// A bad sector is treated as damage, like a flipped bit: the other replicas repair the lost data. If the node stopped
// because of it, it would stop again at every start. So a read that fails with EIO returns a corruption error. Pebble
// skips such tables in compactions, and readError recognises it.

// unreadable is the error of a read from a part of a file that the disk cannot read.
type unreadable struct {
	name string
	err  error
}

func (e *unreadable) Error() string {
	return "the disk cannot read a part of " + e.name + ": " + e.err.Error()
}

func (e *unreadable) Unwrap() error { return e.err }

// Is makes Pebble treat the error as corruption.
func (e *unreadable) Is(target error) bool { return target == pebble.ErrCorruption }

func markUnreadable(name string, err error) error {
	if err == nil || !journal.Unreadable(err) {
		return err
	}
	return &unreadable{name, err}
}

// readFile is a file whose unreadable parts count as corruption.
type readFile struct {
	vfs.File
	name string
}

func (f readFile) Read(p []byte) (int, error) {
	n, err := f.File.Read(p)
	return n, markUnreadable(f.name, err)
}

func (f readFile) ReadAt(p []byte, offset int64) (int, error) {
	n, err := f.File.ReadAt(p, offset)
	return n, markUnreadable(f.name, err)
}

// tableReader is a table that is open for reading.
type tableReader struct{ *dataReader }

func (f tableReader) ReadAt(p []byte, offset int64) (int, error) {
	switch err := f.read(p, offset); {
	case err == nil, errors.Is(err, errChecksum): // Pebble finds and reports that itself
		return len(p), nil
	case isDamage(err):
		return 0, &unreadable{f.path, err}
	default:
		return 0, err
	}
}

// Open implements vfs.FS.
func (fs watchedFS) Open(name string, opts ...vfs.OpenOption) (vfs.File, error) {
	if IsBlobFile(name) {
		return fs.guard.openBlob(name)
	}
	if IsDataFile(name) {
		r, err := fs.guard.openData(name, opts...)
		if err != nil {
			return nil, markUnreadable(name, err)
		}
		return tableReader{r}, nil
	}
	f, err := fs.FS.Open(name, opts...)
	if err != nil {
		return nil, markUnreadable(name, err)
	}
	return readFile{f, name}, nil
}
