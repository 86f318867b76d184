// Package idle measures the cost of an idle cluster of three nodes: the processor time of each node, the wake-ups of
// its threads, and its memory. It also measures the time until the cluster is healthy.
//
// It owns the processes that it starts and their directories, and writes a table in Markdown.
package idle

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"github.com/quorddb/quord/internal/base/admin"
	"github.com/quorddb/quord/test/cluster"
	"github.com/quorddb/quord/test/workload"
)

// settle is the pause between the start and the measurement: a node does more background work for a while after the
// cluster becomes healthy.
const settle = 20 * time.Second

// Bind defines the flags of the measurement, and returns it.
func Bind(flags *flag.FlagSet) func(ctx context.Context, out io.Writer) error {
	tablets := flags.String("tablets", "1,1024,16384", "numbers of tablets; each one starts a cluster")
	duration := flags.Duration("duration", time.Minute, "length of each measurement")
	return func(ctx context.Context, out io.Writer) error {
		fmt.Fprintf(out, "Three nodes are left alone for %s, and then measured for %s.\n\n", settle, *duration)
		fmt.Fprint(out, "| tablets | healthy after | CPU for that | node | CPU, idle | wake-ups/s | memory |\n|--:|--:|--:|---|--:|--:|--:|\n")
		for s := range strings.SplitSeq(*tablets, ",") {
			n, err := strconv.Atoi(s)
			if err == nil {
				err = measure(ctx, out, n, *duration)
			}
			if err != nil {
				return err
			}
		}
		return nil
	}
}

// measure starts a cluster with the given number of tablets and writes a row for each node.
func measure(ctx context.Context, out io.Writer, tablets int, duration time.Duration) (err error) {
	start, cancel := context.WithTimeout(ctx, 15*time.Minute)
	defer cancel()
	c, err := cluster.New(cluster.Config{Nodes: 3, Tablets: tablets})
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, c.Remove()) }()
	begun := time.Now()
	if err := c.StartAll(start); err != nil {
		return err
	}
	if _, err := c.WaitHealthy(start, c.Nodes[0], func(s admin.Status) bool { return s.Nodes.Up == 3 }); err != nil {
		return err
	}
	took := time.Since(begun)
	used, err := cluster.TotalCPU(c.Nodes)
	if err != nil {
		return err
	}
	// These pauses are part of the measurement. They do not wait for an event.
	if err := workload.Sleep(ctx, settle); err != nil {
		return err
	}
	before, err := costs(c)
	if err != nil {
		return err
	}
	begun = time.Now()
	if err := workload.Sleep(ctx, duration); err != nil {
		return err
	}
	span := time.Since(begun)
	after, err := costs(c)
	if err != nil {
		return err
	}
	for i, n := range c.Nodes {
		percent, memory := 100*(after[i].cpu-before[i].cpu).Seconds()/span.Seconds(), after[i].memory>>20
		fmt.Fprintf(out, "| %d | %.1f s | %.1f s | %s | %.2f %% | %.0f | %d MB |\n", tablets, took.Seconds(), used.Seconds(), n.Name,
			percent, float64(after[i].wakes-before[i].wakes)/span.Seconds(), memory)
	}
	return nil
}

// cost is the resources that a process has used.
type cost struct {
	cpu    time.Duration
	wakes  int64 // voluntary context switches of all threads
	memory int64 // resident, in bytes
}

func costs(c *cluster.Cluster) ([]cost, error) {
	out := make([]cost, len(c.Nodes))
	for i, n := range c.Nodes {
		var err error
		out[i].cpu, err = n.CPU()
		if err != nil {
			return nil, err
		}
		dir := filepath.Join("/proc", strconv.Itoa(n.PID()))
		out[i].memory, err = n.Memory()
		if err != nil {
			return nil, err
		}
		threads, err := filepath.Glob(filepath.Join(dir, "task", "*", "status"))
		if err != nil {
			return nil, err
		}
		for _, t := range threads {
			if n, err := cluster.ProcessField(t, "voluntary_ctxt_switches:"); err == nil { // a thread may have ended
				out[i].wakes += n
			}
		}
	}
	return out, nil
}
