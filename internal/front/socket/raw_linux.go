//go:build linux && !race

package socket

import (
	"syscall"
	"unsafe"

	"golang.org/x/sys/unix"
)

// direct receives or sends the bytes b, which must not be empty, on a socket that never blocks. call is SYS_RECVFROM or SYS_SENDTO.
//
// It does not tell Go's scheduler of the system call. That would wake the scheduler's monitor thread, which then runs every 20 us, and
// passes the processor to another thread whenever it finds one in such a call.
func direct(call, fd uintptr, b []byte) (int, syscall.Errno) {
	for {
		n, _, errno := unix.RawSyscall6(call, fd, uintptr(unsafe.Pointer(&b[0])), uintptr(len(b)), unix.MSG_NOSIGNAL, 0, 0)
		switch errno {
		case 0:
			return int(n), 0
		case unix.EINTR:
		default:
			return 0, errno
		}
	}
}
