package fileguard

import (
	"errors"
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// A copy of a directory has the ballast's file without its space. Unless the node reserves that again, it cannot start on a full disk.
func TestBallastIsRenewedAfterACopyAndOnALargerDisk(t *testing.T) {
	keep := func(dir string, bytes int64) {
		t.Helper()
		g := newGuard(vfs.Default, dir)
		var stat syscall.Stat_t
		err := errors.Join(g.FindBallast(), g.KeepBallast(bytes), syscall.Stat(filepath.Join(dir, "BALLAST"), &stat))
		if err != nil || stat.Blocks*512 < bytes {
			t.Fatalf("the ballast reserves %d of %d bytes: %v", stat.Blocks*512, bytes, err)
		}
	}
	original, copied := t.TempDir(), t.TempDir()
	keep(original, 1<<20)
	if err := os.CopyFS(copied, os.DirFS(original)); err != nil {
		t.Fatal(err)
	}
	keep(copied, 1<<20)
	keep(copied, 4<<20)
}
