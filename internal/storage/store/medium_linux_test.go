package store

import (
	"testing"

	"golang.org/x/sys/unix"
)

func TestDirectoriesInMemory(t *testing.T) {
	for _, c := range []struct {
		fsType       uint32
		device, want string
	}{
		{unix.TMPFS_MAGIC, ".", "tmpfs"},
		{unix.RAMFS_MAGIC, ".", "ramfs"},
		{unix.EXT4_SUPER_MAGIC, "zram0", "/dev/zram0"},
		{unix.XFS_SUPER_MAGIC, "ram1", "/dev/ram1"},
		{unix.EXT4_SUPER_MAGIC, "nvme0n1p2", ""},
		{unix.OVERLAYFS_SUPER_MAGIC, ".", ""},
	} {
		if got := memoryName(c.fsType, c.device); got != c.want {
			t.Errorf("type %#x on %s: got %q, want %q", c.fsType, c.device, got, c.want)
		}
	}
	for dir, want := range map[string]string{"/dev/shm": "tmpfs", "/proc": "", "/no/such/directory": ""} {
		if got := InMemory(dir); got != want {
			t.Errorf("%s: got %q, want %q", dir, got, want)
		}
	}
}
