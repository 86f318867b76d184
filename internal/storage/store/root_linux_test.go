package store_test

import (
	"os"
	"runtime"
	"syscall"
	"testing"
)

// withoutRoot calls fn with the file permissions of an ordinary user, because permissions do not stop root. Only the
// calling goroutine is affected.
func withoutRoot(t *testing.T, fn func()) {
	t.Helper()
	if os.Geteuid() == 0 {
		const nobody = 65534
		runtime.LockOSThread()
		defer runtime.UnlockOSThread()
		if err := syscall.Setfsuid(nobody); err != nil {
			t.Fatal(err)
		}
		defer func() { _ = syscall.Setfsuid(0) }() // root may always return
	}
	fn()
}
