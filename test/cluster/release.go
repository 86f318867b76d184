package cluster

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"

	"github.com/quorddb/quord/internal/base/admin"
)

// The commits of earlier releases, by the format of their data.
const (
	Format0 = "6c19df5"
	Format1 = "5870921"
	Format2 = "c1f0669a"
	Format3 = "934b3168"
	Format4 = "a4f2ccf9"
	Format5 = "a21e93cd"
	Format6 = "fbdd9260"
	Format7 = "4ec4c8ae"

	LastRelease = Format7
)

// ReleaseGo is the release of Go for these commits. With a later one, they would evaluate some writes differently.
const ReleaseGo = "go1.26.8"

// Release returns the path of the quord binary of an earlier commit. It builds the binary from the history of the
// repository, and keeps it in bin/releases for later calls.
func Release(commit string) (path string, err error) {
	root, err := Root()
	if err != nil {
		return "", err
	}
	path = filepath.Join(root, "bin", "releases", releaseName(commit))
	if _, err := os.Stat(path); err == nil {
		return path, nil
	}
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		return "", err
	}
	tree, err := os.MkdirTemp("", "quord-release-")
	if err != nil {
		return "", err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(tree)) }()
	archive, err := exec.Command("git", "-C", root, "archive", commit, "go.mod", "go.sum", "cmd", "internal").Output()
	if err != nil {
		return "", fmt.Errorf("read commit %s (a shallow clone needs `git fetch --unshallow`): %w", commit, withStderr(err))
	}
	unpack := exec.Command("tar", "-x", "-C", tree)
	unpack.Stdin = bytes.NewReader(archive)
	// The binary gets its name only when it is complete, because another test may look for it at the same time.
	partial := fmt.Sprintf("%s.%d", path, os.Getpid())
	build := exec.Command("go", "build", "-C", tree, "-trimpath", "-ldflags", "-X main.commit="+commit, "-o", partial, "./cmd/quord")
	build.Env = append(os.Environ(), "GOTOOLCHAIN="+ReleaseGo)
	for _, cmd := range []*exec.Cmd{unpack, build} {
		if out, err := cmd.CombinedOutput(); err != nil {
			return "", fmt.Errorf("build commit %s: %w\n%s", commit, err, out)
		}
	}
	return path, os.Rename(partial, path)
}

func releaseName(commit string) string { return "quord-" + commit + "-" + ReleaseGo }

// Use makes the node run another binary from its next start on.
func (n *Node) Use(binary string) { n.binary = binary }

// Use makes the nodes that are added from now on run another binary.
func (c *Cluster) Use(binary string) { c.binary = binary }

// Restart ends the node with SIGTERM, starts it with the given binary, and waits until it is ready.
func (n *Node) Restart(ctx context.Context, binary string) error {
	if err := n.Terminate(ctx); err != nil {
		return err
	}
	n.Use(binary)
	if err := n.Start(); err != nil {
		return err
	}
	return n.WaitReady(ctx)
}

// Raise runs `quord set format` as soon as all members know the format, and waits until all tablets use it.
func (c *Cluster) Raise(ctx context.Context, via *Node, format int) error {
	if _, err := c.WaitStatus(ctx, via, func(s admin.Status) bool { return s.Upgrade.NewestFormat >= format }); err != nil {
		return err
	}
	stdout, stderr, code, err := c.Quord(ctx, via, "set", "format", strconv.Itoa(format))
	if err != nil {
		return err
	}
	if code != 0 {
		return fmt.Errorf("quord set format %d: exit code %d\n%s%s", format, code, stdout, stderr)
	}
	_, err = c.WaitStatus(ctx, via, func(s admin.Status) bool {
		return s.Upgrade.Format == format && s.Upgrade.TabletsBehind == 0 && s.Tablets.Unavailable == 0
	})
	return err
}
