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

// SendParts is like Send for the concatenation of three parts. The first must not be empty.
func SendParts(fd uintptr, parts [3][]byte) (int, syscall.Errno) {
	var vectors [len(parts)]unix.Iovec
	for i, p := range parts {
		vectors[i].Base = unsafe.SliceData(p)
		vectors[i].SetLen(len(p))
	}
	message := unix.Msghdr{Iov: &vectors[0]}
	message.SetIovlen(len(vectors))
	n, _, errno := unix.RawSyscall(unix.SYS_SENDMSG, fd, uintptr(unsafe.Pointer(&message)), unix.MSG_NOSIGNAL)
	if errno != 0 {
		return 0, errno
	}
	return int(n), 0
}
