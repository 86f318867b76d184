package e2e

import (
	"errors"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/quorddb/quord/internal/base/admin"
	"github.com/quorddb/quord/test/cluster"
)

// idOf returns the id of a node.
func idOf(t *testing.T, c *cluster.Cluster, via, n *cluster.Node) string {
	t.Helper()
	id, err := c.ID(within(t, 10*time.Second, "asking for the ring"), via, n)
	must(t, err)
	return id
}

// gone fails if the ring still lists a node.
func gone(t *testing.T, c *cluster.Cluster, via *cluster.Node, id string) {
	t.Helper()
	ring, err := c.Ring(within(t, 10*time.Second, "asking for the ring"), via)
	must(t, err)
	for _, node := range ring.Nodes {
		if node.ID == id {
			t.Errorf("the ring still shows a node that is gone for good: %+v", node)
		}
	}
}

// verb runs a subcommand, fails if it ends with another exit code, and returns its output.
func verb(t *testing.T, c *cluster.Cluster, n *cluster.Node, code int, args ...string) string {
	t.Helper()
	ctx := within(t, 2*time.Minute, "quord "+strings.Join(args, " "))
	stdout, stderr, got, err := c.Quord(ctx, n, args...)
	must(t, err)
	if got != code {
		t.Fatalf("quord %s at %s: exit code %d, want %d\n%s%s\n%s", strings.Join(args, " "), n.Name, got, code, stdout,
			stderr, n.Tail(20))
	}
	return string(stdout) + string(stderr)
}

// An operator can remove a dead node at once instead of waiting for ReplaceAfter, and cannot remove a healthy node by
// mistake.
func TestRemove(t *testing.T) {
	t.Parallel()
	c := newCluster(t, cluster.Config{Nodes: 4})
	ctx := within(t, 4*time.Minute, "removing a dead node")
	store(ctx, t, c.Nodes[0], "k", 500)
	live, dead := idOf(t, c, c.Nodes[0], c.Nodes[1]), idOf(t, c, c.Nodes[0], c.Nodes[3])
	verb(t, c, c.Nodes[0], 1, "remove", live)

	must(t, c.Nodes[3].Kill())
	_, err := c.WaitStatus(ctx, c.Nodes[0], func(s admin.Status) bool { return s.Nodes.Down == 1 })
	must(t, err)
	verb(t, c, c.Nodes[0], 0, "remove", dead, "--dry-run")
	if id := idOf(t, c, c.Nodes[0], c.Nodes[3]); id != dead {
		t.Errorf("a dry run has removed the node")
	}
	verb(t, c, c.Nodes[0], 0, "remove", dead)
	healthy(t, c, c.Nodes[0], 3, time.Minute)
	gone(t, c, c.Nodes[1], dead)
	for _, n := range c.Nodes[:3] {
		stored(ctx, t, n, "k", 500)
	}

	// The removed node starts again. It learns that it was removed and serves no clients.
	c.Nodes[3].Env = append(c.Nodes[3].Env, "QUORD_STAY_DOWN=true")
	must(t, c.Nodes[3].Start())
	staysDown(t, c.Nodes[3], "removed")
	gone(t, c, c.Nodes[0], dead)
}

// One command puts a new node in the place of a dead one.
func TestReplace(t *testing.T) {
	t.Parallel()
	c := newCluster(t, cluster.Config{Nodes: 3})
	ctx := within(t, 4*time.Minute, "replacing a dead node")
	store(ctx, t, c.Nodes[0], "k", 500)
	dead := idOf(t, c, c.Nodes[0], c.Nodes[2])
	must(t, c.Nodes[2].Kill())
	fresh, err := c.Grow()
	must(t, err)
	must(t, c.WaitJoined(ctx, fresh))
	_, err = c.WaitStatus(ctx, fresh, func(s admin.Status) bool { return s.Nodes.Down == 1 }) // this node receives the command, so it must know first
	must(t, err)
	verb(t, c, fresh, 0, "replace", dead)
	healthy(t, c, fresh, 3, time.Minute)
	gone(t, c, c.Nodes[0], dead)
	for _, n := range c.Running() {
		stored(ctx, t, n, "k", 500)
	}
}

// One of three nodes is dead, and a new one joins. The survivors keep all their replicas, and the new node is not ready before the
// dead one is replaced. Otherwise a script would stop the next node while the data has only two copies.
func TestJoinBesideADeadNode(t *testing.T) {
	t.Parallel()
	const tablets = 32
	c := newCluster(t, cluster.Config{Nodes: 3, Tablets: tablets})
	ctx := within(t, 4*time.Minute, "joining beside a dead node")
	survivors := c.Nodes[:2]
	store(ctx, t, survivors[0], "k", 500)
	must(t, c.Nodes[2].Kill())
	fresh, err := c.Grow()
	must(t, err)
	must(t, c.WaitJoined(ctx, fresh))
	awaitRing(t, c, fresh, func(r admin.Ring) error {
		if !slices.ContainsFunc(r.Nodes, func(n admin.Node) bool { return n.Addr == fresh.Addr && n.Holds > 0 }) {
			return errors.New("the new node holds no replica")
		}
		return nil
	})
	for end := time.Now().Add(5 * time.Second); time.Now().Before(end); { // a removal would follow its copy within a second
		ring, err := c.Ring(ctx, fresh)
		must(t, err)
		for _, n := range ring.Nodes {
			if (n.Addr == survivors[0].Addr || n.Addr == survivors[1].Addr) && n.State == "up" && n.Holds != tablets {
				t.Fatalf("the survivor at %s holds %d of %d replicas", n.Addr, n.Holds, tablets)
			}
		}
		if _, code, err := fresh.HTTP(ctx, "/readyz"); err != nil || code == http.StatusOK {
			t.Fatalf("/readyz of the new node answers %d, %v", code, err)
		}
		store(ctx, t, fresh, "meanwhile", 100)
	}

	verb(t, c, fresh, 0, "set", "replace-after", "3s")
	must(t, fresh.WaitReady(ctx))
	_, err = c.WaitStatus(ctx, fresh, func(s admin.Status) bool {
		return s.Tablets.UnderReplicated+s.Tablets.Moving+s.Tablets.Unavailable == 0
	})
	must(t, err)
	must(t, survivors[0].Kill())
	stored(ctx, t, fresh, "k", 500)
	stored(ctx, t, fresh, "meanwhile", 100)
}
