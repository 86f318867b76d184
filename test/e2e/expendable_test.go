package e2e

import (
	"context"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/quorddb/quord/internal/base/admin"
	"github.com/quorddb/quord/test/cluster"
)

// `quord remove` must refuse to remove dead nodes with intact disks if some tablets would lose their majority for good.
func TestRemoveLeavesAMajority(t *testing.T) {
	t.Parallel()
	c := newCluster(t, cluster.Config{Nodes: 5, Tablets: 16})
	ctx := within(t, 3*time.Minute, "two dead nodes of five")
	store(ctx, t, c.Nodes[0], "k", 300)
	one, two := idOf(t, c, c.Nodes[0], c.Nodes[3]), idOf(t, c, c.Nodes[0], c.Nodes[4])
	must(t, c.Nodes[3].Kill())
	must(t, c.Nodes[4].Kill())
	_, err := c.WaitStatus(ctx, c.Nodes[0], func(s admin.Status) bool { return s.Nodes.Down == 2 })
	must(t, err)
	for _, args := range [][]string{{"remove", one}, {"remove", two}, {"remove", one, "--dry-run"}} {
		said := verb(t, c, c.Nodes[0], 1, args...)
		for _, want := range []string{"of 16 tablets have no leader", one[:8], two[:8], c.Nodes[3].Addr, "nothing is lost for good"} {
			if !strings.Contains(said, want) {
				t.Errorf("quord %s does not say %q: %s", strings.Join(args, " "), want, said)
			}
		}
	}
	if said := verb(t, c, c.Nodes[0], 0, "remove", one, "--dry-run", "--force"); !strings.Contains(said, "have no leader") {
		t.Errorf("a dry run by force does not say what it does: %s", said)
	}
	// One of them returns, so the other one can be removed.
	must(t, c.Nodes[3].Start())
	must(t, c.Nodes[3].WaitReady(ctx))
	verb(t, c, c.Nodes[0], 0, "remove", two)
	verb(t, c, c.Nodes[0], 0, "status", "--wait", "healthy", "--timeout", "1m")
	for _, n := range c.Running() {
		stored(ctx, t, n, "k", 300)
	}
}

// A cluster can move to new machines one by one, as described in doc/members.md, without any tablet losing its
// majority.
func TestNodesAreReplacedOneByOne(t *testing.T) {
	t.Parallel()
	c := newCluster(t, cluster.Config{Nodes: 3, Tablets: 16, ReplaceAfter: 3 * time.Second})
	ctx := within(t, 3*time.Minute, "replacing three nodes")
	store(ctx, t, c.Nodes[0], "k", 300)
	for _, old := range c.Nodes[:3] {
		awaitExpendable(ctx, t, old)
		must(t, old.Kill())
		// The other nodes continue and stay ready.
		for _, n := range c.Running() {
			if body, code, err := n.HTTP(ctx, "/readyz"); err != nil || code != http.StatusOK {
				t.Errorf("after the death of %s, %s is not ready: %s %v", old.Name, n.Name, body, err)
			}
			if body, code, err := n.HTTP(ctx, "/expendable"); err != nil || code != http.StatusServiceUnavailable {
				t.Errorf("after the death of %s, %s is expendable: %s %v", old.Name, n.Name, body, err)
			}
		}
		fresh, err := c.Grow()
		must(t, err)
		must(t, fresh.WaitReady(ctx))
		stored(ctx, t, fresh, "k", 300)
	}
	verb(t, c, c.Nodes[5], 0, "status", "--wait", "healthy", "--timeout", "1m")
}

// awaitExpendable waits until a node reports that the cluster can lose it without harm.
func awaitExpendable(ctx context.Context, t *testing.T, n *cluster.Node) {
	t.Helper()
	why := "no answer yet"
	until(ctx, t, func() bool {
		body, code, err := n.HTTP(ctx, "/expendable")
		if err == nil {
			why = string(body)
		}
		return err == nil && code == http.StatusOK
	}, func() string { return n.Name + ": " + why })
}
