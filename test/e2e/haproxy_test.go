package e2e

import (
	"fmt"
	"net/http"
	"testing"
	"time"

	"github.com/quorddb/quord/test/cluster"
	"github.com/redis/go-redis/v9"
)

// Through HAProxy, new connections reach the leader of the only tablet, as Nchan needs for its two. They outlive its leadership, and
// spread once several nodes lead.
func TestHAProxyFindsTheLeader(t *testing.T) {
	t.Parallel()
	f := newFailoverCluster(t)
	ctx := within(t, 3*time.Minute, "the test")
	awaitPage(t, f.victim, "/leadingz", http.StatusOK)
	addr := startHAProxy(t, f.Nodes)
	connect := func() (c *redis.Client, connection *redis.ClientInfo) {
		c = redis.NewClient(&redis.Options{Addr: addr, Password: applicationPassword, PoolSize: 1, MaxRetries: -1})
		connection, err := c.ClientInfo(ctx).Result()
		must(t, err)
		return c, connection
	}
	var reached map[string]int
	reach := func() map[string]int {
		reached = map[string]int{}
		for range 20 {
			c, connection := connect()
			reached[connection.LAddr]++
			must(t, c.Close())
		}
		return reached
	}
	awaitOnly := func(n *cluster.Node) {
		t.Helper()
		until(ctx, t, func() bool { return reach()[n.Addr] == 20 }, func() string { return fmt.Sprint(reached) })
	}
	awaitOnly(f.victim)
	kept, before := connect()
	defer kept.Close()

	next := f.others()[0]
	must(t, next.Kill())
	next.Env = append(next.Env, "QUORD_ZONE=near")
	must(t, next.Start())
	must(t, next.WaitReady(ctx))
	until(ctx, t, func() bool { return f.Do(ctx, next, "set", "leader-zones", "near") == nil }, func() string { return "the zone is unknown" })
	awaitOnly(next)
	if after, err := kept.ClientInfo(ctx).Result(); err != nil || after.Addr != before.Addr {
		t.Errorf("the connection to the former leader has ended: %v", err)
	}

	must(t, f.Do(ctx, next, "set", "leader-zones", "any"))
	must(t, f.Do(ctx, next, "split", "0"))
	until(ctx, t, func() bool { return len(reach()) == 3 }, func() string { return fmt.Sprint(reached) })
}
