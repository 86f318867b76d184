package main

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"time"

	"github.com/quorddb/quord/internal/base/admin"
	"github.com/quorddb/quord/internal/base/freeport"
	"github.com/quorddb/quord/test/cluster"
	"github.com/quorddb/quord/test/workload"
)

// limit is a measured value with the highest acceptable one. most is 0 if there is none.
type limit struct {
	what        string
	value, most float64
	unit        string
}

func (l *limit) String() string {
	show := func(v float64) string {
		if v >= 10 {
			return fmt.Sprintf("%.0f %s", v, l.unit)
		}
		return fmt.Sprintf("%.2g %s", v, l.unit)
	}
	if l.most == 0 {
		return fmt.Sprintf("| %s | %s | | |", l.what, show(l.value))
	}
	return fmt.Sprintf("| %s | %s | %s | %s |", l.what, show(l.value), show(l.most), verdict(l.value <= l.most))
}

// milliseconds returns a limit of a duration.
func milliseconds(what string, value, most time.Duration) limit {
	return limit{what, value.Seconds() * 1000, most.Seconds() * 1000, "ms"}
}

// latencyLimits returns the limits of the open loop.
func latencyLimits(r *results) []limit {
	m, ok := r.median(quordThree, load{halfSpeed, 1})
	if !ok {
		return nil
	}
	return []limit{
		milliseconds(halfSpeed+", 3 nodes: p50", m.p50, 1500*time.Microsecond), milliseconds("the same: p99", m.p99, 6*time.Millisecond),
	}
}

const (
	// idleSettles is the time between the start of a cluster and the measurement of its idle nodes, idleFor the length of that.
	idleSettles, idleFor = 20 * time.Second, 20 * time.Second
	// splitProbed is the time for which keys are written before and after a split.
	splitProbed = 2 * time.Second
	megabyte    = 1 << 20
)

// measureLimits measures what does not depend on other systems: how soon a new cluster serves, what an idle node costs, and for how
// long keys cannot be written because of a split or the kill of a leader.
func measureLimits(ctx context.Context, kills int) (limits []limit, err error) {
	ready, err := measureStart(ctx)
	if err != nil {
		return nil, fmt.Errorf("start a cluster: %w", err)
	}
	limits = append(limits, milliseconds("quord dev: all three nodes have answered a SET", ready, 1500*time.Millisecond))
	start, cancel := context.WithTimeout(ctx, 2*time.Minute)
	defer cancel()
	c, err := cluster.Start(start, cluster.Config{Nodes: 3})
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, c.Remove()) }()
	idle, err := measureIdle(ctx, c)
	if err != nil {
		return nil, fmt.Errorf("idle: %w", err)
	}
	limits = append(limits, idle...)
	split, err := measureSplit(ctx, c)
	if err != nil {
		return nil, fmt.Errorf("split: %w", err)
	}
	limits = append(limits, split...)
	gaps, err := measureGaps(ctx, c, kills)
	return append(limits, gaps...), err
}

// measureStart returns the time from the start of `quord dev` until each node has answered a write.
func measureStart(ctx context.Context) (took time.Duration, err error) {
	binary, err := cluster.Binary()
	if err != nil {
		return 0, err
	}
	dir, err := os.MkdirTemp("", "quord-dev-")
	if err != nil {
		return 0, err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(dir)) }()
	port, err := freeport.Take(nil, 1, 2, 1000, 1001, 1002, 2000, 2001, 2002, 3000, 3001, 3002, 4000, 4001, 4002, 10000, 10001, 10002)
	if err != nil {
		return 0, err
	}
	addr := func(i int) string { return net.JoinHostPort("127.0.0.1", strconv.Itoa(port+i)) }
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	begun := time.Now()
	s, err := cluster.StartServer(ctx, addr(0), filepath.Join(dir, "log"), binary, "dev", "--port", strconv.Itoa(port), "--dir", filepath.Join(dir, "ring"))
	if err != nil {
		return 0, err
	}
	defer func() { err = errors.Join(err, s.Terminate()) }() // the nodes write to dir until then
	for i := range 3 {
		client := workload.NewClient(addr(i), 1)
		defer client.Close()
		for client.Set(ctx, "ready", "", 0).Err() != nil {
			if err := workload.Sleep(ctx, 10*time.Millisecond); err != nil {
				return 0, err
			}
		}
	}
	return time.Since(begun), nil
}

// measureIdle returns the memory and the processor time of the node that uses the most.
func measureIdle(ctx context.Context, c *cluster.Cluster) ([]limit, error) {
	// These pauses are part of the measurement. They do not wait for an event.
	if err := workload.Sleep(ctx, idleSettles); err != nil {
		return nil, err
	}
	used := make([]time.Duration, len(c.Nodes))
	for i, n := range c.Nodes {
		var err error
		if used[i], err = n.CPU(); err != nil {
			return nil, err
		}
	}
	if err := workload.Sleep(ctx, idleFor); err != nil {
		return nil, err
	}
	var cpu, memory float64
	for i, n := range c.Nodes {
		now, err := n.CPU()
		if err != nil {
			return nil, err
		}
		bytes, err := n.Memory()
		if err != nil {
			return nil, err
		}
		cpu, memory = max(cpu, 100*(now-used[i]).Seconds()/idleFor.Seconds()), max(memory, float64(bytes)/megabyte)
	}
	return []limit{{"memory of an idle node", memory, 40, "MB"}, {"processor time of an idle node, of one core", cpu, 0.5, "%"}}, nil
}

// measureSplit returns the longest time without a successful write to a key while its tablet is split, and in as much time without a split.
func measureSplit(ctx context.Context, c *cluster.Cluster) ([]limit, error) {
	s, err := c.WaitHealthy(ctx, c.Nodes[0], nil)
	if err != nil {
		return nil, err
	}
	client := workload.NewClient(c.Nodes[1].Addr, probes)
	defer client.Close()
	var keys []string
	for i := range probes {
		keys = append(keys, fmt.Sprintf("probe:%d", i))
	}
	gapWhile := func(change func() error) (time.Duration, error) {
		running, stop := context.WithCancel(ctx)
		defer stop()
		longest := probeWrites(running, client, keys)
		err := errors.Join(workload.Sleep(ctx, splitProbed), change(), workload.Sleep(ctx, splitProbed))
		stop()
		return slices.Max(longest()), err
	}
	without, err := gapWhile(func() error { return nil })
	if err != nil {
		return nil, err
	}
	with, err := gapWhile(func() error {
		_, stderr, code, err := c.Quord(ctx, c.Nodes[0], "split", "0")
		if err == nil && code != 0 {
			err = fmt.Errorf("exit code %d: %s", code, stderr)
		}
		return err
	})
	if err != nil {
		return nil, err
	}
	_, err = c.WaitStatus(ctx, c.Nodes[0], func(now admin.Status) bool { return now.Healthy && now.Tablets.Total > s.Tablets.Total })
	return []limit{
		milliseconds("split of a tablet: longest time without a successful write to a key", with, 20*time.Millisecond),
		milliseconds("the same without a split", without, 0),
	}, err
}
