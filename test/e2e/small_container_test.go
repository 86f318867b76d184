package e2e

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/quorddb/quord/test/cluster"
	"github.com/redis/go-redis/v9"
)

// The kernel would kill a node in the smallest container when several clients send large commands at once.
func TestLargeCommandsInASmallContainer(t *testing.T) {
	t.Parallel()
	c, err := cluster.New(cluster.Config{Nodes: 1, Replicas: 1})
	must(t, err)
	t.Cleanup(func() { must(t, c.Remove()) })
	n := c.Nodes[0]
	remove, err := n.LimitMemory(128 << 20)
	if err != nil {
		t.Skipf("needs the right to make a control group for memory: %v", err)
	}
	t.Cleanup(func() {
		c.Stop()
		must(t, remove())
	})
	ctx := within(t, 5*time.Minute, "the test")
	must(t, c.StartAll(ctx))
	db := redis.NewClient(&redis.Options{Addr: n.Addr, PoolSize: 12, MaxRetries: -1, ReadTimeout: time.Minute})
	defer db.Close()

	huge := make([]byte, 30e6)
	_, _ = rand.NewChaCha8([32]byte{}).Read(huge) // it never fails
	value := huge[:6e6]
	for _, load := range []struct {
		clients, times int
		command        func(key string) []any
	}{
		{4, 2, func(key string) []any { return []any{"SET", key, value} }},
		{4, 1, func(key string) []any { return []any{"EVAL", "return #ARGV[1]", 1, key, value} }},
		{12, 1, func(string) []any { return []any{"ECHO", value} }},
	} {
		var clients sync.WaitGroup
		var answered atomic.Int64
		for i := range load.clients {
			clients.Go(func() {
				for range load.times {
					switch err := db.Do(ctx, load.command(fmt.Sprint("key", i))...).Err(); {
					case err == nil:
						answered.Add(1)
					case !redis.HasErrorPrefix(err, "TRYAGAIN"):
						t.Errorf("%s: %v", load.command("")[0], err)
					}
				}
			})
		}
		if clients.Wait(); answered.Load() == 0 || !n.Running() {
			t.Fatalf("%s has got %d replies, and the node runs: %t", load.command("")[0], answered.Load(), n.Running())
		}
	}
	if err := db.Do(ctx, "MSET", "a", huge, "b", huge).Err(); err == nil || !strings.Contains(err.Error(), "the machine's memory") {
		t.Errorf("a command of half the container: %v", err)
	}
}
