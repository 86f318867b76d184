package slowdisk

import (
	"context"
	"errors"
	"io"
	"math/rand/v2"
	"os"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/hanwen/go-fuse/v2/fs"
	"github.com/hanwen/go-fuse/v2/fuse"
)

// imageName is the name of the only file that FUSE serves.
const imageName = "image"

// image serves the content of the disk, late.
type image struct {
	fs.Inode
	file   *os.File
	size   int64
	delay  time.Duration
	server *fuse.Server

	reads, readBytes atomic.Int64
}

// serve mounts a directory that has the file at path under imageName.
func serve(path, dir string, delay time.Duration) (*image, error) {
	file, err := os.OpenFile(path, os.O_RDWR, 0)
	if err != nil {
		return nil, err
	}
	m, root, forever := &image{file: file, delay: delay}, new(fs.Inode), 24*time.Hour
	if m.size, err = file.Seek(0, io.SeekEnd); err == nil {
		options := fs.Options{EntryTimeout: &forever, AttrTimeout: &forever}
		options.OnAdd = func(ctx context.Context) {
			root.AddChild(imageName, root.NewPersistentInode(ctx, m, fs.StableAttr{Mode: syscall.S_IFREG}), true)
		}
		// Without the last two, the kernel would send a few requests at a time.
		options.MountOptions = fuse.MountOptions{DirectMount: true, DisableXAttrs: true, DisableSplice: true, MaxWrite: 1 << 20, MaxBackground: 512, ExtraCapabilities: fuse.CAP_ASYNC_DIO}
		m.server, err = fs.Mount(dir, root, &options)
	}
	if err != nil {
		return nil, errors.Join(err, file.Close())
	}
	return m, nil
}

// close unmounts the directory. The kernel detaches a loop device a moment after it is asked to.
func (m *image) close() error {
	err := m.server.Unmount()
	for try := 0; err != nil && try < 50; try++ {
		time.Sleep(100 * time.Millisecond)
		err = m.server.Unmount()
	}
	return errors.Join(err, m.file.Close())
}

// pause keeps its thread for the delay. Go's timers may be a millisecond late.
func (m *image) pause() {
	rest := syscall.NsecToTimespec(m.delay.Nanoseconds())
	for errors.Is(syscall.Nanosleep(&rest, &rest), syscall.EINTR) {
		continue
	}
}

// parallelWrites is Linux's FOPEN_PARALLEL_DIRECT_WRITES.
const parallelWrites = 1 << 6

// Open implements fs.NodeOpener.
func (*image) Open(context.Context, uint32) (fs.FileHandle, uint32, syscall.Errno) {
	return nil, fuse.FOPEN_DIRECT_IO | parallelWrites, fs.OK
}

// Getattr implements fs.NodeGetattrer.
func (m *image) Getattr(_ context.Context, _ fs.FileHandle, attributes *fuse.AttrOut) syscall.Errno {
	attributes.Size, attributes.Mode = uint64(m.size), 0o600
	return fs.OK
}

// Read implements fs.NodeReader.
func (m *image) Read(_ context.Context, _ fs.FileHandle, buffer []byte, offset int64) (fuse.ReadResult, syscall.Errno) {
	m.reads.Add(1)
	m.readBytes.Add(int64(len(buffer)))
	m.pause()
	n, err := m.file.ReadAt(buffer, offset)
	return fuse.ReadResultData(buffer[:n]), fs.ToErrno(err)
}

// Write implements fs.NodeWriter.
func (m *image) Write(_ context.Context, _ fs.FileHandle, data []byte, offset int64) (uint32, syscall.Errno) {
	m.pause()
	n, err := m.file.WriteAt(data, offset)
	return uint32(n), fs.ToErrno(err)
}

// Fsync implements fs.NodeFsyncer. The disk stands for one without a volatile cache.
func (*image) Fsync(context.Context, fs.FileHandle, uint32) syscall.Errno { return fs.OK }

// Rate returns how many reads a second the disk gives to some threads, which read single pages at random for a while.
func (d *Disk) Rate(threads int, during time.Duration) (float64, error) {
	device, err := os.OpenFile(d.device, os.O_RDONLY|syscall.O_DIRECT, 0)
	if err != nil {
		return 0, err
	}
	defer device.Close()
	page := os.Getpagesize()
	pages, err := syscall.Mmap(-1, 0, threads*page, syscall.PROT_READ|syscall.PROT_WRITE, syscall.MAP_ANON|syscall.MAP_PRIVATE) // aligned for O_DIRECT
	if err != nil {
		return 0, err
	}
	var reads atomic.Int64
	var all sync.WaitGroup
	errs, begun := make([]error, threads), time.Now()
	for i := range threads {
		all.Go(func() {
			for chance := rand.New(rand.NewPCG(1, uint64(i))); errs[i] == nil && time.Since(begun) < during; reads.Add(1) {
				_, errs[i] = device.ReadAt(pages[i*page:][:page], chance.Int64N(d.image.size/int64(page))*int64(page))
			}
		})
	}
	all.Wait()
	return float64(reads.Load()) / time.Since(begun).Seconds(), errors.Join(append(errs, syscall.Munmap(pages))...)
}
