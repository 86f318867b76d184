package e2e

import (
	"context"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/quorddb/quord/test/cluster"
	"github.com/redis/go-redis/v9"
)

// stalledRestore starts a restore, and returns when it is about to send a word. The gate then holds it.
func stalledRestore(ctx context.Context, t *testing.T, n *cluster.Node, word string, args ...string) (*following, *cluster.Gate) {
	t.Helper()
	gate, err := cluster.NewGate(n.Addr, word)
	must(t, err)
	t.Cleanup(func() { _ = gate.Close(); gate.Open() })
	f := startCommand(ctx, t, nil, append([]string{"restore", "--addr", gate.Addr().String()}, args...)...)
	select {
	case <-gate.Reached:
	case <-ctx.Done():
		t.Fatalf("the restore does not send %s:\n%s", word, f.output())
	}
	return f, gate
}

func wantLoading(t *testing.T, what any, err error) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), "LOADING ") || !strings.Contains(err.Error(), "quord restore --abandon") {
		t.Errorf("%v: got %v, want LOADING with the way out", what, err)
	}
}

// Programs that connect during an interrupted restore would see absent keys, and the continued restore would erase their writes.
func TestProgramsWaitForAnInterruptedRestore(t *testing.T) {
	t.Parallel()
	from, c := newSite(t), newCluster(t, cluster.Config{Nodes: 3, Tablets: 4})
	ctx, n, db := within(t, 3*time.Minute, "the restores"), c.Nodes[0], client(t, c.Nodes[1])
	from.do(ctx, t, "SET counter 100", "RPUSH jobs one", "FUNCTION LOAD #!lua\tname=l\nredis.register_function('f',function()end)")
	expect(ctx, t, from.Node, 0, "", "backup", from.dest)

	// A worker waits for a job, and a transaction is open, when the restore begins.
	worker, open := make(chan error, 1), db.Conn()
	defer open.Close()
	go func() { worker <- db.BLPop(ctx, 0, "jobs").Err() }()
	awaitReply(ctx, t, db, "blocked_clients:1", "INFO", "clients")
	must(t, open.Do(ctx, "MULTI").Err())
	must(t, open.Do(ctx, "INCR", "counter").Err())
	must(t, db.Do(ctx, "ACL", "SETUSER", "limited", "on", ">secret", "~*", "+@all", "-function").Err())
	expect(ctx, t, n, 1, "answer LOADING", "restore", from.dest, "--user", "limited", "--password", "secret")
	expect(ctx, t, n, 0, "answer LOADING", "status")
	wantLoading(t, "the waiting BLPOP", <-worker)
	wantLoading(t, "EXEC", open.Do(ctx, "EXEC").Err())
	must(t, c.Nodes[2].Kill())
	must(t, c.Nodes[2].Start())
	must(t, c.Nodes[2].WaitReady(ctx))
	for _, other := range c.Nodes {
		once := redis.NewClient(&redis.Options{Addr: other.Addr, MaxRetries: -1})
		defer once.Close()
		for _, command := range [][]any{
			{"GET", "counter"},
			{"INCR", "counter"},
			{"MSET", "a", 1, "b", 2},
			{"BLPOP", "jobs", 1},
			{"WATCH", "counter"},
			{"EVAL", "return 1", 0},
			{"SCAN", 0},
			{"KEYS", "*"},
			{"FLUSHALL"},
			{"FT.SEARCH", "index", "*"},
			{"FUNCTION", "FLUSH"},
		} {
			wantLoading(t, command, once.Do(ctx, command...).Err())
		}
		for _, command := range [][]any{{"PING"}, {"INFO"}, {"DBSIZE"}, {"SELECT", 0}, {"PUBLISH", "news", "x"}, {"SCRIPT", "LOAD", "return 1"}} {
			must(t, once.Do(ctx, command...).Err())
		}
	}
	expect(ctx, t, n, 1, "quord restore --abandon", "export", "-")
	expect(ctx, t, n, 0, "", "usage")
	expect(ctx, t, n, 0, "would have restored 2 keys", "restore", from.dest, "--dry-run")
	expect(ctx, t, n, 0, "2 keys had the same value", "import", "--from", from.Addr, "--no-functions", "--dry-run")
	expect(ctx, t, n, 0, "restored 2 keys", "restore", from.dest)
	for _, other := range c.Nodes {
		if counter, job := client(t, other).Get(ctx, "counter"), db.LIndex(ctx, "jobs", 0); counter.Val() != "100" || job.Val() != "one" {
			t.Errorf("after the restore: %v, %v", counter, job)
		}
	}
}

// Only a restore of all keys into an empty cluster stops the programs, and the operator can end that.
func TestWhichRestoresMakeProgramsWait(t *testing.T) {
	t.Parallel()
	s, ctx := newSite(t), within(t, 3*time.Minute, "the restores")
	s.do(ctx, t, "SET a old", "ACL SETUSER limited on >secret ~* +@all -function", "FUNCTION LOAD #!lua\tname=l\nredis.register_function('f',function()end)")
	expect(ctx, t, s.Node, 0, "", "backup", s.dest)
	failing := []string{"restore", s.dest, "--replace", "--user", "limited", "--password", "secret"}
	expect(ctx, t, s.Node, 1, "is unfinished:", failing...)
	s.do(ctx, t, "FLUSHALL")
	for range 2 { // the second time, the keys are those of the restore
		expect(ctx, t, s.Node, 1, "answer LOADING", failing...)
		wantLoading(t, "SET", s.db.Set(ctx, "a", "new", 0).Err())
	}
	expect(ctx, t, s.Node, 1, "LOADING", "import", os.DevNull, "--replace")
	expect(ctx, t, s.Node, 0, "is given up", "restore", "--abandon")
	s.do(ctx, t, "SET a new")
	expect(ctx, t, s.Node, 1, "not empty", "restore", s.dest)

	for _, flag := range []string{"--db=0", "--missing-only", "--into-db=3", "--into-prefix=old:"} {
		s.do(ctx, t, "FLUSHALL")
		some, gate := stalledRestore(ctx, t, s.Node, "QUORD.STORE", s.dest, flag)
		s.do(ctx, t, "SET b new")
		gate.Open()
		must(t, some.Wait())
	}

	// A program writes after the restore has found the cluster empty, and before it has told the nodes.
	s.do(ctx, t, "FLUSHALL")
	late, gate := stalledRestore(ctx, t, s.Node, "RECORD", s.dest)
	s.do(ctx, t, "SET a new")
	gate.Open()
	if err := late.Wait(); err == nil || !strings.Contains(late.output(), "not empty") {
		t.Errorf("the restore ends with %v:\n%s", err, late.output())
	}
	s.wantAt(ctx, t, "a", "new")
}
