//go:build linux && !portable

package loop

import (
	"bytes"
	"errors"
	"testing"

	"golang.org/x/sys/unix"
)

// A Disk reports each write's own result, and tells a write that the kernel has not accepted from one that has failed.
func TestADiskReportsTheResultOfEachWrite(t *testing.T) {
	fd, err := unix.MemfdCreate("disk", unix.MFD_CLOEXEC|unix.MFD_ALLOW_SEALING)
	if err != nil {
		t.Fatal(err)
	}
	defer unix.Close(fd)
	_, done := start(newTestLoop(t), Writer, func(task *Task) {
		d := task.NewDisk()
		if d == nil {
			t.Error("this system refuses io_setup, so the test cannot run; the build tag portable leaves it out")
			return
		}
		defer d.Close()
		for i := range 1000 { // more than the kernel keeps results
			task.Wake() // as if meant for an earlier wait
			b, got := bytes.Repeat([]byte{byte(i)}, 1+i), make([]byte, 1+i)
			err := d.WriteDurably(uintptr(fd), b, int64(i))
			if _, unread := unix.Pread(fd, got, int64(i)); err != nil || unread != nil || !bytes.Equal(got, b) {
				t.Errorf("write %d is not in the file: %v, %v", i, err, unread)
				return
			}
		}
		if err := d.WriteDurably(1<<30, []byte("x"), 0); !errors.Is(err, errors.ErrUnsupported) {
			t.Errorf("a write to no file gets %v", err)
		}
		if d.request.writeFlags&unix.RWF_DSYNC == 0 {
			t.Error("the kernel is not asked to sync the write")
		}
		if _, err := unix.FcntlInt(uintptr(fd), unix.F_ADD_SEALS, unix.F_SEAL_WRITE); err != nil {
			t.Error(err)
		}
		if err := d.WriteDurably(uintptr(fd), []byte("x"), 0); !errors.Is(err, unix.EPERM) {
			t.Errorf("a write that fails gets %v", err)
		}
	})
	await(t, done, "the writes")
}
