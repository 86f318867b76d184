package e2e

import (
	"fmt"
	"strings"
	"testing"
	"time"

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
