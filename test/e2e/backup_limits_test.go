package e2e

import (
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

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

// A restore that would stop at a long element writes nothing, and names a limit that is enough.
func TestARestoreChecksTheMemoryOfCommandsFirst(t *testing.T) {
	t.Parallel()
	from, to := newCluster(t, cluster.Config{Nodes: 1}).Nodes[0], newCluster(t, cluster.Config{Nodes: 1}).Nodes[0]
	ctx, db := within(t, 3*time.Minute, "the restores"), client(t, to)
	for _, c := range []struct {
		size  int
		limit string
	}{{5 << 20, "16mb"}, {9 << 20, "49mb"}} {
		dest, long := t.TempDir(), strings.Repeat("x", c.size)
		must(t, client(t, from).ZAdd(ctx, "key", redis.Z{Member: long}).Err())
		expect(ctx, t, from, 0, "1 key", "backup", dest)
		must(t, client(t, from).FlushAll(ctx).Err())
		must(t, db.ConfigSet(ctx, "command-memory-limit", "8mb").Err())
		expect(ctx, t, to, 1, "CONFIG SET command-memory-limit "+c.limit+"\nquord: nothing was written", "restore", dest)
		must(t, db.ConfigSet(ctx, "command-memory-limit", c.limit).Err())
		expect(ctx, t, to, 0, "restored 1 key", "restore", dest)
		if err := db.ZScore(ctx, "key", long).Err(); err != nil {
			t.Errorf("the member of %d bytes: %v", c.size, err)
		}
		must(t, db.FlushAll(ctx).Err())
	}
}
