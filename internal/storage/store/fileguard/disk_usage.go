package fileguard

import (
	"errors"
	"fmt"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// maxDiskBytes bounds the sizes of a disk, so that a hundred times as much fits into an int64. Amazon's EFS reports 8 EiB.
const maxDiskBytes = 1 << 56

// ErrUnmeasured is wrapped by the errors of DiskUsage. They say nothing about the stored data.
var ErrUnmeasured = errors.New("measure the disk")

// DiskUsage measures a file system. The result has only AvailBytes and TotalBytes.
func DiskUsage(fs vfs.FS, path string) (vfs.DiskUsage, error) {
	var usage vfs.DiskUsage
	err := uninterrupted(func() (err error) {
		usage, err = fs.GetDiskUsage(path)
		return err
	})
	if err != nil {
		return vfs.DiskUsage{}, fmt.Errorf("%w: %w", ErrUnmeasured, err)
	}
	return vfs.DiskUsage{AvailBytes: min(usage.AvailBytes, maxDiskBytes), TotalBytes: min(usage.TotalBytes, maxDiskBytes)}, nil
}
