//go:build linux && !race

package loop

import (
	"syscall"
	"unsafe"

	"golang.org/x/sys/unix"
)

// Send sends as much of p as a socket takes that never blocks. p must not be empty.
func Send(fd uintptr, p []byte) (int, syscall.Errno) { return direct(unix.SYS_SENDTO, fd, p) }

func receive(fd uintptr, p []byte) (int, syscall.Errno) { return direct(unix.SYS_RECVFROM, fd, p) }

// direct does not tell Go's scheduler of the system call. That would wake the scheduler's monitor thread, which then runs every 20 us, and
// passes the processor to another thread whenever it finds one in such a call.
func direct(call, fd uintptr, p []byte) (int, syscall.Errno) {
	for {
		n, _, errno := unix.RawSyscall6(call, fd, uintptr(unsafe.Pointer(&p[0])), uintptr(len(p)), unix.MSG_NOSIGNAL, 0, 0)
		switch errno {
		case 0:
			return int(n), 0
		case unix.EINTR:
		default:
			return 0, errno
		}
	}
}
