//go:build soak

package e2e

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/quorddb/quord/internal/base/admin"
	"github.com/quorddb/quord/test/cluster"
	"github.com/quorddb/quord/test/workload"
)

const ownDiskBytes = 1 << 30

// mountOwnDisk gives a node that has not started yet a small file system of its own. It needs root.
func mountOwnDisk(t *testing.T, n *cluster.Node) {
	t.Helper()
	must(t, os.MkdirAll(n.Dir, 0o700))
	if out, err := exec.Command("mount", "-t", "tmpfs", "-o", fmt.Sprintf("size=%d,mode=700", ownDiskBytes), "none", n.Dir).CombinedOutput(); err != nil {
		t.Fatalf("mount a disk, which needs root: %v: %s", err, out)
	}
	t.Cleanup(func() {
		if n.Running() {
			_ = n.Kill() // it may end by itself meanwhile
		}
		must(t, exec.Command("umount", "--lazy", n.Dir).Run())
	})
}

// awaitWarning waits until the status at the first node has a warning with some words.
func awaitWarning(ctx context.Context, t *testing.T, c *cluster.Cluster, words string) {
	t.Helper()
	s, err := c.WaitStatus(ctx, c.Nodes[0], func(s admin.Status) bool { return strings.Contains(strings.Join(s.Warnings, "\n"), words) })
	must(t, err)
	t.Log(s.Warnings[slices.IndexFunc(s.Warnings, func(w string) bool { return strings.Contains(w, words) })])
}

// A saturated cluster grows from three nodes to six, gets a slow disk and a full one, and shrinks again. BullMQ completes each job once,
// the transactions are strictly serializable, and no increment or key is lost.
func TestGrowingAndShrinkingWithBadDisks(t *testing.T) {
	installPrograms(within(t, 3*time.Minute, "installing the programs"), t)
	c := idleCluster(t, cluster.Config{Nodes: 3, Tablets: 1, Flags: []string{"--request-timeout", "15s"}, Env: []string{"GOMAXPROCS=1"}})
	for _, n := range c.Nodes {
		mountOwnDisk(t, n)
	}
	ctx, first, begun := within(t, 15*time.Minute, "the run"), c.Nodes[0], time.Now()
	must(t, c.StartAll(ctx))
	j := &job{T: t, report: newReport(t), c: c, nodes: workload.NewNodes(c.Addresses()...)}
	defer j.nodes.Close()
	store(ctx, t, first, "before", 1000)
	queue, transactions := jobPrograms[0].start(ctx, t, first), workload.NewTransactions(j.nodes, "txn:")
	transactions.Pause = 50 * time.Millisecond
	stopTransactions := j.start(func(ctx context.Context) error { transactions.Run(ctx, 4); return nil })
	j.counters = workload.NewCounters(j.nodes, "count:", 24)
	stopCounting := j.startCounting()
	work := func(nodes int, when string) {
		t.Helper()
		healthy(t, c, first, nodes, 5*time.Minute)
		done := transactions.Done()
		queue.work(t, when)
		until(ctx, t, func() bool { return transactions.Done() > done }, func() string { return "no transaction ends " + when })
		t.Logf("%s: %d jobs and %d transactions are done %s", took(begun), queue.done, transactions.Done(), when)
	}
	holds := func(n *cluster.Node) int {
		ring, err := c.Ring(ctx, first)
		must(t, err)
		return ring.Nodes[slices.IndexFunc(ring.Nodes, func(m admin.Node) bool { return m.Addr == n.Addr })].Holds
	}

	flood := []string{"bench", "--clients", "32", "--pipeline", "16", "--size", "1000", "--keys", "50000", "--timeout", "30s"}
	must(t, c.Do(ctx, first, append(flood, "--requests", "1000")...)) // it stores all keys first
	stopFlood := j.start(func(flooding context.Context) (err error) {
		for err == nil && flooding.Err() == nil {
			err = c.Do(ctx, first, append(flood, "--prefill=false", "--duration", "5s")...)
		}
		return err
	})
	work(3, "on three saturated nodes")
	for range 3 {
		n, err := c.Add()
		must(t, err)
		mountOwnDisk(t, n)
		must(t, n.Start())
		must(t, c.WaitJoined(ctx, n))
	}
	for { // the transactions keep the tablet whole, so the operator splits it
		ring, err := c.Ring(ctx, first)
		if must(t, err); ring.Tablets >= 8 {
			break
		}
		widest := slices.MaxFunc(ring.TabletList, func(a, b admin.Tablet) int { return a.Slots[1] - a.Slots[0] - (b.Slots[1] - b.Slots[0]) })
		must(t, c.Do(ctx, first, "split", strconv.Itoa(widest.Tablet)))
	}
	for _, n := range c.Nodes {
		must(t, n.WaitReady(ctx))
	}
	work(6, "on six saturated nodes")
	stopFlood()

	added := slices.SortedFunc(slices.Values(c.Nodes[3:]), func(a, b *cluster.Node) int { return holds(b) - holds(a) })
	full, slow := added[0], added[1]
	must(t, slow.Terminate(ctx))
	slow.SyncDelay = 200 * time.Millisecond
	must(t, slow.Start())
	awaitWarning(ctx, t, c, "("+slow.Addr+") is slow")
	until(ctx, t, func() bool { n, err := c.Metric(ctx, "quord_disk_slow"); return err == nil && n == 1 }, func() string { return "the metrics name no single slow disk" })
	work(6, "with a slow disk")

	share, filler := holds(full), filepath.Join(full.Dir, "another-program")
	free, err := full.Metric(ctx, "quord_store_disk_free_bytes")
	must(t, err)
	must(t, exec.Command("fallocate", "--length", strconv.Itoa(int(free)-ownDiskBytes/8), filler).Run())
	awaitWarning(ctx, t, c, "("+full.Addr+") has given up")
	until(ctx, t, func() bool { return holds(full) < share }, func() string { return "the full disk keeps its replicas" })
	work(6, "with a full disk")
	must(t, os.Remove(filler))
	work(6, "when that disk has room again")
	t.Log(quord(ctx, t, c, "set", "weight", idOf(t, c, first, full)+"=2"))
	until(ctx, t, func() bool { return holds(full) >= share }, func() string { return "the node does not get its share again" })
	work(6, "with another weight")

	for _, n := range added {
		must(t, c.Do(ctx, n, "leave"))
	}
	work(3, "on three nodes again")
	stopCounting()
	stopTransactions()
	queue.finish(t)
	must(t, transactions.Check(ctx))
	for _, n := range c.Nodes[:3] {
		must(t, j.counters.Verify(ctx, n.Addr))
		stored(ctx, t, n, "before", 1000)
	}
	t.Logf("counters: %s; %s", j.counters.Tally(), transactions)
}
