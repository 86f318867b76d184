//go:build soak

package e2e

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/quorddb/quord/internal/base/admin"
	"github.com/quorddb/quord/test/cluster"
)

// The story of the product: BullMQ, Celery and Sidekiq work on one node, with their default names and settings. The cluster grows
// to three and to five nodes with 16 tablets. The node with the coordinator is killed, and another one leaves. Every job runs once,
// and no program sees an error, also while the cluster moves their keys together. At the end a job costs at most 1.5 times the log
// entries that it did on one node.
func TestJobQueuesWhileTheClusterGrows(t *testing.T) {
	installPrograms(within(t, 3*time.Minute, "installing the programs"), t)
	c := newCluster(t, cluster.Config{Nodes: 1, Tablets: 1, ReplaceAfter: 3 * time.Second})
	ctx, first := within(t, 15*time.Minute, "the story"), c.Nodes[0]
	var queues []*jobQueue
	var families []string
	for _, p := range jobPrograms {
		queues, families = append(queues, p.start(ctx, t, first)), append(families, p.families[0])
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
		must(t, c.Do(ctx, n, args...))
	}
	work("on one node")
	alone := entriesPerJob(ctx, t, c, "on one node", queues...)
	staysCheap := func(when string) {
		t.Helper()
		if cost := entriesPerJob(ctx, t, c, when, queues...); cost > 1.5*alone {
			t.Errorf("%s a job takes %.1f log entries, and on one node %.1f: want at most 1.5 times as many", when, cost, alone)
		}
	}
	for _, nodes := range []int{3, 5} {
		for len(c.Nodes) < nodes {
			n, err := c.Grow()
			must(t, err)
			must(t, c.WaitJoined(ctx, n))
		}
		healthy(t, c, first, nodes, 2*time.Minute)
		work(fmt.Sprintf("on %d nodes", nodes))
	}
	// With enough load, further nodes would get a part of the data, but for the commands that use several slots. So the cluster moves their
	// keys together.
	loading, stop := context.WithCancel(ctx)
	var load sync.WaitGroup
	db := client(t, first)
	load.Go(func() {
		for loading.Err() == nil {
			if err := loadToSpread(loading, db); err != nil && loading.Err() == nil {
				t.Error(err)
			}
		}
	})
	defer load.Wait()
	defer stop()
	awaitFamilies(ctx, t, c, families)
	stop()
	work("in their families")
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
	staysCheap("on 16 tablets")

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
	staysCheap("at the end")
	for _, q := range queues {
		q.finish(t)
	}
}

// Each program starts on 16 tablets, with its default names. The cluster finds its keys and moves them together, without an error. Then a
// job costs at most 1.2 times the log entries that it does on one tablet.
func TestJobQueuesOnManyTablets(t *testing.T) {
	installPrograms(within(t, 3*time.Minute, "installing the programs"), t)
	t.Setenv("AHEAD", "1") // see story.js
	for _, p := range jobPrograms {
		t.Run(p.name, func(t *testing.T) {
			cost, spread := map[int]float64{}, 0.0
			for _, tablets := range []int{1, 16} {
				c := newCluster(t, cluster.Config{Nodes: 3, Tablets: tablets})
				ctx := within(t, 5*time.Minute, "the jobs")
				if tablets > 1 {
					verb(t, c, c.Nodes[0], 0, "set", "together", "manual")
				}
				q := p.start(ctx, t, c.Nodes[0])
				if tablets > 1 {
					spread = entriesPerJob(ctx, t, c, "on 16 tablets, spread", q)
					s, err := c.WaitStatus(ctx, c.Nodes[1], func(s admin.Status) bool { return s.Families != nil && len(s.Families.Proposed) > 0 })
					must(t, err)
					if said := verb(t, c, c.Nodes[1], 0, "status"); s.Families.Learned > 0 || !strings.Contains(said, "quord set together manual") {
						t.Errorf("the cluster learns nevertheless, or does not say why not:\n%s", said)
					}
					verb(t, c, c.Nodes[0], 0, "set", "together", "auto")
					awaitFamilies(ctx, t, c, p.families)
				}
				cost[tablets] = entriesPerJob(ctx, t, c, fmt.Sprintf("with --tablets %d", tablets), q)
				q.finish(t)
				c.Stop()
			}
			t.Logf("log entries for a job: %.1f on one tablet, %.1f spread over 16, and %.1f in families", cost[1], spread, cost[16])
			if cost[16] > 1.2*cost[1] {
				t.Errorf("a job takes %.1f log entries on 16 tablets, and %.1f on one: want at most 1.2 times as many", cost[16], cost[1])
			}
		})
	}
}

// Without any setting, a job on 16 tablets costs at most 1.2 times its log entries on one, a minute after the program has started. The
// cluster learns a family only from ten commands a second, so the machine must not be overloaded.
func TestJobQueuesAfterAMinute(t *testing.T) {
	installPrograms(within(t, 3*time.Minute, "installing the programs"), t)
	t.Setenv("AHEAD", "1") // see story.js
	for _, p := range jobPrograms {
		t.Run(p.name, func(t *testing.T) {
			cost := func(tablets int, after time.Duration) float64 {
				c := newCluster(t, cluster.Config{Nodes: 3, Tablets: tablets})
				defer c.Stop()
				ctx := within(t, 5*time.Minute, "the jobs")
				q := p.start(ctx, t, c.Nodes[0])
				for begun := time.Now(); time.Since(begun) < after; {
					q.work(t, "in the first minute")
				}
				entries := entriesPerJob(ctx, t, c, fmt.Sprintf("with --tablets %d", tablets), q)
				q.finish(t)
				return entries
			}
			if one, many := cost(1, 0), cost(16, time.Minute); many > 1.2*one {
				t.Errorf("after a minute a job takes %.1f log entries on 16 tablets, and %.1f on one: want at most 1.2 times as many", many, one)
			}
		})
	}
}

// jobProgram is one of the programs story.*, with the prefixes of the keys that it uses together, the busiest one first.
type jobProgram struct {
	name     string
	command  func(addr string) []string
	families []string
}

var jobPrograms = []jobProgram{
	{"BullMQ", func(addr string) []string { return []string{"node", "programs/story.js", addr} }, []string{"bull:mail:"}},
	{"Celery", func(addr string) []string { return []string{"/usr/bin/python3", "programs/story.py", addr} }, []string{"unacked", "celery"}},
	{"Sidekiq", func(string) []string { return []string{"sidekiq", "--require", "./programs/story.rb"} }, []string{"queue"}},
}

// awaitFamilies waits until `quord keyspace list` shows these families, and their keys have moved. It must show no prefix that no program
// uses together.
func awaitFamilies(ctx context.Context, t *testing.T, c *cluster.Cluster, want []string) {
	t.Helper()
	begun := time.Now()
	var learned []string
	until(ctx, t, func() bool {
		s, err := c.Status(ctx, c.Nodes[0])
		if must(t, err); s.Families == nil || s.Families.Learned < len(want) {
			return false
		}
		var list admin.Keyspaces
		must(t, json.Unmarshal([]byte(verb(t, c, c.Nodes[0], 0, "keyspace", "list", "--json")), &list))
		learned = nil
		for _, f := range list.Families {
			if !slices.ContainsFunc(jobPrograms, func(p jobProgram) bool { return slices.Contains(p.families, f.Prefix) }) {
				t.Fatalf("the cluster learns %q", f.Prefix)
			}
			if f.State == "learned" {
				learned = append(learned, f.Prefix)
			}
		}
		return len(learned) == len(list.Families) && !slices.ContainsFunc(want, func(p string) bool { return !slices.Contains(learned, p) })
	}, func() string { return fmt.Sprintf("the families are %q, want %q", learned, want) })
	t.Logf("%q are learned after %s", learned, took(begun))
}

// entriesPerJob returns the log entries of all tablets for each job, while each program does at least 300.
func entriesPerJob(ctx context.Context, t *testing.T, c *cluster.Cluster, when string, queues ...*jobQueue) float64 {
	t.Helper()
	total := func(metric string) float64 { return totalOf(sumOfMetric(ctx, t, c.Running(), metric)) }
	count := func() (jobs int, entries float64) {
		var all sync.WaitGroup
		for _, q := range queues { // so that their numbers are about equally old
			all.Go(func() { q.ask() })
		}
		all.Wait()
		for _, q := range queues {
			q.check(t, when)
			jobs += q.done
		}
		return jobs, total("quord_log_entries_total")
	}
	jobsBefore, entriesBefore := count()
	commands, coordinated := total("quord_commands_total"), total("quord_coordinator_commands_total")
	begun := time.Now()
	for _, q := range queues {
		for wanted := q.done + 300; q.done < wanted; {
			q.work(t, when)
		}
	}
	jobs, entries := count()
	jobs, entries = jobs-jobsBefore, entries-entriesBefore
	t.Logf("%s: %.0f log entries for %d jobs in %s, %.2f for each; %.0f commands, %.0f at the coordinator", when, entries, jobs, took(begun),
		entries/float64(jobs), total("quord_commands_total")-commands, total("quord_coordinator_commands_total")-coordinated)
	return entries / float64(jobs)
}

// jobQueue is a running jobProgram.
type jobQueue struct {
	cmd    *exec.Cmd
	in     io.WriteCloser
	out    *bufio.Scanner
	errors bytes.Buffer
	done   int // jobs, at its latest answer
	ended  bool
}

func (p *jobProgram) start(ctx context.Context, t *testing.T, n *cluster.Node) *jobQueue {
	t.Helper()
	return p.startAt(ctx, t, n.Addr)
}

// startAt is like start. The address may begin with USER:PASSWORD@.
func (p *jobProgram) startAt(ctx context.Context, t *testing.T, addr string) *jobQueue {
	t.Helper()
	args := p.command(addr)
	q := &jobQueue{cmd: exec.CommandContext(ctx, args[0], args[1:]...)}
	q.cmd.Env, q.cmd.Stderr = append(os.Environ(), "REDIS_URL=redis://"+addr), &q.errors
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
	q.ask()
	q.check(t, when)
}

func (q *jobQueue) ask() {
	_, _ = io.WriteString(q.in, "\n") // a program that has ended gives no answer
	for q.out.Scan() {
		if _, err := fmt.Sscanf(q.out.Text(), "ok %d", &q.done); err == nil {
			return
		}
	}
	q.ended = true
}

func (q *jobQueue) check(t *testing.T, when string) {
	t.Helper()
	if q.ended {
		t.Fatalf("%s %s: %v\n%s", q.cmd.Args, when, q.cmd.Wait(), &q.errors)
	}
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
