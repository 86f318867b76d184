//go:build testdisk

package store

import (
	"os"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/quorddb/quord/internal/storage/store/badsector"
	"github.com/quorddb/quord/internal/storage/store/hungdisk"
)

// systemFS returns the file system of the operating system with simulated bad sectors. The file named by
// TESTDISK_SECTORS lists them. Syncs hang while the file named by TESTDISK_HANG exists. Only builds
// with the tag testdisk contain this function.
func systemFS() vfs.FS {
	disk := badsector.Wrap(yielding(vfs.Default))
	disk.Follow(os.Getenv("TESTDISK_SECTORS"))
	hang := os.Getenv("TESTDISK_HANG")
	if hang == "" {
		return disk
	}
	return hungdisk.Wrap(disk, func(string) bool {
		_, err := os.Stat(hang)
		return err == nil
	})
}
