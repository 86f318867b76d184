package e2e

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/quorddb/quord/internal/base/admin"
	"github.com/quorddb/quord/test/cluster"
)

// A cluster of three nodes has one tablet. A fourth node gets a part of the data, because the tablet is split. Afterwards an
// operator changes the number of replicas. Everything stays readable.
func TestGrowth(t *testing.T) {
	t.Parallel()
	c := idleCluster(t, cluster.Config{Nodes: 3})
	ctx := within(t, 3*time.Minute, "growing")
	must(t, c.StartAll(ctx))
	store(ctx, t, c.Nodes[0], "before", 300)
	ring, err := c.Ring(ctx, c.Nodes[0])
	must(t, err)
	if ring.Tablets != 1 {
		t.Errorf("three nodes have %d tablets, want 1", ring.Tablets)
	}

	fourth, err := c.Add()
	must(t, err)
	must(t, fourth.Start())
	must(t, fourth.WaitReady(ctx))
	awaitRing(t, c, c.Nodes[0], func(ring admin.Ring) error {
		for _, n := range ring.Nodes {
			if n.Holds == 0 || n.Holds == 8 {
				return fmt.Errorf("a node holds %d of 8 tablets", n.Holds)
			}
		}
		if ring.Tablets != 8 || len(ring.Nodes) != 4 {
			return fmt.Errorf("%d nodes have %d tablets, want 4 with 8", len(ring.Nodes), ring.Tablets)
		}
		return nil
	})
	healthy(t, c, c.Nodes[1], 4, time.Minute)

	if said := quord(ctx, t, c, "set", "replicas", "4", "--dry-run"); !strings.Contains(said, "each tablet would get 4 instead of 3 replicas") {
		t.Errorf("quord set replicas 4 --dry-run: %s", said)
	}
	for _, replicas := range []int{4, 1, 3} {
		quord(ctx, t, c, "set", "replicas", fmt.Sprint(replicas))
		for i := range 30 {
			var at admin.Lookup
			until(ctx, t, func() bool { // a node may not have heard of the latest replicas
				at, err = c.Lookup(ctx, c.Nodes[i%4], key("before", i))
				must(t, err)
				return len(at.Replicas) == replicas
			}, func() string { return fmt.Sprintf("%q has replicas %v, want %d", at.Key, at.Replicas, replicas) })
		}
		for _, n := range c.Nodes {
			stored(ctx, t, n, "before", 300)
		}
	}
}
