package e2e

import (
	"context"
	"errors"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"github.com/quorddb/quord/test/cluster"
	"github.com/quorddb/quord/test/workload"
)

// The cluster behaves like one machine. Clients use registers and counters through all nodes while processes are
// killed, paused and restarted; porcupine checks that the history is linearizable.
func TestHistoryUnderKills(t *testing.T) {
	t.Parallel()
	c := newCluster(t, cluster.Config{Nodes: 3})
	nodes := workload.NewNodes()
	t.Cleanup(func() { must(t, nodes.Close()) })
	for _, n := range c.Nodes {
		nodes.Add(n.Addr)
	}
	h := workload.NewHistory(nodes, "h:", 12)
	ctx, cancel := context.WithCancel(t.Context())
	var wg sync.WaitGroup
	var err error
	wg.Go(func() { err = h.Run(ctx, 6) })

	// The cluster is healthy before each fault, so that a majority always remains.
	for i := range 6 {
		victim, other := c.Nodes[i%3], c.Nodes[(i+1)%3]
		if i%2 == 0 {
			must(t, victim.Kill())
			awaitWrites(t, other, "after a kill")
			must(t, victim.Start())
		} else {
			must(t, victim.Pause())
			awaitWrites(t, other, "during a pause")
			must(t, victim.Resume())
		}
		must(t, victim.WaitReady(within(t, 30*time.Second, "being ready again")))
		healthy(t, c, other, 3, time.Minute)
	}
	cancel()
	wg.Wait()
	must(t, err)
	t.Log(h.Summary())
	must(t, h.Check(2*time.Minute, filepath.Join(c.Dir, "history.html")))
}

// Clients with their default retries see the same, at a node that stays up. The other nodes fail one at a time, and then
// together for longer than a client waits.
func TestHistoryWithDefaultRetries(t *testing.T) {
	c := newCluster(t, cluster.Config{Nodes: 3})
	stays := c.Nodes[0]
	nodes := workload.NewDefaultNodes(stays.Addr)
	t.Cleanup(func() { must(t, nodes.Close()) })
	h, counters := workload.NewHistory(nodes, "h:", 12), workload.NewCounters(nodes, "c:", 12)
	ctx, cancel := context.WithCancel(t.Context())
	var wg sync.WaitGroup
	var errs [2]error
	wg.Go(func() { errs[0] = h.Run(ctx, 4) })
	wg.Go(func() { errs[1] = counters.Run(ctx, 4) })

	must(t, c.Nodes[1].Kill())
	awaitWrites(t, stays, "after a kill")
	must(t, c.Nodes[1].Start())
	healthy(t, c, stays, 3, time.Minute)
	must(t, c.Nodes[1].Pause())
	awaitWrites(t, stays, "during a pause")
	must(t, c.Nodes[2].Pause())
	probe := workload.NewClient(stays.Addr, 1)
	defer probe.Close()
	for i := range 2 { // each takes the node's timeout
		if probe.Set(ctx, key("minority", i), "x", 0).Err() == nil {
			t.Error("a write is acknowledged without a majority")
		}
	}
	must(t, c.Nodes[1].Resume())
	must(t, c.Nodes[2].Resume())
	awaitWrites(t, stays, "after the pauses")
	cancel()
	wg.Wait()
	must(t, errors.Join(errs[:]...))
	t.Log(h.Summary(), counters.Tally())
	must(t, counters.Verify(within(t, time.Minute, "reading the counters"), stays.Addr))
	must(t, h.Check(2*time.Minute, filepath.Join(c.Dir, "history.html")))
}

// awaitWrites waits until keys in many tablets can be written through n, so every failed leader has been replaced.
func awaitWrites(t *testing.T, n *cluster.Node, when string) {
	t.Helper()
	ctx := within(t, 30*time.Second, "writing everywhere "+when)
	conn := workload.NewClient(n.Addr, 1)
	defer conn.Close()
	for i := range 2 * tablets {
		for {
			err := conn.Set(ctx, key("probe", i), "x", 0).Err()
			if err == nil {
				break
			}
			if workload.OutcomeOf(err) == workload.Unexpected || ctx.Err() != nil {
				t.Fatalf("SET through %s %s: %v\n%s", n.Name, when, err, n.Tail(20))
			}
		}
	}
}
