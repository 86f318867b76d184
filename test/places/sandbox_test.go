//go:build soak && linux

package places

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/quorddb/quord/test/workload"
)

// scratchName is the variable that names the directory for all files of the sandbox. It is set only inside.
const scratchName = "PLACES_SCRATCH"

// root is the directory of the repository.
var root, _ = filepath.Abs("../..")

// kernelSettings hold for the whole machine, and a kubelet writes them. The sandbox has copies in their place.
var kernelSettings = []string{
	"vm/overcommit_memory", "vm/panic_on_oom", "kernel/panic", "kernel/panic_on_oops", "kernel/keys/root_maxkeys", "kernel/keys/root_maxbytes",
}

func TestMain(m *testing.M) {
	scratch := os.Getenv(scratchName)
	var err error
	if scratch == "" {
		err = runInSandbox()
	} else if err = furnishSandbox(scratch); err == nil {
		workload.Quiet()
		m.Run()
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, "places:", err)
		os.Exit(1)
	}
}

// runInSandbox runs this program again in the sandbox, and cleans up after it.
func runInSandbox() (err error) {
	if os.Getuid() != 0 {
		return errors.New("this test needs root, for its namespaces")
	}
	if err := buildLastRelease(); err != nil {
		return err
	}
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGINT, syscall.SIGTERM, syscall.SIGQUIT, syscall.SIGHUP, syscall.SIGPIPE)
	defer stop()
	scratch, err := os.MkdirTemp("", "quord-places-")
	if err != nil {
		return err
	}
	defer func() {
		if err != nil && os.Rename(scratch+"/var/log", scratch+"-logs") == nil {
			err = fmt.Errorf("%w; the logs are in %s-logs", err, scratch)
		}
		err = errors.Join(err, os.RemoveAll(scratch))
	}()
	groups, err := newGroups()
	defer func() { err = errors.Join(err, groups.remove()) }()
	if err != nil {
		return err
	}
	// The groups become the root of the namespace. catatonit reaps the orphans, and the kernel kills all processes when it ends.
	const enter = `for group in $GROUP_DIRS; do echo 0 >"$group/cgroup.procs"; done; exec unshare --cgroup catatonit -- "$@"`
	cmd := exec.CommandContext(ctx, "sh", append([]string{"-ec", enter, "sh"}, os.Args...)...)
	path := "/usr/sbin:/usr/bin:/sbin:/bin"
	for _, tool := range []string{"kubernetes", "helm", "compose"} {
		path = filepath.Join(root, "bin/tools", tool, "bin") + ":" + path
	}
	// No variable of the user may lead a client to a real cluster, storage or proxy.
	cmd.Env = []string{scratchName + "=" + scratch, "GROUP_DIRS=" + strings.Join(groups, " "), "PATH=" + path, "HOME=/var/home", "TMPDIR=/var/tmp"}
	cmd.Stdout, cmd.Stderr = os.Stdout, os.Stderr
	cmd.SysProcAttr = &syscall.SysProcAttr{
		Cloneflags: syscall.CLONE_NEWNS | syscall.CLONE_NEWNET | syscall.CLONE_NEWPID | syscall.CLONE_NEWUTS | syscall.CLONE_NEWIPC,
		Pdeathsig:  syscall.SIGKILL, Setsid: true,
	}
	return cmd.Run()
}

// furnishSandbox hides all directories of the machine that the servers write. The addresses that it adds exist only in the sandbox.
func furnishSandbox(scratch string) error {
	if os.Getppid() != 1 || os.Getenv("GROUP_DIRS") == "" {
		return fmt.Errorf("%s is set outside the sandbox", scratchName)
	}
	mounts, err := groupMounts()
	if err != nil {
		return err
	}
	script := `
		mount --make-rprivate /
		mount -t proc proc /proc
		mount -t sysfs sysfs /sys
		mount -t tmpfs tmpfs /sys/fs/cgroup
		` + mounts + `
		cd "$` + scratchName + `"
		mkdir -p etc etc.work var/{lib,log,tmp,home}
		ln -s /run var/run
		mount -t overlay -o "lowerdir=/etc,upperdir=$PWD/etc,workdir=$PWD/etc.work" overlay /etc
		mount --bind var /var
		mount -t tmpfs tmpfs /run
		mount -t tmpfs tmpfs /dev/shm
		for setting in ` + strings.Join(kernelSettings, " ") + `; do
			[ -e /proc/sys/$setting ] || continue
			cat /proc/sys/$setting >/run/${setting##*/}
			mount --bind /run/${setting##*/} /proc/sys/$setting
		done
		mount --make-rshared /
		rm -f /etc/resolv.conf /etc/hosts
		echo nameserver 127.0.0.1 >/etc/resolv.conf
		echo 127.0.0.1 localhost sandbox >/etc/hosts
		hostname sandbox
		ip link set lo up
		ip address add ` + storageHost + ` dev lo`
	_, err = try(script)
	return err
}
