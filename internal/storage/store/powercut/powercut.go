// Package powercut is a file system in memory that can lose its power at any moment, for tests.
//
// It is Pebble's crashable MemFS. Three methods of that take a lock for reading twice, so a CrashClone between the two waits for ever.
// Disk keeps CrashClone out of them.
package powercut

import (
	"io"
	"sync"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// Disk is safe for concurrent use.
type Disk struct {
	*vfs.MemFS
	cutting sync.RWMutex
}

// New returns an empty Disk.
func New() *Disk { return &Disk{MemFS: vfs.NewCrashableMem()} }

// CrashClone returns what a power cut would leave now. d goes on working.
func (d *Disk) CrashClone(cfg vfs.CrashCloneCfg) *Disk {
	d.cutting.Lock()
	defer d.cutting.Unlock()
	return &Disk{MemFS: d.MemFS.CrashClone(cfg)}
}

// Link implements vfs.FS.
func (d *Disk) Link(old, name string) error {
	d.cutting.RLock()
	defer d.cutting.RUnlock()
	return d.MemFS.Link(old, name)
}

// ReuseForWrite implements vfs.FS.
func (d *Disk) ReuseForWrite(old, name string, category vfs.DiskWriteCategory) (vfs.File, error) {
	d.cutting.RLock()
	defer d.cutting.RUnlock()
	return d.MemFS.ReuseForWrite(old, name, category)
}

// Lock implements vfs.FS.
func (d *Disk) Lock(name string) (io.Closer, error) {
	d.cutting.RLock()
	defer d.cutting.RUnlock()
	return d.MemFS.Lock(name)
}
