// Package badsector is a file system with unreadable sectors, for tests.
//
// It wraps another file system. A bad sector is identified by a file name and an offset. Every read that touches it
// fails with EIO, like a read from a real disk, until a file with that name is created again. Writes and syncs succeed,
// because a real disk relocates bad sectors on writes. It is safe for concurrent use.
package badsector

import (
	"io"
	"slices"
	"sync"
	"syscall"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// Bytes is the size of a sector.
const Bytes = 4096

// Disk is a file system with bad sectors. Wrap returns one.
type Disk struct {
	vfs.FS

	mu          sync.Mutex
	bad         map[string][]int64 // sector numbers by file name; guarded by mu
	failedReads int                // number of failed reads; guarded by mu
	list        string             // see Follow; guarded by mu
}

// Wrap returns fs as a Disk without bad sectors.
func Wrap(fs vfs.FS) *Disk { return &Disk{FS: fs, bad: map[string][]int64{}} }

// MarkBad makes the sector at offset of a file unreadable, even if the file is open.
func (d *Disk) MarkBad(name string, offset int64) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.bad[name] = append(d.bad[name], offset/Bytes)
}

// Heal makes all sectors readable.
func (d *Disk) Heal() {
	d.mu.Lock()
	defer d.mu.Unlock()
	clear(d.bad)
}

// FailedReads returns the number of failed reads.
func (d *Disk) FailedReads() int {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.failedReads
}

func (d *Disk) check(name string, from, to int64) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	if slices.ContainsFunc(d.bad[name], func(s int64) bool { return s*Bytes < to && (s+1)*Bytes > from }) ||
		d.list != "" && listed(d.list, name, from, to) {
		d.failedReads++
		return syscall.EIO
	}
	return nil
}

// forget removes the bad sectors of files that are created again, because their data gets a new place on the disk.
func (d *Disk) forget(names ...string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, name := range names {
		delete(d.bad, name)
	}
}

func (d *Disk) wrap(f vfs.File, name string, err error) (vfs.File, error) {
	if err != nil {
		return nil, err
	}
	return &file{File: f, disk: d, name: name}, nil
}

// Open implements vfs.FS.
func (d *Disk) Open(name string, opts ...vfs.OpenOption) (vfs.File, error) {
	f, err := d.FS.Open(name, opts...)
	return d.wrap(f, name, err)
}

// Create implements vfs.FS.
func (d *Disk) Create(name string, category vfs.DiskWriteCategory) (vfs.File, error) {
	d.forget(name)
	return d.FS.Create(name, category)
}

// ReuseForWrite implements vfs.FS.
func (d *Disk) ReuseForWrite(old, name string, category vfs.DiskWriteCategory) (vfs.File, error) {
	d.forget(old, name)
	return d.FS.ReuseForWrite(old, name, category)
}

// Remove implements vfs.FS.
func (d *Disk) Remove(name string) error {
	d.forget(name)
	return d.FS.Remove(name)
}

// Unwrap implements vfs.FS.
func (d *Disk) Unwrap() vfs.FS { return d.FS }

// file is a file opened for reading. Only one goroutine at a time may call Read; ReadAt is safe for concurrent use.
type file struct {
	vfs.File
	disk *Disk
	name string
	at   int64 // offset of the next Read
}

func (f *file) Read(p []byte) (int, error) {
	if err := f.disk.check(f.name, f.at, f.at+int64(len(p))); err != nil {
		return 0, err
	}
	n, err := f.File.Read(p)
	f.at += int64(n)
	return n, err
}

func (f *file) ReadAt(p []byte, offset int64) (int, error) {
	if err := f.disk.check(f.name, offset, offset+int64(len(p))); err != nil {
		return 0, err
	}
	return f.File.ReadAt(p, offset)
}

var _ io.ReaderAt = (*file)(nil)
