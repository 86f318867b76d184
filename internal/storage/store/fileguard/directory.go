package fileguard

import (
	"errors"
	"fmt"
	iofs "io/fs"
	"os"

	"github.com/cockroachdb/pebble/v2/vfs"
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

// Identify opens the file with this name, by which the Guard recognises its directory. The caller must call Close.
func (g *Guard) Identify(name string) (err error) {
	g.dirIdentity.name = g.cfg.FS.PathJoin(g.cfg.Dir, name)
	if vfs.Root(g.cfg.FS) != vfs.Default {
		return nil
	}
	g.dirIdentity.file, err = os.Open(g.dirIdentity.name)
	if err == nil {
		g.dirIdentity.fd = int(g.dirIdentity.file.Fd())
		g.dirIdentity.info, err = g.dirIdentity.file.Stat()
	}
	return err
}

// Close closes the file of Identify.
func (g *Guard) Close() error {
	if g.dirIdentity.file == nil {
		return nil
	}
	return g.dirIdentity.file.Close()
}

// dirGone reports whether the directory has been removed or replaced. If in doubt, it returns false. It costs a system
// call.
func (g *Guard) dirGone() bool {
	m := &g.dirIdentity
	if m.file == nil {
		_, err := g.cfg.FS.Stat(m.name)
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

// Removed reports whether the directory has been removed. Unlike dirGone, it looks at the open file alone, which costs
// little enough for each sync: a directory that was moved or unmounted still has what is written to it.
func (g *Guard) Removed() bool {
	m := &g.dirIdentity
	if m.file != nil {
		var st unix.Stat_t
		if err := unix.Fstat(m.fd, &st); err != nil || st.Nlink > 0 {
			return false
		}
	}
	return g.dirGone() // some file systems count no links at all
}

// CheckDir reports a failure if the directory is gone, or a copy was put over it. Otherwise it renews the stamp. records returns the number
// of records that the journal has got.
func (g *Guard) CheckDir(records func() uint64) {
	if g.cfg.Err() == nil && g.dirGone() {
		_ = g.cfg.Fail("look for "+g.dirIdentity.name, ErrDirGone) // Err has it
		return
	}
	if g.CheckStamp(); g.cfg.Err() == nil && g.dirIdentity.file != nil {
		g.stamp.renew(g.cfg.Dir, records())
	}
}

// Explain adds ErrDirGone to the cause of a failure if the directory is gone, because the cause alone would be
// misleading.
func (g *Guard) Explain(cause error) error {
	if errors.Is(cause, ErrDirGone) || !g.opened.Load() || !g.dirGone() {
		return cause
	}
	return fmt.Errorf("%w: %w", ErrDirGone, cause)
}
