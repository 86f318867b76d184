package e2e

import (
	"os"
	"strings"
	"testing"
	"time"

	"github.com/quorddb/quord/internal/base/admin"
	"github.com/quorddb/quord/internal/base/seed"
	"github.com/quorddb/quord/test/cluster"
)

// All nodes have the same command line, as from one unit file or one StatefulSet. After a power failure, a node with a
// new disk that starts first must not create a second, empty cluster.
func TestOneCommandLine(t *testing.T) {
	t.Parallel()
	c := idleCluster(t, cluster.Config{Nodes: 3, Flags: []string{"--tablets", "32"}})
	c.Share()
	ctx := within(t, 4*time.Minute, "nodes that start together")
	order := seed.Rand.Perm(len(c.Nodes))
	t.Logf("they start in the order %v", order)
	for _, i := range order {
		must(t, c.Nodes[i].Start())
	}
	for _, n := range c.Nodes {
		must(t, n.WaitReady(ctx))
	}
	healthy(t, c, c.Nodes[0], 3, time.Minute)
	must(t, client(t, c.Nodes[0]).Set(ctx, "key", "value", 0).Err())
	ring, err := c.Ring(ctx, c.Nodes[0])
	must(t, err)

	lost, others := c.Nodes[order[0]], []*cluster.Node{c.Nodes[order[1]], c.Nodes[order[2]]}
	dead := idOf(t, c, others[0], lost)
	for _, n := range c.Nodes {
		must(t, n.Kill())
	}
	must(t, os.RemoveAll(lost.Dir))
	must(t, lost.Start())
	said := ""
	until(ctx, t, func() bool {
		body, code, err := lost.HTTP(ctx, "/readyz")
		said = string(body)
		return err == nil && code == 503 && strings.Contains(said, "1 of the 3 nodes of --join are up")
	}, func() string { return "the node with a new disk should wait for the others, but logs: " + said })
	for _, n := range others {
		must(t, n.Start())
	}
	_, err = c.WaitStatus(ctx, others[0], func(s admin.Status) bool { return s.Nodes.Up == 3 && s.Nodes.Down == 1 })
	must(t, err)
	until(ctx, t, func() bool { // the removal is refused until the restarted replicas have caught up
		_, refusal, code, err := c.Quord(ctx, others[0], "remove", dead)
		said = string(refusal)
		if err != nil || code != 0 && !strings.Contains(said, "would lose their majority") {
			t.Fatalf("quord remove: exit code %d, %v: %s", code, err, said)
		}
		return code == 0
	}, func() string { return said })
	for _, n := range c.Nodes {
		must(t, n.WaitReady(ctx))
		now, err := c.Ring(ctx, n)
		must(t, err)
		if now.Cluster != ring.Cluster {
			t.Errorf("%s is in cluster %s, it was %s", n.Name, now.Cluster, ring.Cluster)
		}
		if v, err := client(t, n).Get(ctx, "key").Result(); err != nil || v != "value" {
			t.Errorf("%s reads %q, %v; want the value that was acknowledged", n.Name, v, err)
		}
	}
}
