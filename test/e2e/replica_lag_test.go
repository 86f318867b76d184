package e2e

import (
	"strconv"
	"testing"
	"time"

	"github.com/quorddb/quord/test/cluster"
)

// A program that writes at the master and reads at a replica, as Redisson does, need not wait for a heartbeat to see its write.
func TestAQuietReplicaNeedsNoHeartbeat(t *testing.T) {
	t.Parallel()
	const writes, heartbeat = 30, 500 * time.Millisecond
	c := newCluster(t, cluster.Config{Nodes: 3, Tablets: 1})
	ctx := within(t, time.Minute, "reads at a replica")
	leader, follower := leaderOf(ctx, t, c, "k"), c.Nodes[0]
	if follower == leader {
		follower = c.Nodes[1]
	}
	writer, reader := client(t, leader), client(t, follower).Conn()
	defer reader.Close()
	must(t, reader.ReadOnly(ctx).Err())
	var lag time.Duration
	stale := 0
	for i := range writes {
		must(t, writer.Set(ctx, "k", i, 0).Err())
		written := time.Now()
		if reader.Get(ctx, "k").Val() != strconv.Itoa(i) {
			stale++
		}
		for reader.Get(ctx, "k").Val() != strconv.Itoa(i) {
			must(t, ctx.Err())
		}
		lag += time.Since(written)
	}
	t.Logf("%d of %d reads were stale; a write was read after %v on average", stale, writes, lag/writes)
	if lag/writes > heartbeat/2 { // a replica that waits for heartbeats takes a whole one for each write
		t.Errorf("the replica is %v behind on average", lag/writes)
	}
}
