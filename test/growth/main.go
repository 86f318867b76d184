// Command growth measures the effects on clients while a cluster grows: when tablets are split, and when a node joins. A
// few clients write and read at a fixed rate all the time. Each change is compared with a span before it without any.
//
// It owns the processes that it starts and their directories, and prints tables in Markdown.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"os/signal"
	"runtime"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/quorddb/quord/internal/base/admin"
	"github.com/quorddb/quord/test/cluster"
	"github.com/quorddb/quord/test/workload"
)

const (
	// valueBytes is the size of the values that fill the cluster. They are random, so that they are not compressed.
	valueBytes = 4 << 10
	// before is the length of the span before a change, and after the time for which its effects count.
	before = 10 * time.Second
	after  = 2 * time.Second
	// within bounds the time of the whole measurement.
	within = 30 * time.Minute
	// memory is the --memory of each node. All four share a machine.
	memory = "512MiB"
)

func main() {
	data := flag.Int("mib", 1024, "data in the cluster when the fourth node joins, in MiB")
	splits := flag.Int("splits", 6, "number of splits")
	elements := flag.Int("elements", 0, "instead, measure a hash with that many fields: created, read, moved and deleted")
	flag.Parse()
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	workload.Quiet()
	err := measure(ctx, *data, *splits, *elements)
	if err = errors.Join(err, cluster.Cleanup()); err != nil {
		fmt.Fprintln(os.Stderr, "growth:", err)
		os.Exit(1)
	}
}

func measure(ctx context.Context, mib, splits, elements int) (err error) {
	ctx, cancel := context.WithTimeout(ctx, within)
	defer cancel()
	c, err := cluster.Start(ctx, cluster.Config{Nodes: 3, Tablets: 8, Flags: []string{"--memory", memory}})
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, c.Remove()) }()
	fmt.Printf("load of the machine with %d cores: %s\n\n", runtime.NumCPU(), machineLoad())
	if elements > 0 {
		load := startLoad(ctx, c.Addresses())
		defer load.stop()
		return measureCollection(ctx, c, load, elements)
	}
	if err := fill(ctx, c, min(mib, 64)); err != nil {
		return err
	}
	load := startLoad(ctx, c.Addresses())
	defer load.stop()
	if err := measureSplits(ctx, c, load, splits); err != nil || mib == 0 {
		return err
	}
	load.stop()
	if err := fill(ctx, c, mib-64); err != nil {
		return err
	}
	load = startLoad(ctx, c.Addresses())
	defer load.stop()
	fmt.Printf("\nload of the machine: %s\n\n", machineLoad())
	return measureJoin(ctx, c, load)
}

// measureSplits splits the largest tablet several times.
func measureSplits(ctx context.Context, c *cluster.Cluster, load *load, splits int) error {
	fmt.Println("| split of | keys | took | longest time without a successful write to a key | the same before the split |\n|---|--:|--:|--:|--:|")
	for range splits {
		ring, err := c.Ring(ctx, c.Nodes[0])
		if err != nil {
			return err
		}
		t := ring.TabletList[0]
		// These pauses are part of the measurement. They do not wait for an event.
		if err := workload.Sleep(ctx, before); err != nil {
			return err
		}
		begun := time.Now()
		if _, stderr, code, err := c.Quord(ctx, c.Nodes[0], "split", strconv.Itoa(t.Tablet)); err != nil || code != 0 {
			return fmt.Errorf("split tablet %d: exit code %d, %w: %s", t.Tablet, code, err, stderr)
		}
		took := time.Since(begun)
		if err := workload.Sleep(ctx, after); err != nil {
			return err
		}
		fmt.Printf("| slots %d to %d | %d | %.1f s | %d ms | %d ms |\n", t.Slots[0], t.Slots[1], t.Keys, took.Seconds(),
			load.gap(begun, time.Now()).Milliseconds(), load.gap(begun.Add(-before), begun).Milliseconds())
	}
	return nil
}

// measureJoin adds a fourth node and waits until it has its part of the data.
func measureJoin(ctx context.Context, c *cluster.Cluster, load *load) error {
	s, err := c.WaitHealthy(ctx, c.Nodes[0], nil)
	if err != nil {
		return err
	}
	if err := workload.Sleep(ctx, before); err != nil {
		return err
	}
	begun := time.Now()
	n, err := c.Add()
	if err == nil {
		err = n.Start()
	}
	if err == nil {
		err = c.WaitJoined(ctx, n)
	}
	if err != nil {
		return err
	}
	fastest, progress := int64(0), ""
	_, err = c.WaitStatus(ctx, n, func(s admin.Status) bool {
		for _, w := range s.Workers {
			if w.Name == "receive snapshots" {
				fastest = max(fastest, w.BytesPerSec)
			}
		}
		if now := fmt.Sprintf("%d tablets, %d being moved, %d being split", s.Tablets.Total, s.Tablets.Moving, s.Tablets.Splitting); now != progress {
			progress = now
			fmt.Fprintf(os.Stderr, "%6.1f s  %s\n", time.Since(begun).Seconds(), now)
		}
		return s.Healthy && s.Nodes.Up == 4
	})
	if err != nil {
		return err
	}
	joined := time.Now()
	fmt.Printf("A fourth node joined a cluster with %d MiB of data within %.0f s. It received up to %d MiB/s.\n\n",
		s.Tablets.Bytes>>20, joined.Sub(begun).Seconds(), fastest>>20)
	fmt.Println("| clients | operations/s | p50 | p99 | longest | failed |\n|---|--:|--:|--:|--:|--:|")
	fmt.Printf("| before | %s |\n| during the join | %s |\n", load.latency(begun.Add(-before), begun), load.latency(begun, joined))
	return nil
}

// fill writes that many MiB.
func fill(ctx context.Context, c *cluster.Cluster, mib int) error {
	const batch = 64
	client := workload.NewClient(c.Nodes[0].Addr, 1)
	defer client.Close()
	value := make([]byte, valueBytes)
	random := rand.NewChaCha8([32]byte{})
	for n := 0; n < mib<<20/valueBytes; n += batch {
		p := client.Pipeline()
		for range batch {
			_, _ = random.Read(value) // never fails
			p.Set(ctx, fmt.Sprintf("fill:%x", random.Uint64()), string(value), 0)
		}
		if _, err := p.Exec(ctx); err != nil {
			return fmt.Errorf("fill the cluster: %w", err)
		}
	}
	return nil
}

// machineLoad returns the average number of runnable threads in the last minute.
func machineLoad() string {
	b, err := os.ReadFile("/proc/loadavg")
	if err != nil {
		return "unknown"
	}
	first, _, _ := strings.Cut(string(b), " ")
	return first
}
