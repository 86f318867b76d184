// Package hungdisk is a file system whose syncs hang, for tests.
//
// It wraps another file system. A sync does not fail: it returns when the disk answers again. It is safe for concurrent use.
package hungdisk

import (
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// Wrap returns a file system in which the sync of a file or directory waits as long as hangs returns true for its name.
func Wrap(fs vfs.FS, hangs func(name string) bool) vfs.FS { return &disk{fs, hangs} }

type disk struct {
	vfs.FS
	hangs func(name string) bool
}

func (d *disk) Create(name string, category vfs.DiskWriteCategory) (vfs.File, error) {
	f, err := d.FS.Create(name, category)
	return d.wrap(f, name, err)
}

func (d *disk) OpenReadWrite(name string, category vfs.DiskWriteCategory, opts ...vfs.OpenOption) (vfs.File, error) {
	f, err := d.FS.OpenReadWrite(name, category, opts...)
	return d.wrap(f, name, err)
}

func (d *disk) ReuseForWrite(old, name string, category vfs.DiskWriteCategory) (vfs.File, error) {
	f, err := d.FS.ReuseForWrite(old, name, category)
	return d.wrap(f, name, err)
}

func (d *disk) OpenDir(name string) (vfs.File, error) {
	f, err := d.FS.OpenDir(name)
	return d.wrap(f, name, err)
}

// Unwrap returns the wrapped file system, for vfs.Root.
func (d *disk) Unwrap() vfs.FS { return d.FS }

func (d *disk) wrap(f vfs.File, name string, err error) (vfs.File, error) {
	if err != nil {
		return nil, err
	}
	return &file{f, d, name}, nil
}

type file struct {
	vfs.File
	disk *disk
	name string
}

// pollEvery is the interval at which a sync that hangs asks whether it may go on.
const pollEvery = 10 * time.Millisecond

func (f *file) wait() {
	for f.disk.hangs(f.name) {
		time.Sleep(pollEvery)
	}
}

// Fd hides the descriptor, because a durable write to that would not hang.
func (f *file) Fd() uintptr { return vfs.InvalidFd }

func (f *file) Sync() error {
	f.wait()
	return f.File.Sync()
}

func (f *file) SyncData() error {
	f.wait()
	return f.File.SyncData()
}

func (f *file) SyncTo(length int64) (bool, error) {
	f.wait()
	return f.File.SyncTo(length)
}
