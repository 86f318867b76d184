package e2e

import (
	"context"
	"sync"
	"testing"
	"time"

	"github.com/quorddb/quord/test/cluster"
	"github.com/quorddb/quord/test/workload"
)

// MSET, FLUSHALL and MULTI are atomic. One client writes 3,000 keys at once while others read them one after the other,
// at the leader and through other nodes. The test needs no faults.
func TestAtomicWritesAreSeenWhole(t *testing.T) {
	t.Parallel()
	for name, nodes := range map[string]int{"one node": 1, "three nodes": 3} {
		t.Run(name, func(t *testing.T) {
			c := newCluster(t, cluster.Config{Nodes: nodes, Tablets: 1})
			through := workload.NewNodes()
			t.Cleanup(func() { must(t, through.Close()) })
			for _, n := range c.Nodes {
				through.Add(n.Addr)
			}
			b := workload.NewBatches(through, "b")
			b.Alone = true
			ctx, cancel := context.WithCancel(t.Context())
			defer cancel()
			var wg sync.WaitGroup
			var err error
			wg.Go(func() { err = b.Run(ctx, 6) })
			const reads = 40_000
			limit := within(t, 2*time.Minute, "reading")
			for b.Reads() < reads && b.Err() == nil {
				must(t, workload.Sleep(limit, 10*time.Millisecond))
			}
			cancel()
			wg.Wait()
			must(t, err)
			t.Logf("%d reads", b.Reads())
		})
	}
}
