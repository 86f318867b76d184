package store

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"golang.org/x/sys/unix"
)

// InMemory returns the name of the file system or device that keeps a directory only in memory, such as "tmpfs". An fsync succeeds
// there, but the files are lost with the machine's power. InMemory returns "" for all other directories, and if in doubt.
func InMemory(dir string) string {
	var fs unix.Statfs_t
	var file unix.Stat_t
	if unix.Statfs(dir, &fs) != nil || unix.Stat(dir, &file) != nil {
		return ""
	}
	device, _ := os.Readlink(fmt.Sprintf("/sys/dev/block/%d:%d", unix.Major(file.Dev), unix.Minor(file.Dev))) // "" without a block device
	return memoryName(uint32(fs.Type), filepath.Base(device))
}

// memoryName is InMemory for the type of a file system and the name of its block device.
func memoryName(fsType uint32, device string) string {
	switch {
	case fsType == unix.TMPFS_MAGIC: // also /dev and /dev/shm
		return "tmpfs"
	case fsType == unix.RAMFS_MAGIC:
		return "ramfs"
	case strings.HasPrefix(device, "ram"), strings.HasPrefix(device, "zram"):
		return "/dev/" + device
	}
	return ""
}
