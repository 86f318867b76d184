package e2e

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/quorddb/quord/test/cluster"
)

// Long bitmaps work across tablets, and arrive whole through a standby, a restore, an import and an export.
func TestLongBitmapsAreCopied(t *testing.T) {
	t.Parallel()
	n := newCluster(t, cluster.Config{Nodes: 1, Tablets: 4}).Nodes[0]
	from, to := site{n, client(t, n), t.TempDir()}, newSite(t)
	ctx := within(t, 3*time.Minute, "the copies")
	from.do(ctx, t, "SETBIT a 4294967295 1", "SETRANGE a 300000000 "+strings.Repeat("0123456", 50_000), "PEXPIREAT a 4000000000000", "HSET b size 7")
	from.archive(ctx, t)
	standby := to.follow(ctx, t, from)

	// The keys a, b, c and d are in different tablets.
	const add = `redis.call('hget', KEYS[1], 'size')
		return {redis.call('setbit', KEYS[2], 401414245, 1), redis.call('bitcount', KEYS[2]), redis.call('bitpos', KEYS[3], 1)}`
	if got, err := from.db.Eval(ctx, add, []string{"b", "c", "a"}).Result(); fmt.Sprint(got) != "[0 1 2400000002]" {
		t.Fatalf("the script answers %v, %v", got, err)
	}
	tx := from.db.TxPipeline()
	tx.SetBit(ctx, "a", 4294967295, 0)
	tx.SetBit(ctx, "c", 7, 1)
	_, err := tx.Exec(ctx)
	must(t, err)
	from.do(ctx, t, "COPY a b REPLACE", "RENAME b d", "SET b last")
	expect(ctx, t, n, 0, "", "split", "12288")
	awaitReply(ctx, t, from.db, "read it in parts with GETRANGE", "GET", "a")

	check := func(s site, after string) {
		t.Helper()
		const dense = "536870912 1150000 2400000002 4000000000000"
		for key, want := range map[string]string{"a": dense, "d": dense, "c": "50176781 2 7 -1"} {
			got := fmt.Sprint(s.db.StrLen(ctx, key).Val(), s.db.BitCount(ctx, key, nil).Val(), s.db.BitPos(ctx, key, 1).Val(), s.db.Do(ctx, "PEXPIRETIME", key).Val())
			if size := s.db.MemoryUsage(ctx, key).Val(); got != want || size > 400_000 {
				t.Errorf("after %s, %s takes %d bytes, and has the length, count, first bit and expiry %s, want %s", after, key, size, got, want)
			}
		}
	}
	check(from, "the split")
	awaitReply(ctx, t, to.db, "last", "GET", "b")
	standby.interrupt()
	check(to, "the standby")

	dest, file := t.TempDir(), filepath.Join(t.TempDir(), "keys.json")
	expect(ctx, t, n, 0, "4 keys", "backup", dest)
	expect(ctx, t, n, 0, "", "export", file)
	for _, args := range [][]string{{"restore", dest}, {"restore", from.dest, "--at", "latest"}, {"import", file}, {"import", "--from", "redis://" + n.Addr}} {
		to.do(ctx, t, "FLUSHALL")
		expect(ctx, t, to.Node, 0, "", args...)
		check(to, fmt.Sprint(args))
	}
}
