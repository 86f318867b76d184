//go:build !portable

package journal_test

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	"golang.org/x/sys/unix"

	"github.com/quorddb/quord/internal/storage/store/hungdisk"
	"github.com/quorddb/quord/internal/storage/store/journal"
)

// directDir returns an empty directory on a file system that promises an alignment for O_DIRECT. The usual one for temporary files may be in
// memory, so it also tries /var/tmp.
func directDir(t *testing.T) string {
	t.Helper()
	for _, parent := range []string{os.TempDir(), "/var/tmp"} {
		dir, err := os.MkdirTemp(parent, "journal")
		if err != nil {
			continue
		}
		t.Cleanup(func() { _ = os.RemoveAll(dir) })
		probe := filepath.Join(dir, "probe")
		if err := os.WriteFile(probe, nil, 0o600); err != nil {
			t.Fatal(err)
		}
		var s unix.Statx_t
		err = unix.Statx(unix.AT_FDCWD, probe, 0, unix.STATX_DIOALIGN, &s)
		if err == nil && s.Mask&unix.STATX_DIOALIGN != 0 && s.Dio_offset_align > 0 && max(s.Dio_offset_align, s.Dio_mem_align) <= 4096 {
			return filepath.Join(dir, "journal")
		}
	}
	t.Skip("no file system promises an alignment for O_DIRECT: set TMPDIR to a directory on ext4 or XFS, with Linux 6.1 or later")
	return ""
}

// Synced records go past the page cache where the system offers it. Records in between, which are no whole sectors, must not: the system
// would refuse them, and the node would stop.
func TestSyncedRecordsBypassThePageCache(t *testing.T) {
	cfg := journal.Config{FS: vfs.Default, Dir: directDir(t), FileBytes: 1 << 20}
	if err := journal.Make(cfg.FS, cfg.Dir); err != nil {
		t.Fatal(err)
	}
	j, err := journal.Open(cfg, 0, nil)
	if err != nil {
		t.Fatal(err)
	}
	defer j.Close()
	for i, synced := range []bool{true, false, true} {
		if number := j.Append(func(dst []byte) []byte { return append(dst, "record"...) }); synced {
			err = j.Sync(number)
		} else {
			err = j.SpillAll()
		}
		if err != nil {
			t.Fatalf("record %d is refused: %v", i, err)
		}
		flags, err := unix.FcntlInt(j.Fd(), unix.F_GETFL, 0)
		if err != nil {
			t.Fatal(err)
		}
		if direct := flags&unix.O_DIRECT != 0; direct != synced {
			t.Errorf("record %d is written with O_DIRECT: %t", i, direct)
		}
	}
}

// A queue writes to the file's descriptor. On the disk that tests let hang, such a sync would end.
func TestAHungDiskHasNoQueue(t *testing.T) {
	for fs, want := range map[vfs.FS]bool{vfs.Default: true, hungdisk.Wrap(vfs.Default, func(string) bool { return false }): false} {
		cfg := journal.Config{FS: fs, Dir: directDir(t), FileBytes: 1 << 20}
		if err := journal.Make(cfg.FS, cfg.Dir); err != nil {
			t.Fatal(err)
		}
		j, err := journal.Open(cfg, 0, nil)
		if err != nil {
			t.Fatal(err)
		}
		if err := j.Sync(j.Append(func(dst []byte) []byte { return append(dst, "record"...) })); err != nil || j.Queueable() != want {
			t.Errorf("on %T, Queueable is %v after a sync with the error %v", fs, j.Queueable(), err)
		}
		if err := j.Close(); err != nil {
			t.Error(err)
		}
	}
}
