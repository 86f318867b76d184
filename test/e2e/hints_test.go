package e2e

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/quorddb/quord/internal/base/admin"
	"github.com/quorddb/quord/test/cluster"
	"github.com/redis/go-redis/v9"
)

// The last node of three takes writes of an ordinary client, is killed too, and loses none of them. The operator sees that they wait.
func TestWritesWithoutAMajority(t *testing.T) {
	t.Parallel()
	c := newCluster(t, cluster.Config{Nodes: 3, Tablets: 4})
	ctx, last := within(t, 3*time.Minute, "the test"), c.Nodes[0]
	must(t, c.Do(ctx, last, "keyspace", "set", "cart:", "--writable", "always"))
	pool := redis.NewClient(&redis.Options{Addr: last.Addr})
	defer pool.Close()
	program := pool.Conn() // WAIT concerns one connection
	defer program.Close()
	must(t, c.Nodes[1].Kill())
	must(t, c.Nodes[2].Kill())
	_, err := c.WaitStatus(ctx, last, func(s admin.Status) bool { return s.Nodes.Up == 1 })
	must(t, err)

	const carts = 100
	_, err = program.Pipelined(ctx, func(p redis.Pipeliner) error {
		for i := range carts {
			p.HIncrBy(ctx, fmt.Sprint("cart:", i), "apples", 2)
			p.SAdd(ctx, "cart:all", i)
			p.Expire(ctx, fmt.Sprint("cart:", i), time.Hour)
		}
		return nil
	})
	must(t, err)
	if n, err := program.SCard(ctx, "cart:all").Result(); n != carts {
		t.Errorf("SCARD without a leader: %d, %v", n, err)
	}
	if n, err := program.Wait(ctx, 1, 50*time.Millisecond).Result(); n != 0 || err != nil {
		t.Errorf("WAIT with hints: %d, %v", n, err)
	}
	if s, err := c.Status(ctx, last); s.WaitingHints != 3*carts {
		t.Errorf("the status counts %d hints: %v", s.WaitingHints, err)
	}
	if page, code, err := last.HTTP(ctx, "/metrics"); code != http.StatusOK || !strings.Contains(string(page), fmt.Sprintf("\nquord_hints_waiting %d\n", 3*carts)) {
		t.Errorf("/metrics lacks the hints: %d, %v", code, err)
	}

	must(t, last.Kill())
	for _, n := range c.Nodes {
		must(t, n.Start())
	}
	for _, n := range c.Nodes {
		must(t, n.WaitReady(ctx))
	}
	healthy(t, c, last, 3, time.Minute)
	other := client(t, c.Nodes[1])
	for i := range carts {
		key := fmt.Sprint("cart:", i)
		if n, ttl := other.HGet(ctx, key, "apples").Val(), other.TTL(ctx, key).Val(); n != "2" || ttl < 50*time.Minute || ttl > time.Hour {
			t.Fatalf("%s has %q apples, and a TTL of %v", key, n, ttl)
		}
	}
	if n, err := other.SCard(ctx, "cart:all").Result(); n != carts {
		t.Errorf("SCARD after the merge: %d, %v", n, err)
	}
}

// A node misses a write while it is down. It starts alone, takes a later write, and starts again before the merge.
func TestAWriteAfterARestartWithoutALeaderStands(t *testing.T) {
	t.Parallel()
	c := newCluster(t, cluster.Config{Nodes: 3, Tablets: 1})
	ctx, alone, other := within(t, 3*time.Minute, "the test"), c.Nodes[0], c.Nodes[1]
	must(t, c.Do(ctx, alone, "keyspace", "set", "cart:", "--writable", "always"))
	set := func(at *cluster.Node, value string) {
		t.Helper()
		var err error
		conn := redis.NewClient(&redis.Options{Addr: at.Addr})
		defer conn.Close()
		until(ctx, t, func() bool { err = conn.Set(ctx, "cart:v", value, 0).Err(); return err == nil }, func() string { return fmt.Sprint(err) })
	}
	set(alone, "first")
	must(t, alone.Kill())
	for down := time.Now(); time.Since(down) < 5*time.Second; { // longer than the node will run
		set(other, "early")
	}
	must(t, other.Kill())
	must(t, c.Nodes[2].Kill())
	must(t, alone.Start())
	set(alone, "late")
	must(t, alone.Kill())
	for _, n := range c.Nodes {
		must(t, n.Start())
	}
	for _, n := range c.Nodes {
		must(t, n.WaitReady(ctx))
	}
	if got, err := client(t, alone).Get(ctx, "cart:v").Result(); got != "late" {
		t.Errorf("the key has %q, %v", got, err)
	}
}
