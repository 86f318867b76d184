package e2e

import (
	"context"
	"fmt"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/quorddb/quord/internal/base/admin"
	"github.com/quorddb/quord/test/cluster"
	"github.com/quorddb/quord/test/workload"
)

// A cluster of three nodes has one tablet. With little data, a fourth node is no reason for a split, and the status says
// so. With a fifth one and load, all get a part of the data. Afterwards an operator changes the number of replicas. Everything stays readable.
func TestGrowth(t *testing.T) {
	t.Parallel()
	c := idleCluster(t, cluster.Config{Nodes: 3})
	ctx := within(t, 5*time.Minute, "growing")
	must(t, c.StartAll(ctx))
	store(ctx, t, c.Nodes[0], "before", 300)
	ring, err := c.Ring(ctx, c.Nodes[0])
	must(t, err)
	if ring.Tablets != 1 {
		t.Errorf("three nodes have %d tablets, want 1", ring.Tablets)
	}

	join(ctx, t, c)
	var said string
	until(ctx, t, func() bool { // the node has to know the leader's reason, and the cluster to be healthy
		said = quord(ctx, t, c, "status")
		return strings.Contains(said, "holds no data: tablet 0 stays whole, because it has too little data and load") && strings.Contains(said, "`quord split 0`")
	}, func() string { return "quord status with four nodes:\n" + said })

	join(ctx, t, c)
	db := client(t, c.Nodes[0])
	until(ctx, t, func() bool { // each of the three rounds of splits needs half a minute of load
		must(t, loadToSpread(ctx, db))
		ring, err = c.Ring(ctx, c.Nodes[0])
		return err == nil && ring.Tablets >= 8
	}, func() string { return fmt.Sprintf("five nodes under load have %d tablets", ring.Tablets) })
	awaitRing(t, c, c.Nodes[0], func(ring admin.Ring) error {
		for _, n := range ring.Nodes {
			if n.Holds == 0 || n.Holds == 8 {
				return fmt.Errorf("a node holds %d of 8 tablets", n.Holds)
			}
		}
		if ring.Tablets != 8 || len(ring.Nodes) != 5 {
			return fmt.Errorf("%d nodes have %d tablets, want 5 with 8", len(ring.Nodes), ring.Tablets)
		}
		return nil
	})
	healthy(t, c, c.Nodes[1], 5, time.Minute)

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

// join adds a node, and waits until it is ready.
func join(ctx context.Context, t *testing.T, c *cluster.Cluster) *cluster.Node {
	t.Helper()
	n, err := c.Grow()
	must(t, err)
	must(t, n.WaitReady(ctx))
	return n
}

// Both ways of doc/members.md to replace a machine leave the one tablet of three nodes whole.
func TestReplacingMachinesSplitsNothing(t *testing.T) {
	t.Parallel()
	c := newCluster(t, cluster.Config{Nodes: 3, Tablets: 1})
	ctx := within(t, 4*time.Minute, "replacing two machines")
	store(ctx, t, c.Nodes[2], "k", 300)
	for i, old := range c.Nodes[:2] {
		fresh := join(ctx, t, c)
		// The leader has decided about a split by the time it gives a reason.
		_, err := c.WaitHealthy(ctx, fresh, func(s admin.Status) bool {
			return s.Tablets.Total > 1 || s.EmptyNodes != nil && strings.Contains(s.EmptyNodes.Why, "stays whole")
		})
		must(t, err)
		awaitExpendable(ctx, t, old)
		if i == 0 {
			verb(t, c, old, 0, "leave")
		} else {
			id := idOf(t, c, fresh, old)
			must(t, old.Kill())
			_, err := c.WaitStatus(ctx, fresh, func(s admin.Status) bool { return s.Nodes.Down == 1 && s.Tablets.Unavailable == 0 })
			must(t, err)
			until(ctx, t, func() bool {
				_, _, code, err := c.Quord(ctx, fresh, "replace", id)
				return err == nil && code == 0
			}, func() string { return "the dead node cannot be replaced" })
		}
		s, err := c.WaitHealthy(ctx, fresh, func(s admin.Status) bool { return s.Nodes == admin.NodeCounts{Up: 3} })
		must(t, err)
		if s.Tablets.Total != 1 || s.EmptyNodes != nil {
			t.Fatalf("after replacement %d: %d tablets, and these nodes hold nothing: %+v", i, s.Tablets.Total, s.EmptyNodes)
		}
		stored(ctx, t, fresh, "k", 300)
	}
}

// Load alone splits a tablet, also if it consists of reads that the leader answers under its lease. The client sees no error.
func TestLoadSplitsATablet(t *testing.T) {
	t.Parallel()
	c := newCluster(t, cluster.Config{Nodes: 3, Tablets: 1, Tags: []string{"testload"}})
	ctx := within(t, 3*time.Minute, "a split by load")
	store(ctx, t, c.Nodes[0], "k", 300)
	db := client(t, leaderOf(ctx, t, c, key("k", 0)))
	for tablets := 1; tablets == 1; {
		for range 50 {
			_, err := db.Pipelined(ctx, func(p redis.Pipeliner) error {
				for i := range 2000 {
					p.Exists(ctx, strconv.Itoa(i))
				}
				return nil
			})
			must(t, err)
		}
		s, err := c.Status(ctx, c.Nodes[0])
		must(t, err)
		tablets = s.Tablets.Total
	}
	stored(ctx, t, c.Nodes[1], "k", 300)
}

// loadToSpread pauses, and reads many keys. If it is called all the time, that is enough load for splits in favour of further nodes.
func loadToSpread(ctx context.Context, db *redis.Client) error {
	if err := workload.Sleep(ctx, 400*time.Millisecond); err != nil {
		return err
	}
	_, err := db.Pipelined(ctx, func(p redis.Pipeliner) error {
		for i := range 5000 {
			p.Exists(ctx, strconv.Itoa(i))
		}
		return nil
	})
	return err
}
