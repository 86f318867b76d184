package e2e

import (
	"testing"
	"time"

	"github.com/quorddb/quord/test/cluster"
)

// Only the leader counts an eviction. The import fails at whichever node it is made.
func TestAnImportReportsEvictionsOfOtherNodes(t *testing.T) {
	t.Parallel()
	from, to := newCluster(t, cluster.Config{Nodes: 1}).Nodes[0], newCluster(t, cluster.Config{Nodes: 3})
	ctx, db := within(t, 3*time.Minute, "the imports"), client(t, to.Nodes[0])
	fillBlobs(ctx, t, client(t, from), "blob:", 16)
	must(t, db.Do(ctx, "CONFIG", "SET", "maxmemory", "1mb", "maxmemory-policy", "allkeys-random").Err())
	for _, n := range to.Nodes[:2] { // one of them is a follower
		must(t, db.FlushAll(ctx).Err())
		expect(ctx, t, n, 1, "during the import, so some may be missing", "import", "--from", from.Addr)
	}
}
