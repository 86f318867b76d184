//go:build soak && linux

package packaged

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/quorddb/quord/test/workload"
)

var (
	distDir = flag.String("dist", "../../bin/dist", "the output of `make dist`")
	helm    = flag.String("helm", "../../bin/tools/helm/bin/helm", "the program that renders the chart")
)

// scratchName is the variable that names the directory for all files of the tests. It is set only inside the namespaces.
const scratchName = "PACKAGED_SCRATCH"

var scratch = os.Getenv(scratchName)

func TestMain(m *testing.M) {
	workload.Quiet()
	prepare := enterSandbox
	if scratch == "" {
		prepare = runInSandbox
	}
	if err := prepare(); err != nil {
		fmt.Fprintln(os.Stderr, "packaged:", err)
		os.Exit(1)
	}
	if scratch != "" {
		m.Run()
	}
}

// runInSandbox runs this program again in new namespaces. Its mounts and all its processes end with it.
func runInSandbox() error {
	if os.Getuid() != 0 {
		return errors.New("these tests need root, for their namespaces")
	}
	dir, err := os.MkdirTemp("", "quord-packaged-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	if err := os.Chmod(dir, 0o755); err != nil {
		return err
	}
	// The sandbox has no network from which go could fetch modules.
	if out, err := exec.Command("go", "test", "-c", "-o", filepath.Join(dir, "e2e"), "../e2e").CombinedOutput(); err != nil {
		return fmt.Errorf("build the main job: %w\n%s", err, out)
	}
	cmd := exec.Command(os.Args[0], os.Args[1:]...)
	cmd.Env, cmd.Stdout, cmd.Stderr = append(os.Environ(), scratchName+"="+dir), os.Stdout, os.Stderr
	cmd.SysProcAttr = &syscall.SysProcAttr{
		Cloneflags: syscall.CLONE_NEWNS | syscall.CLONE_NEWNET | syscall.CLONE_NEWPID, Pdeathsig: syscall.SIGKILL,
	}
	return cmd.Run()
}

// enterSandbox hides the machine's system behind overlays. A new /run also hides its systemd.
func enterSandbox() error {
	if os.Getpid() != 1 {
		return fmt.Errorf("%s is set outside the namespaces", scratchName)
	}
	if err := syscall.Mount("", "/", "", syscall.MS_REC|syscall.MS_PRIVATE, ""); err != nil {
		return fmt.Errorf("make the mounts private: %w", err)
	}
	errs := []error{syscall.Mount("proc", "/proc", "proc", 0, ""), syscall.Mount("tmpfs", "/run", "tmpfs", 0, "")}
	for _, dir := range []string{"/etc", "/usr", "/var"} {
		upper, work := scratch+dir, scratch+dir+".work"
		errs = append(errs, os.Mkdir(upper, 0o755), os.Mkdir(work, 0o755),
			syscall.Mount("overlay", dir, "overlay", 0, fmt.Sprintf("lowerdir=%s,upperdir=%s,workdir=%s", dir, upper, work)))
	}
	errs = append(errs, exec.Command("ip", "link", "set", "lo", "up").Run())
	if err := errors.Join(errs...); err != nil {
		return fmt.Errorf("set up the sandbox: %w", err)
	}
	return nil
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// run runs a program that must succeed, and returns its output.
func run(t *testing.T, words ...string) string {
	t.Helper()
	out, err := output(exec.Command(words[0], words[1:]...))
	must(t, err)
	return out
}

func output(cmd *exec.Cmd) (string, error) {
	out, err := cmd.CombinedOutput()
	if err != nil {
		err = fmt.Errorf("%s: %w\n%s", cmd, err, out)
	}
	return strings.TrimSpace(string(out)), err
}

// released returns the path of the only file of the release that matches a pattern.
func released(t *testing.T, pattern string) string {
	t.Helper()
	names, err := filepath.Glob(filepath.Join(*distDir, pattern))
	if err != nil || len(names) != 1 {
		t.Fatalf("%s in %s: want one file, got %v (%v)", pattern, *distDir, names, err)
	}
	path, err := filepath.Abs(names[0])
	must(t, err)
	return path
}

// newDir returns a directory that lives as long as the sandbox. Unlike that of t.TempDir, it may hold mounts.
func newDir(t *testing.T) string {
	t.Helper()
	dir, err := os.MkdirTemp(scratch, "")
	must(t, err)
	must(t, os.Chmod(dir, 0o755))
	return dir
}

func read(t *testing.T, name string) string {
	t.Helper()
	text, err := os.ReadFile(name)
	must(t, err)
	return string(text)
}

// eventually repeats a check until it succeeds.
func eventually(t *testing.T, check func() error) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 3*time.Minute)
	defer cancel()
	for err := check(); err != nil; err = check() {
		select {
		case <-ctx.Done():
			t.Fatal(err)
		case <-time.After(200 * time.Millisecond):
		}
	}
}
