// Package cold measures nodes with four times as much data as memory, on a disk that takes time (package slowdisk). A control group limits
// each node's memory with the system's cache of its files. Rates are shares of the reads that the disk gives to 32 threads in the same run.
//
// It owns the disk, the control groups and the processes that it starts, and writes a table in Markdown. It needs root.
package cold

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/quorddb/quord/internal/cli/bench"
	"github.com/quorddb/quord/test/cluster"
	"github.com/quorddb/quord/test/slowdisk"
)

// run is one measurement.
type run struct {
	mb, memory      int
	delay, duration time.Duration
	release         string

	out     io.Writer
	disk    *slowdisk.Disk
	oneRead time.Duration // the time of a read for one thread
	rate    float64       // the reads a second of 32 threads
	seed    uint64        // of the latest load
}

// dataSet is some data with the loads on it.
type dataSet struct {
	name    string
	measure func(*trial, context.Context) error
}

var dataSets = []dataSet{{"strings", (*trial).longStrings}, {"short", (*trial).shortStrings}, {"collections", (*trial).collections}}

// Bind defines the flags of the measurement, and returns it.
func Bind(flags *flag.FlagSet) func(ctx context.Context, out io.Writer) error {
	r := new(run)
	flags.IntVar(&r.mb, "mb", 2000, "MB of each data set")
	flags.IntVar(&r.memory, "memory", 512, "MiB for each node, with the system's cache")
	flags.DurationVar(&r.delay, "delay", 500*time.Microsecond, "added to each read and write of the disk")
	flags.DurationVar(&r.duration, "duration", 8*time.Second, "length of one measurement")
	flags.StringVar(&r.release, "release", "", "the commit of an earlier release to measure instead")
	sets := flags.String("data", "strings,short,collections", "the data sets, with commas")
	return func(ctx context.Context, out io.Writer) error {
		var chosen []dataSet
		for name := range strings.SplitSeq(*sets, ",") {
			i := slices.IndexFunc(dataSets, func(s dataSet) bool { return s.name == name })
			if i < 0 {
				return fmt.Errorf("-data %q: want strings, short or collections", name)
			}
			chosen = append(chosen, dataSets[i])
		}
		r.out = out
		return r.all(ctx, chosen)
	}
}

func (r *run) all(ctx context.Context, sets []dataSet) (err error) {
	ctx, cancel := context.WithTimeout(ctx, 2*time.Hour)
	defer cancel()
	// Three replicas and their garbage must fit, and on a disk under 16 GiB a node would take smaller checkpoints.
	if r.disk, err = slowdisk.New(max(int64(r.mb)*9e6, 17<<30), r.delay); err != nil {
		return err
	}
	defer func() { err = errors.Join(err, r.disk.Remove()) }()
	one, err := r.disk.Rate(1, r.duration/4)
	if err != nil {
		return err
	}
	r.oneRead = time.Duration(float64(time.Second) / one)
	if r.rate, err = r.disk.Rate(32, r.duration/2); err != nil {
		return err
	}
	if r.release != "" {
		fmt.Fprintf(r.out, "The nodes run the release %s instead. ", r.release)
	}
	fmt.Fprintf(r.out, "%d MB of data, and %d MiB for each node. A disk of %s gives %.0f reads a second to one thread, and %.0f to 32. 50 connections, one run of %s.\n",
		r.mb, r.memory, r.delay, one, r.rate, r.duration)
	for _, s := range sets {
		if err := r.try(ctx, s); err != nil {
			return fmt.Errorf("%s: %w", s.name, err)
		}
	}
	return nil
}

// trial is a cluster with one data set.
type trial struct {
	*run
	cluster *cluster.Cluster
	// leader has the only tablet, and other is another node.
	leader, other *cluster.Node
	keys, size    int
	notes         []string // sentences below the table
}

// try measures a data set on three nodes, of which one has the data at first.
func (r *run) try(ctx context.Context, s dataSet) (err error) {
	t := &trial{run: r}
	if t.cluster, err = cluster.New(cluster.Config{Nodes: 3, Replicas: 1, Tablets: 1, In: r.disk.Dir, Release: r.release}); err != nil {
		return err
	}
	for _, n := range t.cluster.Nodes {
		var remove func() error
		if remove, err = n.LimitMemory(int64(r.memory) << 20); err != nil {
			return err
		}
		defer func() { err = errors.Join(err, remove()) }()
	}
	defer func() {
		if err != nil && t.leader != nil {
			err = fmt.Errorf("%w\n%s", err, t.leader.Tail(20))
		}
		err = errors.Join(err, t.cluster.Remove())
	}()
	if err = t.cluster.StartAll(ctx); err == nil {
		err = errors.Join(t.cluster.Do(ctx, t.cluster.Nodes[0], "set", "split", "never"), t.findLeader(ctx))
	}
	if err == nil {
		err = s.measure(t, ctx)
	}
	for _, note := range t.notes {
		fmt.Fprintf(t.out, "\n- %s", note)
	}
	fmt.Fprintln(t.out)
	return err
}

func (t *trial) findLeader(ctx context.Context) (err error) {
	t.leader, t.other, err = t.cluster.Leader(ctx, "key")
	return err
}

func (t *trial) note(format string, args ...any) {
	t.notes = append(t.notes, fmt.Sprintf(format, args...))
}

func (t *trial) heading(title string) {
	fmt.Fprintf(t.out, "\n| %s | a second | share of the disk | kB read for each | waits of the workers for each |\n|---|--:|--:|--:|--:|\n", title)
}

// load runs a load on the keys of the data set. It goes to the leader unless it has addresses.
func (t *trial) load(ctx context.Context, c bench.Config) (bench.Report, error) {
	if c.Addrs == nil {
		c.Addrs = []string{t.leader.Addr}
	}
	if c.Keys == 0 {
		c.Keys = uint64(t.keys)
	}
	if c.Requests == 0 && c.Duration == 0 {
		c.Duration = t.duration
	}
	c.MinSize, c.MaxSize = t.size, t.size
	report, err := bench.Run(ctx, c)
	if err == nil && (report.Failed() > 0 || report.Misses > 0) {
		err = fmt.Errorf("%d keys were not found, and operations failed: %v", report.Misses, report.Errors)
	}
	return report, err
}

// fresh returns a load with keys that no earlier one has left in memory.
func (t *trial) fresh(c bench.Config) bench.Config {
	t.seed++
	c.Seed = t.seed
	return c
}

// row is a load with its name.
type row struct {
	name string
	load bench.Config
}

// rows measures loads, and writes a row for each.
func (t *trial) rows(ctx context.Context, rows ...row) error {
	for _, r := range rows {
		err := t.row(ctx, r.name, func() (int64, error) {
			report, err := t.load(ctx, t.fresh(r.load))
			return report.Operations, err
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// row writes a row for some work, which returns the number of its operations.
func (t *trial) row(ctx context.Context, name string, work func() (int64, error)) error {
	waitsBefore, begun := t.waits(ctx), time.Now()
	_, readBefore := t.disk.Reads()
	done, err := work()
	if err != nil {
		return fmt.Errorf("%s: %w", name, err)
	}
	n := float64(max(done, 1))
	rate := n / time.Since(begun).Seconds()
	_, read := t.disk.Reads()
	fmt.Fprintf(t.out, "| %s | %.0f | %.2f | %.1f | %.2f |\n", name, rate, rate/t.rate, float64(read-readBefore)/1000/n, (t.waits(ctx)-waitsBefore)/n)
	return nil
}

// waits returns how often the workers have waited for the disk, or NaN for a release that does not count that.
func (t *trial) waits(ctx context.Context) float64 {
	n, err := t.cluster.Metric(ctx, "quord_worker_disk_waits_total")
	if err != nil {
		return math.NaN()
	}
	return n
}
