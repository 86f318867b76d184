package e2e

import (
	"testing"
	"time"

	"github.com/quorddb/quord/test/cluster"
)

// Only the leader counts an eviction, for a keyspace or for the cluster. The import fails at whichever node it is made.
func TestAnImportReportsEvictionsOfOtherNodes(t *testing.T) {
	t.Parallel()
	from, to := newCluster(t, cluster.Config{Nodes: 1}).Nodes[0], newCluster(t, cluster.Config{Nodes: 3, Tablets: 1})
	ctx, db := within(t, 3*time.Minute, "the imports"), client(t, to.Nodes[0])
	fillBlobs(ctx, t, client(t, from), "blob:", 16)
	for _, limit := range [][]any{{"QUORD.KEYSPACE", "SET", "DB", 0}, {"CONFIG", "SET"}} {
		must(t, db.Do(ctx, append(limit, "maxmemory", "1mb", "maxmemory-policy", "allkeys-random")...).Err())
		must(t, db.FlushAll(ctx).Err())
		_, follower, err := to.Leader(ctx, "blob:0:0")
		must(t, err)
		expect(ctx, t, follower, 1, "during the import, so some may be missing", "import", "--from", from.Addr)
		must(t, db.Do(ctx, append(limit, "maxmemory", "0", "maxmemory-policy", "noeviction")...).Err())
	}
}
