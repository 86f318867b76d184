package fileguard

import (
	"errors"
	"fmt"
	"strings"
	"syscall"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/quorddb/quord/internal/storage/store/journal"
)

// watchedFS makes the store fail immediately when a write or sync fails, before Pebble notices. Pebble notices a failed
// write of its manifest only at the next use, and then it panics, in some places with locks held, which ends the
// process. With watchedFS, the store refuses the next Write and has reported the cause by then.
//
// If the disk is full, an operation is retried once after the ballast was removed. A failed sync is never retried, because the
// state of the disk after a failed fsync is unknown.
type watchedFS struct {
	vfs.FS
	guard *Guard
}

// markerPrefix begins the names of Pebble's markers, which name the valid one of several files.
const markerPrefix = "marker."

// Create implements vfs.FS. Pebble syncs the directory only after it has created a file and the marker that names it. POSIX allows
// that only the marker survives a power failure. So the directory is synced before the marker is created, too. Pebble 2.1 also
// removes the old marker without a sync of the new one, which is empty.
func (fs watchedFS) Create(name string, category vfs.DiskWriteCategory) (vfs.File, error) {
	if strings.HasPrefix(fs.PathBase(name), markerPrefix) {
		if err := fs.syncDir(fs.PathDir(name)); err != nil {
			return nil, err
		}
	}
	f, err := retryIfFull(fs.guard, func() (vfs.File, error) { return fs.FS.Create(name, category) })
	if f, err = fs.watch(f, "create", name, err); err != nil {
		return nil, err
	}
	if strings.HasPrefix(fs.PathBase(name), markerPrefix) {
		if err := f.Sync(); err != nil {
			return nil, errors.Join(err, f.Close())
		}
	}
	return fs.guard.bufferTable(f, name), nil
}

func (fs watchedFS) OpenReadWrite(name string, category vfs.DiskWriteCategory, opts ...vfs.OpenOption) (vfs.File, error) {
	f, err := retryIfFull(fs.guard, func() (vfs.File, error) { return fs.FS.OpenReadWrite(name, category, opts...) })
	return fs.watch(f, "open", name, err)
}

func (fs watchedFS) ReuseForWrite(old, name string, category vfs.DiskWriteCategory) (vfs.File, error) {
	f, err := retryIfFull(fs.guard, func() (vfs.File, error) { return fs.FS.ReuseForWrite(old, name, category) })
	return fs.watch(f, "reuse", name, err)
}

func (fs watchedFS) OpenDir(name string) (vfs.File, error) {
	f, err := fs.FS.OpenDir(name)
	return fs.watch(f, "open", name, err)
}

func (fs watchedFS) syncDir(name string) error {
	dir, err := fs.OpenDir(name)
	if err != nil {
		return err
	}
	return errors.Join(dir.Sync(), dir.Close())
}

func (fs watchedFS) Rename(old, name string) error {
	_, err := retryIfFull(fs.guard, func() (struct{}, error) { return struct{}{}, fs.FS.Rename(old, name) })
	fs.report("rename", name, err)
	return err
}

func (fs watchedFS) GetDiskUsage(path string) (vfs.DiskUsage, error) { return DiskUsage(fs.FS, path) }

// uninterrupted repeats a system call while signals interrupt it, as package os does. Pebble calls statfs and fdatasync without that.
func uninterrupted(call func() error) error {
	for {
		if err := call(); !errors.Is(err, syscall.EINTR) {
			return err
		}
	}
}

// Unwrap returns the wrapped file system, for vfs.Root.
func (fs watchedFS) Unwrap() vfs.FS { return fs.FS }

func (fs watchedFS) watch(f vfs.File, action, name string, err error) (vfs.File, error) {
	if err != nil {
		fs.report(action, name, err)
		return nil, err
	}
	return watchedFile{File: f, fs: fs, name: name}, nil
}

func (fs watchedFS) report(action, name string, err error) {
	if err != nil && fs.guard.opened.Load() {
		_ = fs.guard.cfg.Fail(fmt.Sprintf("%s %s", action, name), err)
	}
}

// retryIfFull calls fn. If the disk is full, it removes the ballast and calls fn once more.
func retryIfFull[T any](g *Guard, fn func() (T, error)) (T, error) {
	g.fileOperations.Add(1)
	defer g.fileOperations.Add(-1)
	before := g.ballast.removals.Load()
	v, err := fn()
	if journal.NoSpace(err) && g.freeBallast(before) {
		return fn()
	}
	return v, err
}

type watchedFile struct {
	vfs.File
	fs   watchedFS
	name string
}

func (f watchedFile) Write(p []byte) (int, error) {
	defer f.fs.guard.stamp.appends.Add(1)
	n := 0
	_, err := retryIfFull(f.fs.guard, func() (int, error) {
		m, err := f.File.Write(p[n:])
		n += m
		return n, err
	})
	f.fs.report("write", f.name, err)
	return n, err
}

func (f watchedFile) WriteAt(p []byte, offset int64) (int, error) {
	n, err := retryIfFull(f.fs.guard, func() (int, error) { return f.File.WriteAt(p, offset) })
	f.fs.report("write", f.name, err)
	return n, err
}

func (f watchedFile) Sync() error     { return f.sync(f.File.Sync) }
func (f watchedFile) SyncData() error { return f.sync(f.File.SyncData) }

func (f watchedFile) SyncTo(length int64) (full bool, err error) {
	err = f.sync(func() (err error) {
		full, err = f.File.SyncTo(length)
		return err
	})
	return full, err
}

func (f watchedFile) sync(fn func() error) error {
	f.fs.guard.fileOperations.Add(1)
	err := uninterrupted(fn)
	f.fs.guard.fileOperations.Add(-1)
	f.fs.report("sync", f.name, err)
	return err
}

func (f watchedFile) Close() error {
	err := f.File.Close()
	f.fs.report("close", f.name, err)
	return err
}
