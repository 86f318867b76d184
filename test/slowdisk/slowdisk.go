// Package slowdisk makes a file system on a disk that answers as late as a cloud's, and takes many requests at once.
//
// The disk is a loop device over a file that this process serves by FUSE. So the delay lies below the system's cache, and only a real miss
// pays it. Each request costs some tens of microseconds of processor time. The disk does not survive a power failure.
//
// It needs Linux, root, losetup and mkfs.ext4. It owns its directory, two mounts and a loop device until Remove.
package slowdisk

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"
)

// Disk is a mounted slow disk.
type Disk struct {
	// Dir is the root of its file system.
	Dir string

	image  *image
	device string
	undo   []func() error // in the order of the steps that they undo
}

// readaheadKiB is the readahead that Linux gives to most disks. That of a loop device may be many times as large.
const readaheadKiB = 128

// New mounts an empty disk of some bytes, on which each read and each write takes delay longer.
func New(size int64, delay time.Duration) (_ *Disk, err error) {
	home, err := os.MkdirTemp(roomFor(size), "quord-disk-")
	if err != nil {
		return nil, err
	}
	d := &Disk{Dir: filepath.Join(home, "files")}
	d.undo = append(d.undo, func() error { return os.RemoveAll(home) })
	defer func() {
		if err != nil {
			err = errors.Join(fmt.Errorf("make a slow disk, which needs root and FUSE: %w", err), d.Remove())
		}
	}()
	path, served := filepath.Join(home, "image"), filepath.Join(home, "served")
	if err := errors.Join(os.Mkdir(d.Dir, 0o755), os.Mkdir(served, 0o700), os.WriteFile(path, nil, 0o600), os.Truncate(path, size)); err != nil {
		return nil, err
	}
	if _, err := run("mkfs.ext4", "-q", "-E", "lazy_itable_init=0,lazy_journal_init=0", path); err != nil {
		return nil, err
	}
	if d.image, err = serve(path, served, delay); err != nil {
		return nil, err
	}
	d.undo = append(d.undo, d.image.close)
	if d.device, err = run("losetup", "--find", "--show", "--direct-io=on", filepath.Join(served, imageName)); err != nil {
		return nil, err
	}
	d.undoBy("losetup", "--detach", d.device)
	if _, err := run("blockdev", "--setra", fmt.Sprint(2*readaheadKiB), d.device); err != nil {
		return nil, err
	}
	if _, err := run("mount", d.device, d.Dir); err != nil {
		return nil, err
	}
	d.undoBy("umount", d.Dir)
	return d, nil
}

// roomFor returns a directory in memory if that has room for an image, because a real disk below it would add its own delays. Otherwise it
// returns "".
func roomFor(size int64) string {
	const memory = "/dev/shm"
	var fs syscall.Statfs_t
	if syscall.Statfs(memory, &fs) != nil || fs.Bavail < uint64(size)/uint64(fs.Bsize) {
		return ""
	}
	return memory
}

func (d *Disk) undoBy(command ...string) {
	d.undo = append(d.undo, func() error {
		_, err := run(command...)
		return err
	})
}

// Remove deletes the disk with its files. No process may use them any more.
func (d *Disk) Remove() error {
	for _, undo := range slices.Backward(d.undo) {
		if err := undo(); err != nil {
			return err // the earlier steps are still in use
		}
	}
	return nil
}

// Reads returns the number of reads that the disk has served so far, and their bytes.
func (d *Disk) Reads() (count, bytes int64) { return d.image.reads.Load(), d.image.readBytes.Load() }

// run runs a program, and returns its output.
func run(command ...string) (string, error) {
	out, err := exec.Command(command[0], command[1:]...).CombinedOutput()
	if err != nil {
		return "", fmt.Errorf("%s: %w: %s", strings.Join(command, " "), err, out)
	}
	return strings.TrimSpace(string(out)), nil
}
