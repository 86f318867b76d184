// Package many runs a cluster of many real processes on loopback, for a comparison with `lab scale`. It measures the mean idle
// node, a join, and the silent death of a node.
//
// It owns the processes that it starts and their directories, and writes a table in Markdown. It needs Linux.
package many

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"math/bits"
	"time"

	"github.com/quorddb/quord/internal/base/admin"
	"github.com/quorddb/quord/test/cluster"
	"github.com/quorddb/quord/test/workload"
)

// settle is the pause before the idle nodes are measured: the ring rests after ten seconds without a change.
const settle = 20 * time.Second

// Bind defines the flags of the measurement, and returns it.
func Bind(flags *flag.FlagSet) func(ctx context.Context, out io.Writer) error {
	nodes := flags.Int("nodes", 30, "number of processes, 4 to 100")
	duration := flags.Duration("duration", 20*time.Second, "length of the idle measurement")
	return func(ctx context.Context, out io.Writer) error { return measure(ctx, out, *nodes, *duration) }
}

func measure(ctx context.Context, out io.Writer, nodes int, duration time.Duration) (err error) {
	if nodes < 4 || nodes > 100 || duration <= 0 {
		return errors.New("-nodes must be 4 to 100, and -duration positive")
	}
	ctx, cancel := context.WithTimeout(ctx, duration+8*time.Minute)
	defer cancel()
	c, err := cluster.New(cluster.Config{Nodes: nodes, Tablets: 1 << bits.Len(uint(2*nodes-1))})
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, c.Remove()) }()
	for i, n := range c.Nodes { // one at a time, because all of them share the processors of one machine
		if i > 0 {
			n.Join(c.Nodes[0].PeerAddr)
		}
		if err := n.Start(); err != nil {
			return err
		}
		if err := c.WaitJoined(ctx, n); err != nil {
			return err
		}
	}
	if err := awaitAll(ctx, c); err != nil {
		return err
	}
	fmt.Fprintf(out, "All nodes on loopback.\n\n| %d processes | measured |\n|---|--:|\n", nodes)
	idleRate, err := idle(ctx, out, c, duration)
	if err != nil {
		return err
	}
	if err := join(ctx, out, c, idleRate); err != nil {
		return err
	}
	return death(ctx, out, c)
}

// awaitAll waits until the cluster is healthy with all its nodes.
func awaitAll(ctx context.Context, c *cluster.Cluster) error {
	_, err := c.WaitHealthy(ctx, c.Nodes[0], func(s admin.Status) bool { return s.Nodes.Up == len(c.Nodes) })
	return err
}

// idle measures the mean idle node, and returns the bytes that all nodes send in a second.
func idle(ctx context.Context, out io.Writer, c *cluster.Cluster, duration time.Duration) (rate float64, err error) {
	// These pauses are part of the measurement. They do not wait for an event.
	if err := workload.Sleep(ctx, settle); err != nil {
		return 0, err
	}
	sentBefore, err := metric(ctx, c, sentBytes)
	before, err2 := usageOf(c)
	if err := errors.Join(err, err2, workload.Sleep(ctx, duration)); err != nil {
		return 0, err
	}
	after, err := usageOf(c)
	sent, err2 := metric(ctx, c, sentBytes)
	connections, err3 := metric(ctx, c, "quord_peers_connected")
	if err := errors.Join(err, err2, err3); err != nil {
		return 0, err
	}
	nodes, seconds := float64(len(c.Nodes)), after.at.Sub(before.at).Seconds()
	rate = (sent.sum - sentBefore.sum) / sent.at.Sub(sentBefore.at).Seconds()
	cpu := after.cpu - before.cpu
	fmt.Fprintf(out, "| connections of a node | %.1f |\n| its kB sent a second | %.1f |\n",
		connections.sum/nodes, rate/nodes/1e3)
	fmt.Fprintf(out, "| its share of a core | %.2f %% |\n| its resident memory | %.0f MB |\n",
		100*cpu.Seconds()/nodes/seconds, float64(after.memory)/nodes/1e6)
	return rate, nil
}

func join(ctx context.Context, out io.Writer, c *cluster.Cluster, idleRate float64) error {
	before, err := metric(ctx, c, sentBytes)
	if err != nil {
		return err
	}
	n, err := c.Add()
	if err != nil {
		return err
	}
	n.Join(c.Nodes[0].PeerAddr)
	begun := time.Now()
	if err := n.Start(); err != nil {
		return err
	}
	if err := n.WaitReady(ctx); err != nil {
		return err
	}
	took := time.Since(begun)
	if err := awaitAll(ctx, c); err != nil {
		return err
	}
	after, err := metric(ctx, c, sentBytes)
	if err != nil {
		return err
	}
	extra := after.sum - before.sum - idleRate*after.at.Sub(before.at).Seconds()
	fmt.Fprintf(out, "| a join, until ready | %.1f s |\n| its bytes beyond those of idle nodes | %.1f MB |\n", took.Seconds(), extra/1e6)
	return nil
}

// death stops the leader of a key by a signal, so that the others notice only its silence.
func death(ctx context.Context, out io.Writer, c *cluster.Cluster) error {
	const key = "many"
	leader, via, err := c.Leader(ctx, key)
	if err != nil {
		return err
	}
	client := workload.NewClient(via.Addr, 1)
	defer client.Close()
	if err := leader.Pause(); err != nil {
		return err
	}
	begun := time.Now()
	if err := client.Set(ctx, key, 1, 0).Err(); err != nil { // the node holds it until the tablet has a leader
		return err
	}
	fmt.Fprintf(out, "| a silent leader, until a write succeeds | %.1f s |\n", time.Since(begun).Seconds())
	if _, err := c.WaitStatus(ctx, via, func(s admin.Status) bool { return s.Nodes.Down == 1 }); err != nil {
		return err
	}
	fmt.Fprintf(out, "| until it is marked down | %.1f s |\n", time.Since(begun).Seconds())
	return leader.Kill()
}

// usage is the sum of the resources that the processes have used.
type usage struct {
	at     time.Time
	cpu    time.Duration
	memory int64 // resident, in bytes
}

func usageOf(c *cluster.Cluster) (usage, error) {
	u := usage{at: time.Now()}
	for _, n := range c.Nodes {
		cpu, err := n.CPU()
		memory, err2 := n.Memory()
		if err := errors.Join(err, err2); err != nil {
			return u, err
		}
		u.cpu, u.memory = u.cpu+cpu, u.memory+memory
	}
	return u, nil
}

const sentBytes = "quord_peer_sent_bytes_total"

// sample is the sum of a metric over all nodes and labels.
type sample struct {
	sum float64
	at  time.Time // the middle of the requests
}

func metric(ctx context.Context, c *cluster.Cluster, name string) (sample, error) {
	begun := time.Now()
	sum, err := c.Metric(ctx, name)
	return sample{sum, begun.Add(time.Since(begun) / 2)}, err
}
