package main

import (
	"os"
	"runtime"
	"testing"
	"unsafe"

	"golang.org/x/sys/unix"
)

func init() { programs["filtered-quord"] = runFiltered }

// runFiltered runs quord with a filter that kills it at adjtimex.
func runFiltered() {
	filter := []unix.SockFilter{
		{Code: unix.BPF_LD | unix.BPF_W | unix.BPF_ABS}, // the number of the call
		{Code: unix.BPF_JMP | unix.BPF_JEQ | unix.BPF_K, K: unix.SYS_ADJTIMEX, Jf: 1},
		{Code: unix.BPF_RET | unix.BPF_K, K: unix.SECCOMP_RET_KILL_PROCESS},
		{Code: unix.BPF_RET | unix.BPF_K, K: unix.SECCOMP_RET_ALLOW},
	}
	program := unix.SockFprog{Len: uint16(len(filter)), Filter: &filter[0]}
	runtime.LockOSThread()
	if err := unix.Prctl(unix.PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0); err != nil {
		panic(err)
	}
	if _, _, errno := unix.Syscall(unix.SYS_SECCOMP, unix.SECCOMP_SET_MODE_FILTER, unix.SECCOMP_FILTER_FLAG_TSYNC, uintptr(unsafe.Pointer(&program))); errno != 0 {
		panic(errno)
	}
	runtime.UnlockOSThread()
	os.Args[0] = "quord"
	main()
}

// Debian's unit for Redis kills a process that asks the kernel about the clock.
func TestRedisServerRunsInDebiansUnit(t *testing.T) {
	if _, err := unix.PrctlRetInt(unix.PR_GET_SECCOMP, 0, 0, 0, 0); err != nil {
		t.Skip("needs a kernel with seccomp")
	}
	f := newFixture(t)
	f.run("filtered-quord "+redisServer, -1, "Quord starts") // outside of a unit it does ask
	f.env = []string{"INVOCATION_ID=1"}
	n := f.start("filtered-quord " + redisServer)
	f.want("OK", "SET k v EX 100")
	f.stop(n)
}
