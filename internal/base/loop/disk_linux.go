//go:build linux && !portable

package loop

import (
	"errors"
	"io"
	"net"
	"os"
	"runtime"
	"unsafe"

	"golang.org/x/sys/cpu"
	"golang.org/x/sys/unix"
)

// Disk lets a task wait for a durable write as it waits for a socket, so no further thread has to wake up for it. It uses Linux's
// asynchronous I/O (io_submit(2)). Only the task's function may use it.
type Disk struct {
	task    *Task
	context uintptr
	ended   *Conn // an eventfd, which the kernel signals at the end of each write
	request diskRequest
	result  diskResult
}

// diskRequest is struct iocb, on a little-endian processor.
type diskRequest struct {
	_             uint64
	_, writeFlags uint32
	command, _    uint16
	fd            uint32
	bytes, length uint64
	offset        int64
	_             uint64
	flags, signal uint32
}

// diskResult is struct io_event.
type diskResult struct {
	_, _    uint64
	written int64 // or the negative number of an error
	_       int64
}

const (
	commandWrite = 1 // IOCB_CMD_PWRITE
	flagSignal   = 1 // IOCB_FLAG_RESFD
)

// NewDisk returns nil if the task has no loop, or the system refuses asynchronous I/O. The caller must close a Disk.
func (t *Task) NewDisk() *Disk {
	if cpu.IsBigEndian || !t.loop.addUser() {
		return nil
	}
	fd, err := unix.Eventfd(0, unix.EFD_CLOEXEC|unix.EFD_NONBLOCK)
	if err != nil {
		t.loop.dropUser()
		return nil
	}
	d := &Disk{task: t, ended: &Conn{loop: t.loop, local: &net.UnixAddr{Net: "eventfd"}, fd: fd}}
	if t.loop.watchConn(d.ended) != nil {
		return nil
	}
	if _, _, errno := unix.Syscall(unix.SYS_IO_SETUP, 1, uintptr(unsafe.Pointer(&d.context)), 0); errno != 0 {
		_ = d.ended.Close() // it holds no data
		return nil
	}
	return d
}

// Close releases the Disk, which may be nil. No write may be under way.
func (d *Disk) Close() {
	if d != nil {
		d.task.Leave() // the kernel takes milliseconds
		// No write is under way, so errors mean nothing.
		_, _, _ = unix.Syscall(unix.SYS_IO_DESTROY, d.context, 0, 0)
		_ = d.ended.Close()
	}
}

// WriteDurably writes b, which must not be empty, and parks the task until these bytes are on disk. Other writes to the file need not be.
// If the kernel does not accept the request, the error is errors.ErrUnsupported, and nothing is written. After an interruption it is
// io.ErrShortWrite.
//
// The kernel keeps the thread unless the file has O_DIRECT, and already has blocks for all the bytes.
func (d *Disk) WriteDurably(fd uintptr, b []byte, offset int64) error {
	var pin runtime.Pinner
	pin.Pin(&b[0])
	defer pin.Unpin()
	d.request = diskRequest{
		command: commandWrite, writeFlags: unix.RWF_DSYNC, fd: uint32(fd), bytes: uint64(uintptr(unsafe.Pointer(&b[0]))), length: uint64(len(b)),
		offset: offset, flags: flagSignal, signal: uint32(d.ended.fd),
	}
	requests := [1]*diskRequest{&d.request}
	if n, _, _ := unix.Syscall(unix.SYS_IO_SUBMIT, d.context, 1, uintptr(unsafe.Pointer(&requests))); n != 1 {
		return errors.ErrUnsupported
	}
	d.await()
	switch n := d.result.written; {
	case n < 0 && n != -int64(unix.EINTR):
		return os.NewSyscallError("io_submit", unix.Errno(-n))
	case n < int64(len(b)):
		return io.ErrShortWrite
	}
	return nil
}

// await returns when the kernel has ended the request. It cannot give up, because the kernel still reads the caller's bytes.
func (d *Disk) await() {
	for {
		_ = d.ended.await(&d.ended.in, d.task) // fails only after Close
		var noWait unix.Timespec
		n, _, errno := unix.RawSyscall6(unix.SYS_IO_GETEVENTS, d.context, 0, 1, uintptr(unsafe.Pointer(&d.result)), uintptr(unsafe.Pointer(&noWait)), 0)
		switch {
		case errno == unix.EINTR:
			d.ended.in.ready.Store(true)
		case errno != 0:
			panic(os.NewSyscallError("io_getevents", errno))
		case n == 1:
			return
		}
	}
}
