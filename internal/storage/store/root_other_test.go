//go:build !linux

package store_test

import (
	"os"
	"testing"
)

// withoutRoot calls fn, unless the user is root.
func withoutRoot(t *testing.T, fn func()) {
	t.Helper()
	if os.Geteuid() == 0 {
		t.Skip("permissions do not stop root: run the test as another user")
	}
	fn()
}
