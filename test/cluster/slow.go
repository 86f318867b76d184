package cluster

import (
	"fmt"
	"os"
	"time"
)

// WithSlowSyncs returns a command line that runs a command with a delay after each of its syncs, as on a slow disk. It needs strace,
// unless the delay is 0. The command keeps the process that the caller starts, so its id, its processor time and its signals are its own.
func WithSlowSyncs(delay time.Duration, command ...string) []string {
	if delay == 0 {
		return command
	}
	const syncs = "fsync,fdatasync"
	return append([]string{
		"strace", "--daemonize", "--follow-forks", "--seccomp-bpf", "--output", os.DevNull,
		"-e", "trace=io_setup," + syncs, "-e", "signal=none", "-e", fmt.Sprintf("inject=%s:delay_exit=%d", syncs, delay.Microseconds()),
		"-e", "inject=io_setup:error=ENOSYS", // strace cannot delay a sync in the kernel's queue, so the command gets none
	}, command...)
}
