//go:build !portable

package journal

import (
	"os"

	"github.com/cockroachdb/pebble/v2/vfs"
	"golang.org/x/sys/unix"
)

// canBypassCache reports whether the file system promises to take writes of whole sectors with O_DIRECT. Since Linux 6.1, ext4 and XFS do.
func canBypassCache(fd uintptr) bool {
	var s unix.Statx_t
	if fd == vfs.InvalidFd || unix.Statx(int(fd), "", unix.AT_EMPTY_PATH, unix.STATX_DIOALIGN, &s) != nil || s.Mask&unix.STATX_DIOALIGN == 0 {
		return false
	}
	fits := func(align uint32) bool { return align > 0 && sectorBytes%align == 0 }
	return fits(s.Dio_offset_align) && fits(s.Dio_mem_align) && bypassCache(fd, true) == nil && bypassCache(fd, false) == nil
}

func bypassCache(fd uintptr, on bool) error {
	flags, err := unix.FcntlInt(fd, unix.F_GETFL, 0)
	if err == nil {
		if flags &^= unix.O_DIRECT; on {
			flags |= unix.O_DIRECT
		}
		_, err = unix.FcntlInt(fd, unix.F_SETFL, flags)
	}
	return os.NewSyscallError("fcntl", err)
}
