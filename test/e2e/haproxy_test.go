package e2e

import (
	"fmt"
	"net/http"
	"sync"
	"testing"
	"time"

	"github.com/quorddb/quord/test/cluster"
	"github.com/redis/go-redis/v9"
)

// preferLeader is the variable with which deploy/haproxy.cfg sends new connections to the only leader.
const preferLeader = "PREFER_LEADER=yes"

// Clients would be refused at a full leader, while the other nodes are empty.
func TestHAProxyUsesTheRoomOfAllNodes(t *testing.T) {
	t.Parallel()
	c := newCluster(t, cluster.Config{Tablets: 1, Flags: []string{"--max-clients", "100"}})
	ctx := within(t, 3*time.Minute, "the test")
	burst := func(addr string, connections int) (reached map[string]int) {
		var mu sync.Mutex
		var clients sync.WaitGroup
		reached = map[string]int{}
		for range connections {
			db := redis.NewClient(&redis.Options{Addr: addr, PoolSize: 1, MaxRetries: -1, DialTimeout: time.Minute, ReadTimeout: time.Minute})
			t.Cleanup(func() { db.Close() })
			clients.Go(func() {
				node := "refused"
				if connection, err := db.ClientInfo(ctx).Result(); err == nil {
					node = connection.LAddr
				}
				mu.Lock()
				defer mu.Unlock()
				reached[node]++
			})
		}
		clients.Wait()
		return reached
	}
	if reached := burst(startHAProxy(t, c.Nodes), 180); reached["refused"] > 0 {
		t.Errorf("the connections have reached %v", reached)
	}
	for _, n := range c.Nodes { // with more than half of its connections, the leader asks for no further ones
		burst(n.Addr, 51)
		awaitPage(t, n, "/leadingz?room", http.StatusServiceUnavailable)
	}
}

// On request, new connections through HAProxy reach the leader of the only tablet. They outlive its leadership, and spread once several
// nodes lead.
func TestHAProxyFindsTheLeader(t *testing.T) {
	t.Parallel()
	f := newFailoverCluster(t)
	ctx := within(t, 3*time.Minute, "the test")
	awaitPage(t, f.victim, "/leadingz", http.StatusOK)
	addr := startHAProxy(t, f.Nodes, preferLeader)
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
