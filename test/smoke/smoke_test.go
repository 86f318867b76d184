package smoke

import (
	"context"
	"os"
	"sync"
	"testing"
	"time"

	"github.com/quorddb/quord/internal/base/admin"
	"github.com/quorddb/quord/test/cluster"
	"github.com/quorddb/quord/test/workload"
)

const (
	// patience only ends a test that hangs. A quiet machine needs a few seconds.
	patience = 5 * time.Minute
	// increments is the number of writes that must be acknowledged in each phase.
	increments = 500
)

func TestMain(m *testing.M) {
	workload.Quiet()
	os.Exit(cluster.RunTests(m.Run))
}

// Clients go on when the leader is killed with -9. No acknowledged write is lost or doubled, no read goes back, and the
// killed node returns from its directory.
func TestLeaderIsKilledUnderLoad(t *testing.T) {
	c := newCluster(t)
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	must(t, c.StartAll(ctx))

	nodes := workload.NewNodes(c.Addresses()...)
	defer nodes.Close()
	counters := workload.NewCounters(nodes, "count:", 8)
	load, endLoad := context.WithCancel(ctx)
	var clients sync.WaitGroup
	clients.Go(func() { _ = counters.Run(load, 8) }) // Verify reports its errors
	stop := func() { endLoad(); clients.Wait() }
	defer stop()

	awaitIncrements(ctx, t, counters, "with three nodes")
	victim := leader(ctx, t, c)
	must(t, victim.Kill())
	awaitIncrements(ctx, t, counters, "after the kill")
	must(t, victim.Start())
	_, err := c.WaitHealthy(ctx, victim, func(s admin.Status) bool { return s.Nodes.Up == 3 })
	must(t, err)
	awaitIncrements(ctx, t, counters, "after the return")

	stop()
	for _, n := range c.Nodes {
		must(t, counters.Verify(ctx, n.Addr))
		if complaint := n.Broken(); complaint != "" {
			t.Errorf("the log of %s says: %s", n.Name, complaint)
		}
	}
}

// newCluster prepares three nodes with one tablet. Their files stay if the test fails.
func newCluster(t *testing.T) *cluster.Cluster {
	t.Helper()
	c, err := cluster.New(cluster.Config{Nodes: 3, Tablets: 1})
	must(t, err)
	t.Cleanup(func() {
		c.Stop()
		if t.Failed() {
			t.Logf("directories and logs are kept in %s", c.Dir)
			return
		}
		must(t, c.Remove())
	})
	return c
}

// leader waits until the tablet has a leader, and returns it.
func leader(ctx context.Context, t *testing.T, c *cluster.Cluster) *cluster.Node {
	t.Helper()
	for {
		n, _, err := c.Leader(ctx, "count:0")
		if err == nil {
			return n
		}
		if workload.Sleep(ctx, 50*time.Millisecond) != nil {
			t.Fatalf("find the leader: %v", err)
		}
	}
}

func awaitIncrements(ctx context.Context, t *testing.T, counters *workload.Counters, phase string) {
	t.Helper()
	want := counters.Tally().Acked + increments
	for counters.Tally().Acked < want {
		must(t, counters.Err())
		if workload.Sleep(ctx, 10*time.Millisecond) != nil {
			t.Fatalf("writes have stopped %s: %s", phase, counters.Tally())
		}
	}
	t.Logf("%s: %s", phase, counters.Tally())
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
