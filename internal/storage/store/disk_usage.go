package store

import (
	"errors"
	"fmt"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// maxDiskBytes bounds the sizes of a disk, so that a hundred times as much fits into an int64. Amazon's EFS reports 8 EiB.
const maxDiskBytes = 1 << 56

// errUnmeasured is wrapped by the errors of diskUsage. They say nothing about the stored data.
var errUnmeasured = errors.New("measure the disk")

// SpaceAt returns the free and the total bytes of the file system with a path. Both are 0 if they are unknown.
func SpaceAt(path string) (free, total uint64) {
	usage, _ := diskUsage(vfs.Default, path) // it is zero after an error
	return usage.AvailBytes, usage.TotalBytes
}

// diskUsage measures a file system. The result has only AvailBytes and TotalBytes.
func diskUsage(fs vfs.FS, path string) (vfs.DiskUsage, error) {
	var usage vfs.DiskUsage
	err := uninterrupted(func() (err error) {
		usage, err = fs.GetDiskUsage(path)
		return err
	})
	if err != nil {
		return vfs.DiskUsage{}, fmt.Errorf("%w: %w", errUnmeasured, err)
	}
	return vfs.DiskUsage{AvailBytes: min(usage.AvailBytes, maxDiskBytes), TotalBytes: min(usage.TotalBytes, maxDiskBytes)}, nil
}
