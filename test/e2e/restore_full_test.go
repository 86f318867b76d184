package e2e

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/quorddb/quord/test/cluster"
)

// awaitReply repeats a command until its reply, or its error, contains a text. A number must be equal.
func awaitReply(ctx context.Context, t *testing.T, db *redis.Client, want any, command ...any) {
	t.Helper()
	var got string
	until(ctx, t, func() bool {
		reply, err := db.Do(ctx, command...).Result()
		if got = fmt.Sprint(reply); err != nil {
			got = err.Error()
		}
		text, isText := want.(string)
		return got == fmt.Sprint(want) || isText && strings.Contains(got, text)
	}, func() string { return fmt.Sprintf("%.80v at %v is %.300s, want %v", command, db, got, want) })
}

// One key comes back into a full cache, which goes on taking writes. Keys that do not fit are named, and backups go on.
func TestARestoreOfSomeKeysLeavesEvictionOn(t *testing.T) {
	t.Parallel()
	n := newCluster(t, cluster.Config{Nodes: 1, Tablets: 2}).Nodes[0]
	ctx, dest, db := within(t, 3*time.Minute, "the restores"), t.TempDir(), client(t, n)
	must(t, db.Set(ctx, "user:7", strings.Repeat("u", 3<<20), 0).Err()) // in several parts
	fillBlobs(ctx, t, db, "saved:", 14)
	expect(ctx, t, n, 0, "", "backup", dest)
	must(t, db.Del(ctx, "user:7").Err())
	must(t, db.Do(ctx, "CONFIG", "SET", "maxmemory", "8mb", "maxmemory-policy", "allkeys-lru").Err())
	expect(ctx, t, n, 0, "restored 1 key", "restore", dest, "--match", "user:7", "--replace")
	awaitReply(ctx, t, db, 3<<20, "STRLEN", "user:7")

	must(t, db.ConfigSet(ctx, "maxmemory", "2mb").Err())
	some := []string{"restore", dest, "--match", "saved:*", "--replace"}
	expect(ctx, t, n, 1, `  key "saved:`, some...)
	expect(ctx, t, n, 0, "warning  a restore of some keys is unfinished", "status", "--wait", "healthy")
	fillBlobs(ctx, t, db, "later:", 3)
	expect(ctx, t, n, 0, "", "backup", t.TempDir())
	must(t, db.ConfigSet(ctx, "maxmemory", "0").Err())
	expect(ctx, t, n, 0, "restored 448 keys", some...)
	if got := len(db.Keys(ctx, "saved:*").Val()); got != 448 {
		t.Errorf("%d of 448 keys are back", got)
	}
}

// Data that was above its limit comes back after a FLUSHALL, and then the limit holds again.
func TestARestoreOfFullData(t *testing.T) {
	t.Parallel()
	n := newCluster(t, cluster.Config{Nodes: 1, Tablets: 2}).Nodes[0]
	ctx, db := within(t, 3*time.Minute, "the restores"), client(t, n)
	fillBlobs(ctx, t, db, "job:", 8)
	unlimited := t.TempDir()
	expect(ctx, t, n, 0, "", "backup", unlimited)
	keyspace := []any{"QUORD.KEYSPACE", "SET", "PREFIX", "job:", "MAXMEMORY"}
	for _, c := range []struct {
		limit []any
		flags []string
	}{{keyspace, nil}, {keyspace, []string{"--db", "0"}}, {[]any{"CONFIG", "SET", "maxmemory"}, nil}} {
		dest := t.TempDir()
		must(t, db.Do(ctx, append(c.limit, "1mb")...).Err())
		expect(ctx, t, n, 0, "", "backup", dest)
		must(t, db.FlushAll(ctx).Err())
		expect(ctx, t, n, 0, "warning: the ", append([]string{"restore", dest}, c.flags...)...)
		awaitReply(ctx, t, db, 256, "DBSIZE")
		awaitReply(ctx, t, db, "OOM", "APPEND", "job:0:0", "")
		must(t, db.Do(ctx, append(c.limit, "0")...).Err())
	}

	must(t, db.FlushAll(ctx).Err())
	must(t, db.Do(ctx, append(keyspace, "1mb", "MAXMEMORY-POLICY", "allkeys-lru")...).Err())
	expect(ctx, t, n, 1, "so it would evict keys: raise the limit", "restore", unlimited)
	must(t, db.Do(ctx, append(keyspace, "20mb")...).Err())
	expect(ctx, t, n, 0, "continues after 256 keys", "restore", unlimited)
	awaitReply(ctx, t, db, 256, "DBSIZE")
}
