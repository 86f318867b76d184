package upgrade

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/klauspost/compress/zstd"
	"github.com/quorddb/quord/internal/base/admin"
	"github.com/quorddb/quord/internal/base/short"
	"github.com/quorddb/quord/test/cluster"
	"github.com/quorddb/quord/test/workload"
	"github.com/redis/go-redis/v9"
)

func TestMain(m *testing.M) {
	workload.Quiet()
	os.Exit(cluster.RunTests(m.Run))
}

// patience is the deadline of each step.
const patience = 2 * time.Minute

// step returns a context that ends after patience, with a cause that names the step.
func step(t *testing.T, what string) context.Context {
	ctx, cancel := context.WithTimeoutCause(t.Context(), patience, fmt.Errorf("%s took more than %s", what, patience))
	t.Cleanup(cancel)
	return ctx
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// eventually calls try until it returns nil.
func eventually(t *testing.T, what string, try func() error) {
	t.Helper()
	ctx := step(t, what)
	for err := try(); err != nil; err = try() {
		if workload.Sleep(ctx, 100*time.Millisecond) != nil {
			t.Fatalf("%v: %v", context.Cause(ctx), err)
		}
	}
}

// prepare returns a cluster that is not started yet. After a failure it keeps the directories and logs.
func prepare(t *testing.T, cfg cluster.Config) *cluster.Cluster {
	t.Helper()
	short.Skip(t, short.RealTime)
	_, err := cluster.Binary() // for the verbs; no step should include the build
	must(t, err)
	cfg.Logf = t.Logf
	c, err := cluster.New(cfg)
	must(t, err)
	t.Cleanup(func() {
		c.Stop()
		for _, n := range c.Nodes {
			if complaint := n.Broken(); complaint != "" {
				t.Errorf("%s: its log says: %s", n.Name, complaint)
			}
		}
		if t.Failed() {
			t.Logf("directories and logs are kept in %s", c.Dir)
			return
		}
		must(t, c.Remove())
	})
	return c
}

// resume starts all nodes on the directories that they have, and waits until every tablet answers.
func resume(t *testing.T, c *cluster.Cluster) admin.Status {
	t.Helper()
	for _, n := range c.Nodes {
		must(t, n.Start())
	}
	ctx := step(t, "starting the nodes")
	for _, n := range c.Nodes {
		must(t, n.WaitReady(ctx))
	}
	return awaitTablets(t, c)
}

// awaitTablets waits until every tablet answers. Unless the machine's clock is synchronised, the tablets of an old recording would wait
// for minutes, so it confirms their time.
func awaitTablets(t *testing.T, c *cluster.Cluster) admin.Status {
	t.Helper()
	s, err := c.WaitStatus(step(t, "waiting for the tablets"), c.Nodes[0], func(s admin.Status) bool { return s.Nodes.Up == len(c.Nodes) && s.Tablets.Unavailable == 0 })
	must(t, err)
	if s.Time.Tablets > 0 {
		quord(t, c, c.Nodes[0], "set", "time", "now")
	}
	return s
}

// unpack gives the nodes the directories in an archive. They have new addresses, and find each other by --join.
func unpack(t *testing.T, c *cluster.Cluster, archive string) {
	t.Helper()
	compressed, err := os.ReadFile(archive)
	must(t, err)
	z, err := zstd.NewReader(bytes.NewReader(compressed))
	must(t, err)
	defer z.Close()
	tar := exec.Command("tar", "-x", "--no-same-owner", "-C", c.Dir)
	tar.Stdin = z
	if out, err := tar.CombinedOutput(); err != nil {
		t.Fatalf("unpack %s: %v\n%s", archive, err, out)
	}
	var peers []string
	for _, n := range c.Nodes {
		peers = append(peers, n.PeerAddr)
	}
	for _, n := range c.Nodes {
		n.Join(peers...)
	}
}

// quord runs a verb of today's binary that must succeed, and returns its output.
func quord(t *testing.T, c *cluster.Cluster, n *cluster.Node, args ...string) string {
	t.Helper()
	what := "quord " + strings.Join(args, " ")
	stdout, stderr, code, err := c.Quord(step(t, what), n, args...)
	must(t, err)
	if code != 0 {
		t.Fatalf("%s at %s: exit code %d\n%s%s", what, n.Name, code, stdout, stderr)
	}
	return string(stdout)
}

// connect returns a client of a database that lasts until the end of the test.
func connect(t *testing.T, n *cluster.Node, database int) *redis.Client {
	c := redis.NewClient(&redis.Options{Addr: n.Addr, DB: database, Protocol: 2, ReadTimeout: patience, WriteTimeout: patience})
	t.Cleanup(func() { must(t, c.Close()) })
	return c
}

// archiveCatchesUp waits until the archive can restore the present moment.
func archiveCatchesUp(t *testing.T, c *cluster.Cluster) {
	t.Helper()
	now := time.Now().UnixMilli()
	_, err := c.WaitStatus(step(t, "archiving without a gap"), c.Nodes[0], func(s admin.Status) bool {
		a := s.Backups.Archive
		return s.Backups.Latest != nil && a != nil && a.TimeMillis > now && a.GapMillis == 0
	})
	must(t, err)
}
