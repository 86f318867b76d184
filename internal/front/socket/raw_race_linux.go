//go:build linux && race

package socket

import (
	"syscall"

	"golang.org/x/sys/unix"
)

// direct uses the calls of net.Conn, so that the race detector sees that a reply follows its command.
func direct(call, fd uintptr, b []byte) (int, syscall.Errno) {
	transfer := syscall.Read
	if call == unix.SYS_SENDTO {
		transfer = syscall.Write
	}
	for {
		n, err := transfer(int(fd), b)
		if errno, _ := err.(syscall.Errno); errno != unix.EINTR { //nolint:errorlint // these calls do not wrap it
			return max(n, 0), errno
		}
	}
}
