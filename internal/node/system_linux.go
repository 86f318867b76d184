package node

import (
	"os"
	"unsafe"

	"golang.org/x/sys/unix"
)

// leaseClock is the monotonic clock that goes on while the machine is suspended.
const leaseClock = unix.CLOCK_BOOTTIME

// readLeaseClock is like unix.ClockGettime, but does not tell Go's scheduler of the system call, which would wake its monitor thread.
func readLeaseClock(ts *unix.Timespec) error {
	if _, _, errno := unix.RawSyscall(unix.SYS_CLOCK_GETTIME, leaseClock, uintptr(unsafe.Pointer(ts)), 0); errno != 0 {
		return errno
	}
	return nil
}

// kernelSynchronised reports whether the kernel considers the wall clock synchronised (by NTP or PTP). Reading this needs no
// privilege. If a sandbox forbids it, the clock counts as not synchronised.
func kernelSynchronised() bool {
	if foreignUnit.Load() && hasFilter() {
		_, err := os.Stat("/run/systemd/timesync/synchronized") // by which systemd-timesyncd tells the same
		return err == nil
	}
	var t unix.Timex // Modes 0: change nothing
	state, err := unix.Adjtimex(&t)
	return err == nil && state != unix.TIME_ERROR && t.Status&unix.STA_UNSYNC == 0
}

// hasFilter reports whether the process may have a filter of system calls.
func hasFilter() bool {
	mode, err := unix.PrctlRetInt(unix.PR_GET_SECCOMP, 0, 0, 0, 0)
	return err != nil || mode != unix.SECCOMP_MODE_DISABLED
}

// newSocket returns a TCP socket that does not block, and that child processes do not inherit.
func newSocket(family int) (int, error) {
	return unix.Socket(family, unix.SOCK_STREAM|unix.SOCK_CLOEXEC|unix.SOCK_NONBLOCK, 0)
}
