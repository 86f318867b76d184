package main

import (
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
	"unsafe"

	"golang.org/x/sys/unix"

	"github.com/quorddb/quord/internal/storage/store"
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

// On tmpfs, a ballast would take memory. And a user whose writes fail on a full disk must learn that saves take a part of it.
func TestASmallTmpfs(t *testing.T) {
	f := newFixture(t)
	const size, floor = 64 << 20, 4 << 20
	disk := filepath.Join(f.dir, "disk")
	f.must(os.Mkdir(disk, 0o700))
	if err := unix.Mount("none", disk, "tmpfs", 0, fmt.Sprint("size=", size)); err != nil {
		t.Skip("needs root, to mount a tmpfs: ", err)
	}
	t.Cleanup(func() { f.must(unix.Unmount(disk, unix.MNT_DETACH)) })
	const line, ballast = redisServer + "--dir disk", "disk/quord-node/store/BALLAST"
	f.serve(line, "OK", "SET k v")
	f.write(ballast, "of an earlier release")
	f.write("disk/dump.rdb.before-quord", "old")
	f.start(line)
	free, _ := store.SpaceAt(disk)
	f.write("disk/filler", strings.Repeat(" ", int(free)-floor/2))
	f.await("the warning", func() bool { return strings.Contains(f.read(f.log), "QUORD_AUTO_SAVE=false") })
	if want := fmt.Sprintf(`files="[disk/dump.rdb disk/dump.rdb.before-quord]" bytes=%d`, len(f.read("disk/dump.rdb"))+3); !strings.Contains(f.read(f.log), want) {
		t.Errorf("the log lacks %s:\n%s", want, f.read(f.log))
	}
	if _, err := os.Stat(filepath.Join(f.dir, ballast)); err == nil {
		t.Error("the node has a ballast")
	}
}
