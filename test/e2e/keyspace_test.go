package e2e

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/quorddb/quord/internal/base/admin"
	"github.com/quorddb/quord/test/cluster"
	"github.com/redis/go-redis/v9"
)

// A program that uses related keys together, such as a queue, runs on a cluster with many tablets once its keys are kept together.
// Keys that it has already move along.
func TestKeyspaceIsKeptTogether(t *testing.T) {
	t.Parallel()
	c := newCluster(t, cluster.Config{Nodes: 3})
	ctx := within(t, 3*time.Minute, "keeping keys together")
	quord := func(args ...string) (out string, code int) {
		t.Helper()
		stdout, stderr, code, err := c.Quord(ctx, c.Nodes[1], args...)
		must(t, err)
		return string(stdout) + string(stderr), code
	}
	db := client(t, c.Nodes[0])
	const jobs = 50
	for i := range jobs {
		must(t, db.Set(ctx, fmt.Sprintf("bull:mail:%d", i), i, 0).Err())
		must(t, db.Set(ctx, fmt.Sprintf("other:%d", i), i, 0).Err())
	}
	// transact moves the job from one key to another, like a queue does.
	transact := func(db *redis.Client) error {
		_, err := db.TxPipelined(ctx, func(p redis.Pipeliner) error {
			p.RPush(ctx, "bull:mail:wait", "1")
			p.LMove(ctx, "bull:mail:wait", "bull:mail:active", "RIGHT", "LEFT")
			p.HSet(ctx, "bull:mail:meta", "state", "active")
			return nil
		})
		return err
	}
	if out, code := quord("keyspace", "set", "bull:", "--together", "--dry-run"); code != 0 || !strings.Contains(out, fmt.Sprintf("%d keys", jobs)) {
		t.Fatalf("a dry run: exit code %d: %s", code, out)
	}
	if out, code := quord("keyspace", "set", "bull:", "--together"); code != 0 {
		t.Fatalf("exit code %d: %s", code, out)
	}
	for i, n := range c.Nodes {
		db := client(t, n)
		must(t, transact(db))
		for k := range jobs {
			for _, name := range []string{"bull:mail", "other"} {
				got, err := db.Get(ctx, fmt.Sprintf("%s:%d", name, k)).Int()
				if err != nil || got != k {
					t.Errorf("node %d: %s:%d is %d (%v)", i, name, k, got, err)
				}
			}
		}
	}
	if out, _ := quord("keyspace", "list"); !strings.Contains(out, "bull:*") || !strings.Contains(out, "in force") {
		t.Error(out)
	}
	if out, code := quord("keyspace", "delete", "bull:"); code != 0 || db.Get(ctx, "bull:mail:7").Val() != "7" {
		t.Errorf("the keys move apart: exit code %d: %s", code, out)
	}

	// A whole database.
	three := redis.NewClient(&redis.Options{Addr: c.Nodes[2].Addr, DB: 3})
	defer three.Close()
	if out, code := quord("keyspace", "set", "--db", "3", "--together"); code != 0 {
		t.Fatalf("database 3: exit code %d: %s", code, out)
	}
	must(t, three.MSetNX(ctx, "a", 1, "b", 2, "c", 3).Err())
	slot := func(key, database string) string {
		out, _ := quord("lookup", key, "--db", database)
		_, line, _ := strings.Cut(out, "slot")
		line, _, _ = strings.Cut(line, "\n")
		return line
	}
	if a, b := slot("a", "3"), slot("b", "3"); a == "" || a != b {
		t.Errorf("keys of database 3 are in the slots %q and %q", a, b)
	}
	if slot("a", "0") == slot("b", "0") {
		t.Error("database 0 is kept together as well")
	}
	if err := db.Do(ctx, "SWAPDB", 0, 3).Err(); err == nil {
		t.Error("database 3 was exchanged, and its keys cannot be found")
	}
	must(t, three.FlushDB(ctx).Err())
	if out, code := quord("keyspace", "delete", "--db", "3"); code != 0 {
		t.Errorf("the empty database 3: exit code %d: %s", code, out)
	}
}

// An operator limits a cache and a database that have keys already, and sees their use. A backup has the limits.
func TestKeyspacesHaveLimits(t *testing.T) {
	t.Parallel()
	n, restored := newCluster(t, cluster.Config{Nodes: 1, Tablets: 4}).Nodes[0], newCluster(t, cluster.Config{Nodes: 1}).Nodes[0]
	ctx, db := within(t, 2*time.Minute, "the limits"), client(t, n)
	three := redis.NewClient(&redis.Options{Addr: n.Addr, DB: 3})
	defer three.Close()
	value := strings.Repeat("v", 990)
	_, err := db.Pipelined(ctx, func(p redis.Pipeliner) error {
		for i := range 200 {
			p.Set(ctx, fmt.Sprintf("cache:%03d", i), value, 0)
			p.Set(ctx, fmt.Sprint("job:", i), value, 0)
		}
		return nil
	})
	must(t, err)
	must(t, three.Set(ctx, "long", value+value, 0).Err())
	expect(ctx, t, n, 2, "want a size such as 2GiB", "keyspace", "set", "cache:", "--maxmemory", "much")
	expect(ctx, t, n, 2, "want one of volatile-lru", "keyspace", "set", "cache:", "--maxmemory-policy", "lru")
	expect(ctx, t, n, 0, "Beyond 102400 bytes, keys are evicted by allkeys-lru", "keyspace", "set", "cache:", "--maxmemory", "100KiB", "--maxmemory-policy", "allkeys-lru")
	expect(ctx, t, n, 0, "answer OOM", "keyspace", "set", "--db", "3", "--maxmemory", "1kb")
	limits := func(n *cluster.Node) (cache, database admin.Limit) {
		var all admin.Keyspaces
		must(t, json.Unmarshal([]byte(expect(ctx, t, n, 0, "", "keyspace", "list", "--json")), &all))
		if len(all.Keyspaces) != 2 {
			t.Fatalf("the keyspaces are %+v", all.Keyspaces)
		}
		return *all.Keyspaces[0].Limit, *all.Keyspaces[1].Limit
	}
	var cache, database admin.Limit
	until(ctx, t, func() bool {
		cache, database = limits(n)
		return cache.Counted == 100 && cache.Bytes <= 100<<10 && database.Full
	}, func() string { return fmt.Sprintf("the cache has %+v, the database %+v", cache, database) })
	if left := db.DBSize(ctx).Val(); cache.Keys < 95 || cache.Keys+int64(cache.Evictions) != 200 || left != 200+cache.Keys {
		t.Errorf("%d keys are left, and the cache has %+v", left, cache)
	}
	if err := three.Set(ctx, "more", 1, 0).Err(); err == nil || err.Error() != "OOM command not allowed when used memory > 'maxmemory' of database 3." {
		t.Errorf("a write to the full database: %v", err)
	}
	must(t, three.Get(ctx, "long").Err())
	expect(ctx, t, n, 0, "full", "keyspace", "list")
	page, _, err := n.HTTP(ctx, "/metrics")
	must(t, err)
	for _, line := range []string{`quord_keyspace_hits_total{db="3",prefix=""} 1`, fmt.Sprintf(`quord_keyspace_keys{db="",prefix="cache:"} %d`, cache.Keys)} {
		if !strings.Contains(string(page), line+"\n") {
			t.Errorf("the metrics lack %s", line)
		}
	}

	dest := t.TempDir()
	expect(ctx, t, n, 0, "keys", "backup", dest)
	expect(ctx, t, restored, 0, fmt.Sprintf("restored %d keys", 201+cache.Keys), "restore", dest)
	if c, d := limits(restored); c.MaxMemory != 100<<10 || c.Policy != "allkeys-lru" || d.MaxMemory != 1<<10 || d.Policy != "noeviction" {
		t.Errorf("after a restore, the cache has %+v, the database %+v", c, d)
	}
	expect(ctx, t, n, 0, "no policies", "keyspace", "delete", "--db", "3")
	must(t, three.Set(ctx, "more", 1, 0).Err())
}
