//go:build testdisk

package store

import (
	"os"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/quorddb/quord/internal/storage/store/badsector"
)

// systemFS returns the file system of the operating system with simulated bad sectors. The file named by
// TESTDISK_SECTORS lists them. Only builds with the tag testdisk contain this function.
func systemFS() vfs.FS {
	disk := badsector.Wrap(vfs.Default)
	disk.Follow(os.Getenv("TESTDISK_SECTORS"))
	return disk
}
