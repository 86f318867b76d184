package e2e

import (
	"bufio"
	"context"
	"encoding/json"
	"io"
	"os"
	"os/exec"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/quorddb/quord/internal/base/short"
	"github.com/quorddb/quord/test/cluster"
)

// Locks, rate limiters, caches and job queues written for Redis work in Quord. Most of them depend on scripts.
func TestProgramsWithScripts(t *testing.T) {
	t.Parallel()
	installPrograms(within(t, 3*time.Minute, "installing the programs"), t)
	c := newCluster(t, cluster.Config{Nodes: 3})
	run(within(t, time.Minute, "locks.js"), t, c, "node", "programs/locks.js")
	// These libraries use keys of several slots in one transaction or script.
	run(within(t, time.Minute, "queues.py"), t, c, "/usr/bin/python3", "programs/queues.py")
}

// Immich warns that no jobs will run unless BullMQ finds a worker.
func TestBullMQFindsItsWorkersAtAllNodes(t *testing.T) {
	t.Parallel()
	installPrograms(within(t, 3*time.Minute, "installing the programs"), t)
	run(within(t, time.Minute, "workers.js"), t, newCluster(t, cluster.Config{Nodes: 3}), "node", "programs/workers.js")
}

// A worker of BullMQ removes 30,000 completed jobs in one script.
func TestAScriptRemovesManyJobs(t *testing.T) {
	t.Parallel()
	installPrograms(within(t, 3*time.Minute, "installing the programs"), t)
	run(within(t, 5*time.Minute, "retention.js"), t, newCluster(t, cluster.Config{Nodes: 1, Flags: []string{"--request-timeout", "60s"}}), "node", "programs/retention.js")
}

// run executes a program with the addresses of the nodes as its arguments.
func run(ctx context.Context, t *testing.T, c *cluster.Cluster, interpreter, program string) {
	t.Helper()
	begun := time.Now()
	out, err := exec.CommandContext(ctx, interpreter, append([]string{program}, c.Addresses()...)...).CombinedOutput()
	if err != nil {
		t.Errorf("%s: %v\n%s", program, err, out)
	}
	t.Logf("%s has taken %s", program, took(begun))
}

// A job queue of BullMQ completes each job once, although the node that leads its keys is killed meanwhile.
func TestJobsAreDoneAmongFailures(t *testing.T) {
	t.Parallel()
	installPrograms(within(t, 3*time.Minute, "installing the programs"), t)
	c := newCluster(t, cluster.Config{Nodes: 3})
	ctx := within(t, 90*time.Second, "finishing the jobs")
	cmd := exec.CommandContext(ctx, "node", append([]string{"programs/jobs.js", "{jobs}"}, c.Addresses()...)...)
	cmd.Stderr = os.Stderr
	out, err := cmd.StdoutPipe()
	must(t, err)
	must(t, cmd.Start())
	last := killLeaderAt(ctx, t, c, "{jobs}:mail:wait", "half", out)
	if err := cmd.Wait(); err != nil {
		t.Fatalf("jobs.js: %v", err)
	}
	var result struct {
		Jobs   int
		Errors []string
	}
	must(t, json.Unmarshal([]byte(last), &result))
	t.Logf("%+v", result)
}

// A job queue of RQ runs each job once, although the node that leads its keys is killed meanwhile.
func TestPythonJobsAreDoneOnceAmongFailures(t *testing.T) {
	t.Parallel()
	c := newCluster(t, cluster.Config{Nodes: 3, Tablets: 16}) // RQ uses keys of several slots in one transaction
	ctx := within(t, 4*time.Minute, "finishing the jobs")
	leader := leaderOf(ctx, t, c, "rq:queue:count")
	args := []string{"programs/rq_jobs.py"}
	for _, n := range c.Nodes {
		if n != leader {
			args = append(args, n.Addr)
		}
	}
	cmd := exec.CommandContext(ctx, "/usr/bin/python3", append(args, "90")...)
	cmd.Stderr = os.Stderr
	out, err := cmd.StdoutPipe()
	must(t, err)
	must(t, cmd.Start())
	killLeaderAt(ctx, t, c, "rq:queue:count", "third", out)
	if err := cmd.Wait(); err != nil {
		t.Fatalf("rq_jobs.py: %v", err)
	}
}

// leaderOf returns the node that leads a key.
func leaderOf(ctx context.Context, t *testing.T, c *cluster.Cluster, key string) *cluster.Node {
	t.Helper()
	leader, _, err := c.Leader(ctx, key)
	must(t, err)
	return leader
}

// killLeaderAt kills the leader of a key when a program prints the given line, and starts it again. It returns the last line.
func killLeaderAt(ctx context.Context, t *testing.T, c *cluster.Cluster, key, line string, out io.Reader) (last string) {
	t.Helper()
	killed := false
	for lines := bufio.NewScanner(out); lines.Scan(); {
		if last = lines.Text(); last == line {
			killed = true
			leader := leaderOf(ctx, t, c, key)
			must(t, leader.Kill())
			must(t, leader.Start())
		}
	}
	if !killed {
		t.Errorf("no node was killed: the program has not printed %q", line)
	}
	return last
}

// installing lets one test at a time install the programs.
var installing sync.Mutex

// installPrograms installs the npm packages that the programs in the directory programs need, unless they are there.
func installPrograms(ctx context.Context, t *testing.T) {
	t.Helper()
	installPackages(ctx, t, "programs")
}

// installPackages installs the npm packages of a directory, unless they are there.
func installPackages(ctx context.Context, t *testing.T, dir string) {
	t.Helper()
	short.Skip(t, short.Program)
	installing.Lock()
	defer installing.Unlock()
	lock, err := os.ReadFile(dir + "/package-lock.json")
	must(t, err)
	installed := dir + "/node_modules/installed.json"
	if old, err := os.ReadFile(installed); err == nil && slices.Equal(old, lock) {
		return
	}
	cmd := exec.CommandContext(ctx, "npm", "ci", "--no-audit", "--no-fund")
	cmd.Dir = dir
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("install the npm packages of test/e2e/%s: %v\n%s", dir, err, out)
	}
	must(t, os.WriteFile(installed, lock, 0o644))
}
