package differential

import (
	"context"
	"fmt"
	"os"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/quorddb/quord/internal/base/short"
	"github.com/quorddb/quord/test/cluster"
	"github.com/quorddb/quord/test/workload"
)

// Programs move from a running Redis to a cluster by the steps in doc/migrating.md. They write during the whole copy, and find all their
// data afterwards. Neither keys that expire at the end of the copy nor the failure of a leader matter.
func TestProgramsMoveWhileTheyWrite(t *testing.T) {
	short.Skip(t, short.Program)
	ctx, cancel := context.WithTimeout(t.Context(), 3*time.Minute)
	defer cancel()
	c, err := cluster.Start(ctx, cluster.Config{Nodes: 3})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := c.Remove(); err != nil {
			t.Error(err)
		}
	})
	redis := newTestRedis(t)
	do(t, redis, "CONFIG", "SET", "notify-keyspace-events", "Kg")
	do(t, redis, "SELECT", "3")
	for i := range 3000 {
		do(t, redis, "SET", fmt.Sprint("old ", i), strings.Repeat("x", 1000))
	}
	do(t, dialNode(t, c.Nodes[0].Addr), "SET", "own", "1")
	var programs sync.WaitGroup
	var stopped atomic.Bool
	var written [4]atomic.Int64
	for p := range written {
		conn := dialNode(t, redis.conn.RemoteAddr().String())
		programs.Go(func() {
			for i := 0; !stopped.Load(); i++ {
				writeAsProgram(t, conn, p, i)
				written[p].Add(1)
			}
		})
	}
	t.Cleanup(func() { stopped.Store(true); programs.Wait() })

	found, err := c.Lookup(ctx, c.Nodes[0], "a key")
	if err != nil || found.Leader == nil {
		t.Fatalf("no leader: %v", err)
	}
	at := slices.Index(c.Addresses(), found.Leader.Addr)
	leader, others := c.Nodes[at], slices.Delete(slices.Clone(c.Nodes), at, at+1)

	run, lines := follow(ctx, t, redis, others[0].Addr)
	do(t, redis, "EVAL", "for i = 1, 3000 do redis.call('SET', 'visit ' .. i, '', 'PX', 2 * i) end", "0")
	if err := leader.Kill(); err != nil {
		t.Fatal(err)
	}
	for p := range written { // the programs go on for a while
		for begin := written[p].Load(); written[p].Load() < begin+500; {
			if ctx.Err() != nil {
				t.Fatal("a program is stuck")
			}
			time.Sleep(time.Millisecond)
		}
	}
	stopped.Store(true)
	programs.Wait()
	if err := run.Process.Signal(os.Interrupt); err != nil {
		t.Fatal(err)
	}
	for lines.Scan() {
		if !strings.HasSuffix(lines.Text(), "; trying again") {
			t.Errorf("the import says %q", lines.Text())
		}
	}
	if err := run.Wait(); err != nil {
		t.Fatalf("the import: %v", err)
	}
	other := dialNode(t, others[1].Addr)
	if got := string(do(t, other, "DEL", "own")); got != ":1\r\n" {
		t.Errorf("DEL of the cluster's own key answers %q", got)
	}
	for _, r := range []*Redis{redis, other} {
		do(t, r, "SELECT", "3")
		for string(do(t, r, "KEYS", "visit *")) != "*0\r\n" {
			if err := workload.Sleep(ctx, 10*time.Millisecond); err != nil {
				t.Fatal("the keys do not expire")
			}
		}
	}
	sameKeys(t, redis, other)
	if got := string(do(t, redis, "CONFIG", "GET", "notify-keyspace-events")); !strings.HasSuffix(got, "\r\ngK\r\n") {
		t.Errorf("the import leaves the setting %q", got)
	}
}

// writeAsProgram executes the write number i of a program.
func writeAsProgram(t *testing.T, r *Redis, program, i int) {
	key := func(kind string, n int) string { return fmt.Sprintf("%s %d %d", kind, program, n) }
	var words []string
	switch i % 10 {
	case 0:
		words = []string{"INCR", key("counter", 0)}
	case 1:
		words = []string{"RPUSH", key("log", i%7), fmt.Sprint(i)}
	case 2:
		words = []string{"LPOP", key("log", i%3)}
	case 3:
		words = []string{"HSET", key("user", i%50), "visits", fmt.Sprint(i)}
	case 4:
		words = []string{"SET", key("session", i%100), fmt.Sprint(i), "EX", "10000"}
	case 5:
		words = []string{"DEL", key("session", i%90), fmt.Sprint("old ", i)}
	case 6:
		words = []string{"ZADD", key("scores", 0), fmt.Sprint(i), fmt.Sprint(i % 100)}
	case 7:
		words = []string{"XADD", key("events", 0), "*", "n", fmt.Sprint(i)}
	case 8:
		words = []string{"RENAME", key("user", i%50), key("user", i%40)}
	case 9:
		words = []string{"SELECT", []string{"0", "3"}[i/10%2]}
	}
	args := make([][]byte, len(words))
	for i, w := range words {
		args[i] = []byte(w)
	}
	if _, err := r.Do(args); err != nil {
		t.Error(err)
	}
}
