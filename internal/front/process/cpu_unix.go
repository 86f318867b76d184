//go:build unix

package process

import (
	"syscall"
	"time"
)

// CPUTime returns the CPU time of the process.
func CPUTime() (user, system time.Duration) {
	var r syscall.Rusage
	if syscall.Getrusage(syscall.RUSAGE_SELF, &r) != nil {
		return 0, 0
	}
	return time.Duration(r.Utime.Nano()), time.Duration(r.Stime.Nano())
}
