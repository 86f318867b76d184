//go:build soak

package overload

import (
	"context"
	"flag"
	"fmt"
	"net"
	"os"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/quorddb/quord/test/cluster"
)

var (
	maxClients = flag.Int("writers", 10_000, "--max-clients of the nodes, and the number of writers")
	pipelines  = flag.Int("pipelines", 3, "pipelines of each writer")
)

const (
	memory = 256 << 20
	// fewWriters reach a node's best rate. Many writers must have leastShare of it.
	fewWriters = 50
	leastShare = 0.7
	// slowSync is added to each sync of a slow follower.
	slowSync = 50 * time.Millisecond
)

// memoryBound is the bound for --memory. It holds for any number of writers.
const memoryBound int64 = memory*5/4 + 64e6

func TestMain(m *testing.M) {
	os.Exit(cluster.RunTests(m.Run))
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// start starts a cluster that ends with the test. After a failure it keeps the directories and logs.
func start(t *testing.T, nodes int, flags ...string) (context.Context, *cluster.Cluster) {
	t.Helper()
	_, err := cluster.Binary() // before the deadline begins
	must(t, err)
	ctx, cancel := context.WithTimeout(t.Context(), 15*time.Minute)
	t.Cleanup(cancel)
	c, err := cluster.Start(ctx, cluster.Config{Nodes: nodes, Flags: flags})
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
	return ctx, c
}

// The first thing that people try with many connections works on a default node. redis-benchmark fails at the first error.
func TestRedisBenchmarkWith2000Connections(t *testing.T) {
	ctx, c := start(t, 1)
	host, port, _ := net.SplitHostPort(c.Nodes[0].Addr)
	out, err := exec.CommandContext(ctx, "redis-benchmark", "-h", host, "-p", port, "-c", "2000", "-t", "set", "--csv").CombinedOutput()
	if err != nil || !strings.Contains(string(out), `"SET",`) || strings.Contains(string(out), "Error") {
		t.Errorf("redis-benchmark: %v\n%s", err, out)
	}
}

// Writers beyond a cluster's capacity wait, as in Redis. They get no errors, and cost neither much speed nor memory beyond the bound.
func TestAsManyWritersAsMaxClients(t *testing.T) {
	for _, tc := range []struct {
		name         string
		nodes        int
		slowFollower bool
	}{{"one node", 1, false}, {"three nodes", 3, false}, {"a slow follower", 3, true}} {
		t.Run(tc.name, func(t *testing.T) {
			ctx, c := start(t, tc.nodes, "--memory", strconv.Itoa(memory), "--max-clients", strconv.Itoa(*maxClients))
			if tc.slowFollower {
				slowDownAFollower(ctx, t, c)
			}
			// The few write before and after the many, so that a change of the machine's speed distorts little.
			total := *maxClients * *pipelines
			few := connect(ctx, t, c.Addresses(), fewWriters)
			before := write(t, c, few, total/2)
			others := connect(ctx, t, c.Addresses(), *maxClients-fewWriters)
			many := write(t, c, slices.Concat(few, others), total)
			disconnect(others)
			after := write(t, c, few, total-total/2)

			best := 2 / (1/before + 1/after)
			if many < leastShare*best {
				t.Errorf("%d writers have %.2f of the rate of %d, want at least %.2f", *maxClients, many/best, fewWriters, leastShare)
			}
			for i, n := range c.Nodes {
				if err := few[i].checkCounters(2 * total); err != nil {
					t.Errorf("%s: %v", n.Name, err)
				}
				peak, err := cluster.ProcessField(fmt.Sprintf("/proc/%d/status", n.PID()), "VmHWM:")
				must(t, err)
				t.Logf("%s has taken %d MB", n.Name, peak<<10/1e6)
				if peak<<10 > memoryBound {
					t.Errorf("%s has taken %d bytes, want at most %d", n.Name, peak<<10, memoryBound)
				}
			}
		})
	}
}

// slowDownAFollower restarts a node that does not lead the cluster's tablet, with a slow disk.
func slowDownAFollower(ctx context.Context, t *testing.T, c *cluster.Cluster) {
	t.Helper()
	_, n, err := c.Leader(ctx, "counter:0")
	must(t, err)
	must(t, n.Terminate(ctx))
	n.SyncDelay = slowSync
	must(t, n.Start())
	must(t, n.WaitReady(ctx))
	_, err = c.WaitHealthy(ctx, n, nil)
	must(t, err)
}
