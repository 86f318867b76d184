//go:build soak

package e2e

import (
	"bufio"
	"bytes"
	"context"
	"fmt"
	"io"
	"os"
	"os/exec"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/quorddb/quord/internal/base/admin"
	"github.com/quorddb/quord/test/cluster"
)

// The story of the product: BullMQ, Celery and Sidekiq work on one node, with their default names and settings. The cluster grows
// to three and to five nodes with 16 tablets. The node with the coordinator is killed, and another one leaves. Every job runs once,
// and no program sees an error.
func TestJobQueuesWhileTheClusterGrows(t *testing.T) {
	installPrograms(within(t, 3*time.Minute, "installing the programs"), t)
	c := newCluster(t, cluster.Config{Nodes: 1, Tablets: 1, ReplaceAfter: 3 * time.Second})
	ctx, first := within(t, 8*time.Minute, "the story"), c.Nodes[0]
	queues := []*jobQueue{
		startQueue(ctx, t, first, "node", "programs/story.js", first.Addr),
		startQueue(ctx, t, first, "/usr/bin/python3", "programs/story.py", first.Addr),
		startQueue(ctx, t, first, "sidekiq", "--require", "./programs/story.rb"),
	}
	begun := time.Now()
	work := func(when string) {
		t.Helper()
		for _, q := range queues {
			q.work(t, when)
		}
		t.Logf("%s: jobs are done %s", took(begun), when)
	}
	quord := func(n *cluster.Node, args ...string) {
		t.Helper()
		if out, errs, code, err := c.Quord(ctx, n, args...); err != nil || code != 0 {
			t.Fatalf("quord %s: %v, exit code %d: %s%s", args, err, code, out, errs)
		}
	}
	work("on one node")
	for _, nodes := range []int{3, 5} {
		for len(c.Nodes) < nodes {
			n, err := c.Add()
			must(t, err)
			must(t, n.Start())
			must(t, c.WaitJoined(ctx, n))
		}
		healthy(t, c, first, nodes, 2*time.Minute)
		work(fmt.Sprintf("on %d nodes", nodes))
	}
	for {
		ring, err := c.Ring(ctx, first)
		must(t, err)
		if ring.Tablets >= 16 {
			break
		}
		widest := slices.MaxFunc(ring.TabletList, func(a, b admin.Tablet) int { return a.Slots[1] - a.Slots[0] - (b.Slots[1] - b.Slots[0]) })
		quord(first, "split", strconv.Itoa(widest.Tablet))
	}
	healthy(t, c, first, 5, 2*time.Minute)
	work("on 16 tablets")

	// The programs know only the first node. If it has the coordinator, a node dies that leads other keys.
	victim := leaderOf(ctx, t, c, keyOfSlot0)
	if victim == first {
		victim = c.Nodes[1]
	}
	must(t, victim.Kill())
	work("after a node was killed")
	id, err := c.ID(ctx, first, victim)
	must(t, err)
	until(ctx, t, func() bool {
		_, _, code, err := c.Quord(ctx, first, "remove", id)
		return err == nil && code == 0
	}, func() string { return "the dead node cannot be removed" })
	healthy(t, c, first, 4, 2*time.Minute)
	quord(c.Running()[1], "leave")
	healthy(t, c, first, 3, 2*time.Minute)
	work("after a node has left")
	for _, q := range queues {
		q.finish(t)
	}
}

// jobQueue is one of the programs story.*.
type jobQueue struct {
	cmd    *exec.Cmd
	in     io.WriteCloser
	out    *bufio.Scanner
	errors bytes.Buffer
}

func startQueue(ctx context.Context, t *testing.T, n *cluster.Node, program string, args ...string) *jobQueue {
	t.Helper()
	q := &jobQueue{cmd: exec.CommandContext(ctx, program, args...)}
	q.cmd.Env, q.cmd.Stderr = append(os.Environ(), "REDIS_URL=redis://"+n.Addr), &q.errors
	out, err := q.cmd.StdoutPipe()
	must(t, err)
	q.in, err = q.cmd.StdinPipe()
	must(t, err)
	q.out = bufio.NewScanner(out)
	must(t, q.cmd.Start())
	return q
}

// work waits until the program has done further jobs.
func (q *jobQueue) work(t *testing.T, when string) {
	t.Helper()
	_, _ = io.WriteString(q.in, "\n") // a program that has ended gives no answer
	for q.out.Scan() {
		if q.out.Text() == "ok" {
			return
		}
	}
	t.Fatalf("%s %s: %v\n%s", q.cmd.Args, when, q.cmd.Wait(), &q.errors)
}

// finish waits until the program has done all its jobs, and has found that each has run once.
func (q *jobQueue) finish(t *testing.T) {
	t.Helper()
	must(t, q.in.Close())
	for q.out.Scan() {
		t.Logf("%s: %s", q.cmd.Args[0], q.out.Text())
	}
	if err := q.cmd.Wait(); err != nil {
		t.Errorf("%s: %v\n%s", q.cmd.Args, err, &q.errors)
	}
}
