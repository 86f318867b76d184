package cluster

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
)

// Binary returns the path of a quord binary with the given build tags. It builds each binary once per process; Cleanup
// removes them. Without tags, the environment variable QUORD_BINARY may name an existing binary instead. QUORD_TAGS, a
// list with commas, adds tags to every binary that is built.
func Binary(tags ...string) (string, error) {
	if path := os.Getenv("QUORD_BINARY"); path != "" && len(tags) == 0 {
		return filepath.Abs(path)
	}
	build, err := builder(tags)
	if err != nil {
		return "", err
	}
	return build()
}

// builder returns the function that builds a binary once. The build holds no lock, because it may take minutes, and the tests that use
// another binary have deadlines.
func builder(tags []string) (build func() (string, error), err error) {
	built.mu.Lock()
	defer built.mu.Unlock()
	if built.dir == "" {
		if built.dir, err = os.MkdirTemp("", "quord-binary-"); err != nil {
			return nil, err
		}
		built.names = map[string]func() (string, error){}
	}
	name := strings.Join(append([]string{"quord"}, tags...), "-")
	if path := filepath.Join(built.dir, name); built.names[name] == nil {
		built.names[name] = sync.OnceValues(func() (string, error) { return path, compile(path, tags) })
	}
	return built.names[name], nil
}

func compile(path string, tags []string) error {
	root, err := Root()
	if err != nil {
		return err
	}
	if more := os.Getenv("QUORD_TAGS"); more != "" {
		tags = append(slices.Clone(tags), more)
	}
	// Build in the root's directory, so that the versions come from its go.mod and not from the one of the tests.
	cmd := exec.Command("go", "build", "-C", root, "-tags", strings.Join(tags, ","), "-o", path, "./cmd/quord")
	cmd.Env = append(os.Environ(), "GOWORK=off")
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("build quord: %w\n%s", err, out)
	}
	return nil
}

var built struct {
	mu    sync.Mutex
	dir   string                            // guarded by mu; "" until the first build
	names map[string]func() (string, error) // guarded by mu; the builders of the binaries in dir
}

// Root returns the root directory of Quord's module.
func Root() (string, error) {
	out, err := exec.Command("go", "list", "-m", "-f", "{{.Dir}}", "github.com/quorddb/quord").Output()
	if err != nil {
		return "", fmt.Errorf("find the root of the repository: %w", withStderr(err))
	}
	return strings.TrimSpace(string(out)), nil
}

// Cleanup removes the binaries that Binary has built.
func Cleanup() error {
	built.mu.Lock()
	defer built.mu.Unlock()
	if built.dir == "" {
		return nil
	}
	dir := built.dir
	built.dir, built.names = "", nil
	return os.RemoveAll(dir)
}

// RunTests is for TestMain. It calls run and then Cleanup, and returns the exit code of run.
func RunTests(run func() int) int {
	code := run()
	if err := Cleanup(); err != nil {
		fmt.Fprintln(os.Stderr, err)
	}
	return code
}

func withStderr(err error) error {
	var exit *exec.ExitError
	if errors.As(err, &exit) && len(exit.Stderr) > 0 {
		return fmt.Errorf("%w: %s", err, bytes.TrimSpace(exit.Stderr))
	}
	return err
}

// environ returns the environment without QUORD_ variables: a user's own settings must not affect a test.
func environ() []string {
	return slices.DeleteFunc(os.Environ(), func(v string) bool { return strings.HasPrefix(v, "QUORD_") })
}
