package e2e

import (
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/quorddb/quord/test/cluster"
)

// Stored data comes back from a backup, also in a cluster with lower limits. The restore does not guess which backup is meant.
func TestARestoreIntoAnotherCluster(t *testing.T) {
	t.Parallel()
	from := newCluster(t, cluster.Config{Nodes: 1, Tablets: 2}).Nodes[0]
	to := newCluster(t, cluster.Config{Nodes: 1, Tablets: 2, Flags: []string{"--max-value", "128KiB"}}).Nodes[0]
	ctx, dest, db := within(t, 3*time.Minute, "the restores"), t.TempDir(), client(t, from)
	text := strings.Repeat("0123456", 500_000)
	const longName = "string.rep('k', 70000)"
	must(t, db.Set(ctx, "string", text, time.Hour).Err())
	must(t, db.RPush(ctx, "list", "a", text[:1<<20], "b").Err())
	must(t, db.Eval(ctx, "return redis.call('SET', "+longName+", 'v')", nil).Err())
	whole, _, _ := strings.Cut(expect(ctx, t, from, 0, "3 keys", "backup", dest), " ")
	expect(ctx, t, from, 0, "1 key that match", "backup", dest, "--match", "list")

	db = client(t, to)
	must(t, db.Set(ctx, "string", "mine", 0).Err())
	expect(ctx, t, to, 1, "the backup is of another cluster", "restore", dest, "--replace")
	must(t, db.FlushAll(ctx).Err())
	expect(ctx, t, to, 0, "restored 3 keys from "+whole, "restore", dest)
	if db.Get(ctx, "string").Val() != text || db.TTL(ctx, "string").Val() <= 0 || db.LIndex(ctx, "list", 1).Val() != text[:1<<20] ||
		db.Eval(ctx, "return redis.call('GET', "+longName+")", nil).Val() != "v" {
		t.Error("a value has changed")
	}
	expect(ctx, t, to, 0, "3 keys", "backup", dest)
	expect(ctx, t, to, 1, filepath.Base(whole), "restore", dest, "--replace")
	expect(ctx, t, to, 0, "restored 3 keys", "restore", whole, "--replace")

	must(t, client(t, from).RPush(ctx, "list", text).Err())
	whole, _, _ = strings.Cut(expect(ctx, t, from, 0, "3 keys", "backup", dest), " ")
	expect(ctx, t, to, 1, "start its nodes with --max-value 1198KiB", "restore", whole, "--replace")
}
