package e2e

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/quorddb/quord/internal/base/admin"
	"github.com/quorddb/quord/internal/base/short"
	"github.com/quorddb/quord/test/cluster"
	"github.com/quorddb/quord/test/resume"
	"github.com/quorddb/quord/test/workload"
	"github.com/redis/go-redis/v9"
)

// tablets is the number of tablets in the small clusters of these tests: enough to distribute, and few enough to start
// quickly.
const tablets = 64

func TestMain(m *testing.M) {
	resume.Main(func() int {
		workload.Quiet()
		return cluster.RunTests(m.Run)
	})
}

// within returns a context that ends after d, with a cause that names the operation.
func within(t *testing.T, d time.Duration, what string) context.Context {
	t.Helper()
	ctx, cancel := context.WithTimeoutCause(t.Context(), d, fmt.Errorf("%s took more than %s", what, d))
	t.Cleanup(cancel)
	return ctx
}

// newCluster starts a healthy cluster that ends with the test. After a failure it keeps the directories and logs.
func newCluster(t *testing.T, cfg cluster.Config) *cluster.Cluster {
	t.Helper()
	short.Skip(t, short.RealTime)
	if cfg.Tablets == 0 {
		cfg.Tablets = tablets
	}
	cfg.Logf = t.Logf
	_, err := cluster.Binary(cfg.Tags...) // build now, so that the start does not include it
	must(t, err)
	c, err := cluster.Start(within(t, 90*time.Second, "starting the cluster"), cfg)
	if err != nil {
		t.Fatal(err)
	}
	keep(t, c)
	return c
}

// idleCluster prepares a cluster that ends with the test, without starting it.
func idleCluster(t *testing.T, cfg cluster.Config) *cluster.Cluster {
	t.Helper()
	short.Skip(t, short.RealTime)
	cfg.Logf = t.Logf
	c, err := cluster.New(cfg)
	if err != nil {
		t.Fatal(err)
	}
	keep(t, c)
	return c
}

func keep(t *testing.T, c *cluster.Cluster) {
	t.Helper()
	t.Cleanup(func() {
		c.Stop()
		for _, n := range c.Nodes {
			if complaint := n.Broken(); complaint != "" {
				t.Errorf("%s: its log says: %s", n.Name, complaint)
			}
		}
		if t.Failed() {
			t.Logf("directories and logs are kept in %s", c.Dir)
			return
		}
		if err := c.Remove(); err != nil {
			t.Errorf("remove the cluster: %v", err)
		}
	})
}

// client returns a go-redis client of a node, as an application would create it. It is closed at the end of the test.
func client(t *testing.T, n *cluster.Node) *redis.Client {
	t.Helper()
	c := redis.NewClient(&redis.Options{Addr: n.Addr, ReadTimeout: 20 * time.Second, WriteTimeout: 20 * time.Second})
	t.Cleanup(func() {
		if err := c.Close(); err != nil && !errors.Is(err, redis.ErrClosed) {
			t.Errorf("close the client of %s: %v", n.Name, err)
		}
	})
	return c
}

// must ends the test if err is not nil.
func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// healthy waits until the cluster is healthy with the given number of nodes up.
func healthy(t *testing.T, c *cluster.Cluster, via *cluster.Node, up int, d time.Duration) admin.Status {
	t.Helper()
	ctx := within(t, d, fmt.Sprintf("becoming healthy with %d nodes up", up))
	s, err := c.WaitHealthy(ctx, via, func(s admin.Status) bool { return s.Nodes.Up == up })
	if err != nil {
		t.Fatalf("%v\n%s", err, tails(c))
	}
	return s
}

// awaitRing polls the ring until wanted returns nil. Nodes report their state about once a second, so the ring's
// numbers of led and held tablets lag behind a status.
func awaitRing(t *testing.T, c *cluster.Cluster, via *cluster.Node, wanted func(admin.Ring) error) admin.Ring {
	t.Helper()
	ctx := within(t, 15*time.Second, "waiting for the ring")
	var ring admin.Ring
	var err error
	until(ctx, t, func() bool {
		if ring, err = c.Ring(ctx, via); err == nil {
			err = wanted(ring)
		}
		return err == nil
	}, func() string { return fmt.Sprintf("%v: %+v", err, ring.Nodes) })
	return ring
}

// tails returns the last lines of every node's log.
func tails(c *cluster.Cluster) string {
	var all strings.Builder
	for _, n := range c.Nodes {
		fmt.Fprintf(&all, "%s\n", n.Tail(8))
	}
	return all.String()
}

// until polls holds until it returns true. If ctx ends first, the test fails with the text of say.
func until(ctx context.Context, t *testing.T, holds func() bool, say func() string) {
	t.Helper()
	tick := time.NewTicker(50 * time.Millisecond)
	defer tick.Stop()
	for !holds() {
		select {
		case <-tick.C:
		case <-ctx.Done():
			t.Fatalf("%v\n%s", context.Cause(ctx), say())
		}
	}
}
