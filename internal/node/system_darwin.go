package node

import (
	"syscall"

	"golang.org/x/sys/unix"
)

// leaseClock is the monotonic clock that goes on while the machine sleeps: mach_continuous_time. Go's own clock stops then.
const leaseClock = unix.CLOCK_MONOTONIC_RAW

// kernelSynchronised returns false, because Go cannot call ntp_adjtime on macOS without cgo.
func kernelSynchronised() bool { return false }

// newSocket returns a TCP socket that does not block, and that child processes do not inherit.
func newSocket(family int) (int, error) {
	syscall.ForkLock.RLock() // no child may start before the flag is set
	defer syscall.ForkLock.RUnlock()
	socket, err := unix.Socket(family, unix.SOCK_STREAM, 0)
	if err != nil {
		return -1, err
	}
	unix.CloseOnExec(socket)
	if err := unix.SetNonblock(socket, true); err != nil {
		unix.Close(socket) //nolint:errcheck // it has no connections
		return -1, err
	}
	return socket, nil
}

func readLeaseClock(ts *unix.Timespec) error { return unix.ClockGettime(leaseClock, ts) }
