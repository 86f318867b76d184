package yield

import "syscall"

func toThreads() { _, _, _ = syscall.Syscall(syscall.SYS_SCHED_YIELD, 0, 0, 0) } // never fails
