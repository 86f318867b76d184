//go:build slowmotion && linux

package node

import (
	"fmt"
	"os"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"

	"github.com/quorddb/quord/internal/base/slowmotion"
)

func init() {
	switch slow := slowmotion.Stage(os.Getenv("SLOWMOTION_STAGE")); slow {
	case "":
	case slowmotion.Parsing, slowmotion.LeaseRead, slowmotion.Evaluation:
		slowmotion.Sleep = func(s slowmotion.Stage, commands int) {
			if s == slow {
				occupyProcessor(time.Duration(commands) * time.Millisecond)
			}
		}
	default:
		panic(fmt.Sprintf("node: SLOWMOTION_STAGE is %q, want %s, %s or %s", slow, slowmotion.Parsing, slowmotion.LeaseRead, slowmotion.Evaluation))
	}
}

// occupyProcessor sleeps without telling Go's scheduler. So the caller keeps one of the GOMAXPROCS processors, as if it computed.
func occupyProcessor(d time.Duration) {
	for end := elapsed() + d; d > 0; d = end - elapsed() {
		left := unix.NsecToTimespec(int64(d))
		_, _, _ = unix.RawSyscall(unix.SYS_NANOSLEEP, uintptr(unsafe.Pointer(&left)), 0, 0) // a signal ends it early
	}
}
