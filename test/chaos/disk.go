package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
	"time"

	"github.com/quorddb/quord/test/cluster"
	"github.com/quorddb/quord/test/workload"
)

// A node with a small disk uses a tmpfs of its own. The driver mounts it in a mount namespace, where it is invisible to
// the rest of the system: it restarts itself in that namespace, which needs root or a user namespace. The file systems
// disappear with the last process of the namespace.

// smallDisk is the size of a small disk. It is several times what a node needs under the load of a round.
const smallDisk = 512 << 20

// smallDisks is the number of nodes with a small disk. The others use the machine's real disk, so that syncs take time.
const smallDisks = 2

// mountsVar is set in the environment of a driver that runs in its own mount namespace.
const mountsVar = "CHAOS_MOUNTS"

// ownMounts replaces this process by a driver in its own mount namespace. It returns only if this fails or was done
// already.
func ownMounts() error {
	if os.Getenv(mountsVar) != "" {
		return nil
	}
	unshare, err := exec.LookPath("unshare")
	if err != nil {
		return err
	}
	args := []string{unshare, "--mount", "--propagation", "private"}
	if os.Geteuid() != 0 {
		args = append(args, "--map-root-user")
	}
	probe := exec.Command(unshare, append(args[1:], "mount", "-t", "tmpfs", "-o", "size=1m", "none", os.TempDir())...)
	if out, err := probe.CombinedOutput(); err != nil {
		return fmt.Errorf("%w: %s", err, out)
	}
	self, err := os.Executable()
	if err != nil {
		return err
	}
	return syscall.Exec(unshare, append(append(args, self), os.Args[1:]...), append(os.Environ(), mountsVar+"=1"))
}

// mayMount reports whether small disks can be mounted.
func mayMount() bool { return os.Getenv(mountsVar) != "" }

// shrink gives a small disk to a node that has not been started.
func (r *round) shrink(n *cluster.Node) error {
	dir := n.Dir + ".disk"
	if err := os.Mkdir(dir, 0o755); err != nil {
		return err
	}
	if err := mountTmpfs(dir, smallDisk); err != nil {
		return fmt.Errorf("mount a small disk for %s: %w", n.Name, err)
	}
	n.Dir = filepath.Join(dir, "data")
	r.disks = append(r.disks, dir)
	r.small[n] = filepath.Join(dir, "filler")
	return nil
}

// unmount unmounts the small disks. If keep is set, it copies their contents first.
func (r *round) unmount(keep bool) error {
	var errs []error
	for _, dir := range r.disks {
		if keep {
			errs = append(errs, os.CopyFS(dir+".kept", os.DirFS(dir)))
		}
		errs = append(errs, syscall.Unmount(dir, 0))
	}
	r.disks = nil
	return errors.Join(errs...)
}

// fill grows a file until only free bytes remain on its disk.
func fill(file string, free int64) error {
	var fs syscall.Statfs_t
	if err := syscall.Statfs(filepath.Dir(file), &fs); err != nil {
		return err
	}
	f, err := os.OpenFile(file, os.O_CREATE|os.O_WRONLY, 0o600)
	if err != nil {
		return err
	}
	defer f.Close()
	end, err := f.Seek(0, io.SeekEnd)
	if err != nil {
		return err
	}
	more := int64(fs.Bavail)*int64(fs.Bsize) - free
	if more <= 0 {
		return nil
	}
	if err := allocate(f, end, more); err != nil && !errors.Is(err, syscall.ENOSPC) {
		return fmt.Errorf("fill the disk: %w", err)
	}
	return nil
}

// fullDisk fills the disk of one node, almost or completely, and frees it again. A node must survive a disk that fills
// slowly. If the disk is suddenly full, the node may end, and must return when there is room.
func fullDisk(ctx context.Context, r *round, rng *rand.Rand) error {
	var small []*cluster.Node
	for _, n := range r.others(nil) {
		if r.small[n] != "" {
			small = append(small, n)
		}
	}
	if len(small) == 0 {
		return errNotNow
	}
	n := small[rng.IntN(len(small))]
	release, err := r.claimThis(n)
	if err != nil {
		return err
	}
	defer release()
	r.trimmed.Store(true)
	levels := []int64{smallDisk / 16 / 2, smallDisk / 64 / 2}
	abrupt := rng.IntN(3) == 0
	if abrupt {
		levels = []int64{0}
	}
	for _, free := range levels {
		r.say("           %s has %d KiB left on its disk", n.Name, free>>10)
		if err := fill(r.small[n], free); err != nil {
			return err
		}
		if err := workload.Sleep(ctx, between(rng, 2*time.Second, 6*time.Second)); err != nil {
			return err
		}
	}
	if err := os.Remove(r.small[n]); err != nil {
		return err
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	switch {
	case n.Running():
		return nil
	case abrupt:
		r.say("           %s has ended for want of room and is started again", n.Name)
		return n.Start()
	}
	return fmt.Errorf("%s has ended although its disk filled slowly\n%s", n.Name, n.Tail(20))
}
