package differential

import (
	"bufio"
	"bytes"
	"context"
	"fmt"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/quorddb/quord/test/cluster"
	"github.com/quorddb/quord/test/workload"
)

// An import follows the changes of a large stream and of a queue without copying them again. Another Redis plays the cluster, because it counts the
// bytes that it receives.
func TestAnImportFollowsLargeQueues(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	from, to := newTestRedis(t), newTestRedis(t)
	for _, database := range []string{"3", "0"} { // sameKeys wants a key in each
		do(t, from, "SELECT", database)
		do(t, from, "SET", "k", "")
	}
	do(t, from, "EVAL", "for i = 1, 6000 do redis.call('XADD', 'events', i .. '-1', 'f', string.rep('x', 1000)) end", "0")
	do(t, from, "XGROUP", "CREATE", "events", "g", "2000-1")
	do(t, from, "EVAL", "for i = 1, 6000 do redis.call('RPUSH', 'jobs', i .. string.rep('x', 1000)) end", "0")

	run, lines := follow(ctx, t, from, to.conn.RemoteAddr().String())
	before := received(t, to)
	for i, change := range []string{
		"XTRIM events MAXLEN 5000", "XADD events 6001-1 f v", "XDEL events 3000-1", "XADD events 6002-1 f v", "XDEL events 6002-1",
		"XGROUP CREATE events other 5000-1",
		"LPUSH jobs a b c", "RPOP jobs 2", "LPOP jobs 200", "RPUSH jobs a b c", "EVAL redis.call('LPOP','jobs',2);redis.call('LPUSH','jobs','d') 0",
	} {
		if strings.Contains(change, "events") { // XREADGROUP alone causes no notification
			do(t, from, "XREADGROUP", "GROUP", "g", "worker", "COUNT", "3", "STREAMS", "events", ">")
		}
		do(t, from, strings.Fields(change)...)
		do(t, from, "SET", "change", strconv.Itoa(i))
		for _, question := range []string{"GET change", "XLEN events", "XINFO GROUPS events", "LLEN jobs", "LRANGE jobs 0 9", "LRANGE jobs -9 -1"} {
			args := strings.Fields(question)
			for want := do(t, from, args...); !bytes.Equal(want, do(t, to, args...)); {
				if err := workload.Sleep(ctx, time.Millisecond); err != nil {
					t.Fatalf("after %s, %s answers %q, want %q", change, question, do(t, to, args...), want)
				}
			}
		}
	}
	if err := run.Process.Signal(os.Interrupt); err != nil {
		t.Fatal(err)
	}
	for lines.Scan() {
		t.Errorf("the import says %q", lines.Text())
	}
	if err := run.Wait(); err != nil {
		t.Fatalf("the import: %v", err)
	}
	if n := received(t, to) - before; n > 1<<20 {
		t.Errorf("the import has written %d bytes for a few changes", n)
	}
	sameKeys(t, from, to)
}

// received returns the number of bytes that a server has received.
func received(t *testing.T, r *Redis) (n int) {
	t.Helper()
	_, after, _ := strings.Cut(string(do(t, r, "INFO", "stats")), "total_net_input_bytes:")
	if _, err := fmt.Sscan(after, &n); err != nil {
		t.Fatal(err)
	}
	return n
}

// follow starts an import that follows the changes of a Redis, and returns when it has copied all keys. lines are the next ones that it
// prints.
func follow(ctx context.Context, t *testing.T, from *Redis, to string) (run *exec.Cmd, lines *bufio.Scanner) {
	t.Helper()
	binary, err := cluster.Binary()
	if err != nil {
		t.Fatal(err)
	}
	run = exec.CommandContext(ctx, binary, "import", "--addr", to, "--from", "redis://"+from.conn.RemoteAddr().String(), "--follow", "--replace")
	errs, err := run.StderrPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := run.Start(); err != nil {
		t.Fatal(err)
	}
	lines = bufio.NewScanner(errs)
	if !lines.Scan() || !strings.Contains(lines.Text(), "all keys are copied, and the changes are followed") {
		t.Fatalf("the import says %q", lines.Text())
	}
	return run, lines
}
