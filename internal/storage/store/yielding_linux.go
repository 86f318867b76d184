package store

import (
	"errors"
	"runtime"
	"sync/atomic"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/quorddb/quord/internal/storage/store/fileguard"
	"golang.org/x/sys/unix"
)

// yieldingFS is the file system of the operating system, with reads that let other goroutines run while the disk works.
//
// A goroutine that waits in a system call keeps its processor until Go's monitor takes it away, which takes as long as a quick disk. So with few
// processors, the others would wait with it, however many reads the disk takes at once.
type yieldingFS struct {
	vfs.FS
	misses *atomic.Uint64
}

func yielding(fs vfs.FS) vfs.FS { return yieldingFS{fs, new(atomic.Uint64)} }

// missCount implements missCounter.
func (fs yieldingFS) missCount() *atomic.Uint64 { return fs.misses }

// Unwrap returns the wrapped file system, for vfs.Root.
func (fs yieldingFS) Unwrap() vfs.FS { return fs.FS }

// Open implements vfs.FS.
func (fs yieldingFS) Open(name string, opts ...vfs.OpenOption) (vfs.File, error) {
	f, err := fs.FS.Open(name, opts...)
	if err != nil || !fileguard.IsDataFile(name) {
		return f, err
	}
	return &yieldingFile{File: f, fd: int(f.Fd()), misses: fs.misses}, nil
}

// scanGap is the distance from the end of the previous read up to which a read counts as part of a scan.
const scanGap = 32 << 10

type yieldingFile struct {
	vfs.File
	fd     int
	misses *atomic.Uint64
	end    atomic.Int64 // of the latest read
	plain  atomic.Bool  // the system cannot tell whether a read would wait
}

// ReadAt implements vfs.File. It leaves a scan to the system's readahead.
func (f *yieldingFile) ReadAt(p []byte, offset int64) (int, error) {
	if gap := offset - f.end.Swap(offset+int64(len(p))); gap >= 0 && gap <= scanGap {
		return f.File.ReadAt(p, offset)
	}
	if f.plain.Load() {
		f.misses.Add(1)
		return f.File.ReadAt(p, offset)
	}
	n, err := unix.Preadv2(f.fd, [][]byte{p}, offset, unix.RWF_NOWAIT)
	if err == nil && n == len(p) {
		return n, nil
	}
	f.misses.Add(1)
	switch {
	case err == nil, errors.Is(err, unix.EAGAIN):
		_ = unix.Fadvise(f.fd, offset, int64(len(p)), unix.FADV_WILLNEED) // only some kernels have begun the read
		runtime.Gosched()
	case errors.Is(err, errors.ErrUnsupported), errors.Is(err, unix.EPERM):
		f.plain.Store(true)
	}
	return f.File.ReadAt(p, offset)
}
