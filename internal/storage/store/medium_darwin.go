package store

import "golang.org/x/sys/unix"

// InMemory returns "tmpfs" for a directory on such a file system, whose files are lost with the machine's power. It returns ""
// for all other directories, also for those on a RAM disk, which looks like any other disk.
func InMemory(dir string) string {
	var fs unix.Statfs_t
	if unix.Statfs(dir, &fs) == nil && unix.ByteSliceToString(fs.Fstypename[:]) == "tmpfs" {
		return "tmpfs"
	}
	return ""
}
