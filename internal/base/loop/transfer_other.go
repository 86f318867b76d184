//go:build !linux || race

package loop

import "syscall"

// Send sends as much of p as a socket takes that never blocks. It uses the call of net.Conn, so that the race detector sees that a reply
// follows its command.
func Send(fd uintptr, p []byte) (int, syscall.Errno) { return repeat(syscall.Write, fd, p) }

// SendParts is like Send for the concatenation of three parts. Here it sends at most the first.
func SendParts(fd uintptr, parts [3][]byte) (int, syscall.Errno) { return Send(fd, parts[0]) }

func receive(fd uintptr, p []byte) (int, syscall.Errno) { return repeat(syscall.Read, fd, p) }

func repeat(call func(int, []byte) (int, error), fd uintptr, p []byte) (int, syscall.Errno) {
	for {
		n, err := call(int(fd), p)
		if errno, _ := err.(syscall.Errno); errno != syscall.EINTR { //nolint:errorlint // these calls do not wrap it
			return max(n, 0), errno
		}
	}
}
