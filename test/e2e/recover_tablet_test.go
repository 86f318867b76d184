package e2e

import (
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/quorddb/quord/internal/base/admin"
	"github.com/quorddb/quord/test/cluster"
)

// A recovered tablet skips billions of log indexes. The real store must take that, also after a crash, and a WATCH from before still works.
func TestATabletIsRecoveredInARunningCluster(t *testing.T) {
	t.Parallel()
	c, ctx := newCluster(t, cluster.Config{Nodes: 5, Tablets: 1}), within(t, 5*time.Minute, "the recovery")
	place, err := c.Lookup(ctx, c.Nodes[0], "k")
	must(t, err)
	holders := slices.DeleteFunc(slices.Clone(c.Nodes), func(n *cluster.Node) bool {
		return !slices.ContainsFunc(place.Replicas, func(r admin.NodeAddr) bool { return r.Addr == n.Addr })
	})
	survivor := holders[0]
	conn := client(t, survivor).Conn()
	defer conn.Close()
	must(t, conn.Set(ctx, "k", 1, 0).Err())
	must(t, conn.Do(ctx, "WAIT", 2, 0).Err())
	must(t, conn.Do(ctx, "WATCH", "k").Err())
	must(t, holders[1].Kill())
	must(t, holders[2].Kill())
	var refusal error
	until(ctx, t, func() bool {
		refusal = conn.Do(ctx, "QUORD.RECOVER", place.Tablet, "DRYRUN").Err()
		return refusal == nil
	}, func() string { return refusal.Error() })
	expect(ctx, t, survivor, 0, "", "recover", "--tablet", strconv.Itoa(place.Tablet), "--yes")
	awaitReply(ctx, t, client(t, survivor), "1", "GET", "k")
	tx := conn.TxPipeline()
	tx.Incr(ctx, "k")
	_, err = tx.Exec(ctx)
	must(t, err)
	must(t, survivor.Kill())
	must(t, survivor.Start())
	awaitReply(ctx, t, client(t, survivor), "2", "GET", "k")
}
