package store

import (
	"errors"
	"fmt"
	iofs "io/fs"
	"os"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/quorddb/quord/internal/storage/kv"
	"golang.org/x/sys/unix"
)

// ErrDirGone is wrapped by the error of a store whose directory was removed, moved or unmounted while it was open.
// Writes and syncs of open files still succeed then, but the files are lost when the process ends.
var ErrDirGone = errors.New("the data directory was removed, moved or unmounted while the node was running")

// dirIdentity identifies the directory that the store has opened, by the file FORMAT, which never changes. LOCK is
// unsuitable, because closing any file handle of it releases the lock.
type dirIdentity struct {
	name string
	file *os.File // nil in tests with another file system; then it is enough that the file exists
	info os.FileInfo
	fd   int
}

func (s *Store) openDirIdentity() (err error) {
	s.dirIdentity.name = s.cfg.FS.PathJoin(s.cfg.Dir, FormatFile)
	if vfs.Root(s.bareFS) != vfs.Default {
		return nil
	}
	s.dirIdentity.file, err = os.Open(s.dirIdentity.name)
	if err == nil {
		s.dirIdentity.fd = int(s.dirIdentity.file.Fd())
		s.dirIdentity.info, err = s.dirIdentity.file.Stat()
	}
	return err
}

func (m *dirIdentity) close() error {
	if m.file == nil {
		return nil
	}
	return m.file.Close()
}

// dirGone reports whether the directory has been removed or replaced. If in doubt, it returns false. It costs a system
// call.
func (s *Store) dirGone() bool {
	m := &s.dirIdentity
	if m.file == nil {
		_, err := s.bareFS.Stat(m.name)
		return errors.Is(err, iofs.ErrNotExist)
	}
	found, err := os.Stat(m.name)
	if err != nil {
		return errors.Is(err, iofs.ErrNotExist)
	}
	if os.SameFile(found, m.info) {
		return false
	}
	own, err := m.file.Stat() // some file systems change the inode number of a file
	return err == nil && !os.SameFile(found, own)
}

// removed reports whether the directory has been removed. Unlike dirGone, it looks at the open file alone, which costs
// little enough for each sync: a directory that was moved or unmounted still has what is written to it.
func (s *Store) removed() bool {
	m := &s.dirIdentity
	if m.file != nil {
		var st unix.Stat_t
		if err := unix.Fstat(m.fd, &st); err != nil || st.Nlink > 0 {
			return false
		}
	}
	return s.dirGone() // some file systems count no links at all
}

// CheckDir returns the error of the store. If the directory is gone, or a copy was put over it, it makes the store fail first. A sync
// notices only that the directory was removed, so the node calls CheckDir about once a second.
func (s *Store) CheckDir() error {
	if !s.reads.enter() {
		return kv.ErrClosed
	}
	defer s.reads.leave()
	if s.Err() == nil && s.dirGone() {
		return s.fail("look for "+s.dirIdentity.name, ErrDirGone)
	}
	if s.checkStamp(); s.Err() == nil && s.dirIdentity.file != nil {
		s.stamp.renew(s.cfg.Dir, s.journal.Last())
	}
	return s.Err()
}

// explain adds ErrDirGone to the cause of a failure if the directory is gone, because the cause alone would be
// misleading.
func (s *Store) explain(cause error) error {
	if errors.Is(cause, ErrDirGone) || !s.opened.Load() || !s.dirGone() {
		return cause
	}
	return fmt.Errorf("%w: %w", ErrDirGone, cause)
}
