// Package tempdir makes temporary directories for commands that may run for months.
//
// Systems delete the files in their directory for temporary files that nobody has used for some days, also under a running program.
// systemd-tmpfiles spares a directory with a BSD lock. tmpwatch, tmpreaper and macOS go by the times of the files, so a timer renews those.
//
// Several goroutines may use a Dir.
package tempdir

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/quorddb/quord/internal/storage/store"
)

// renewEvery is the interval at which the files get the present time.
const renewEvery = time.Hour

// Dir is a directory that stays until Remove.
type Dir struct {
	Path   string
	locked bool

	mu      sync.Mutex
	lock    *os.File    // guarded by mu; nil after Remove
	renewal *time.Timer // guarded by mu
}

// New makes a directory whose name begins with a prefix. Only the owner may read it.
func New(prefix string) (*Dir, error) {
	path, err := os.MkdirTemp("", prefix)
	if err != nil {
		return nil, err
	}
	lock, err := os.Open(path)
	if err != nil {
		return nil, errors.Join(err, os.Remove(path))
	}
	locked := syscall.Flock(int(lock.Fd()), syscall.LOCK_SH|syscall.LOCK_NB) == nil // on a file system without locks, the times protect it
	d := &Dir{Path: path, locked: locked, lock: lock}
	d.mu.Lock()
	defer d.mu.Unlock()
	d.renewal = time.AfterFunc(renewEvery, d.renew)
	return d, nil
}

// lockedSuffix ends the name of a directory from Scratch once it has its lock. Without the lock, such a directory has no owner any more.
const lockedSuffix = ".locked"

// Scratch is like New for files that are useless after their process has ended. It first removes those of killed processes of this user.
func Scratch(prefix string) (*Dir, error) {
	entries, _ := os.ReadDir(os.TempDir()) // New reports a missing directory
	for _, e := range entries {
		if e.IsDir() && strings.HasPrefix(e.Name(), prefix) && strings.HasSuffix(e.Name(), lockedSuffix) {
			removeAbandoned(filepath.Join(os.TempDir(), e.Name()))
		}
	}
	d, err := New(prefix)
	if err != nil {
		return nil, err
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.locked && os.Rename(d.Path, d.Path+lockedSuffix) == nil {
		d.Path += lockedSuffix
	}
	return d, nil
}

func removeAbandoned(path string) {
	f, err := os.OpenFile(path, os.O_RDONLY|syscall.O_DIRECTORY|syscall.O_NOFOLLOW, 0)
	if err != nil {
		return
	}
	defer f.Close()
	var s syscall.Stat_t
	if syscall.Fstat(int(f.Fd()), &s) == nil && int(s.Uid) == os.Getuid() && syscall.Flock(int(f.Fd()), syscall.LOCK_EX|syscall.LOCK_NB) == nil {
		_ = os.RemoveAll(path) // the next call tries again
	}
}

func (d *Dir) renew() {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.lock == nil {
		return
	}
	now := time.Now()
	_ = filepath.WalkDir(d.Path, func(path string, _ fs.DirEntry, _ error) error {
		_ = os.Chtimes(path, now, now) // its owner may just have deleted it
		return nil
	})
	d.renewal.Reset(renewEvery)
}

// Remove deletes the directory with its content.
func (d *Dir) Remove() error {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.lock == nil {
		return nil
	}
	d.renewal.Stop()
	err := errors.Join(d.lock.Close(), os.RemoveAll(d.Path))
	d.lock = nil
	return err
}

// Unnamed returns a temporary file without a name. It disappears when it is closed, or the process is killed.
func Unnamed() (*os.File, error) {
	f, err := os.CreateTemp("", "quord-")
	if err != nil {
		return nil, err
	}
	if err := os.Remove(f.Name()); err != nil {
		return nil, errors.Join(err, f.Close())
	}
	return f, nil
}

// Free returns the bytes that temporary files can still take, or 0 if that is unknown.
func Free() int64 {
	free, _ := store.SpaceAt(os.TempDir())
	return int64(free)
}
