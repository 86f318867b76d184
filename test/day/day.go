// Package day takes three nodes with one large tablet through the events of a bad day (steps.go), while clients read and write at a steady
// rate and check every value (load.go).
//
// The day fails if a request fails or waits a second, except at the kill, or if an acknowledged write is lost. It goes on after such a
// miss, and ends early only if a step cannot be completed.
//
// It owns the processes that it starts and their directories, and writes a table with a row for each step. It keeps the logs of a day
// that has failed.
package day

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"strings"
	"syscall"
	"time"

	"github.com/quorddb/quord/test/cluster"
)

const (
	mb = 1_000_000
	// longestWait is the bound for each request.
	longestWait = time.Second
)

// options are the flags of the day.
type options struct {
	size, rate int
	steps, dir string
	patience   time.Duration
}

// missed returns how many MB an absent follower misses. The log is kept for up to a quarter of a tablet.
func (o options) missed() int { return min(200, o.size/6) }

// memory returns the nodes' --memory. Most data does not fit into it.
func (o options) memory() string { return fmt.Sprintf("%dMiB", min(max(o.size/8, 128), 1024)) }

// Bind defines the flags of the measurement, and returns it.
func Bind(flags *flag.FlagSet) func(ctx context.Context, out io.Writer) error {
	var o options
	flags.IntVar(&o.size, "mb", 10_000, "MB of values")
	flags.IntVar(&o.rate, "rate", 1000, "requests a second, half of them writes")
	flags.StringVar(&o.steps, "steps", "join,kill,restart,absence,backup,damage,split", "the steps, with commas; there is also outdated. Without join, three nodes are filled")
	flags.StringVar(&o.dir, "dir", os.TempDir(), "directory for the nodes and the backup")
	flags.DurationVar(&o.patience, "patience", 30*time.Minute, "longest time for a step")
	return func(ctx context.Context, out io.Writer) error { return measure(ctx, out, o) }
}

// day is one run.
type day struct {
	options
	cluster *cluster.Cluster
	data    *data
	load    *load
	cpu     map[int]time.Duration // the processor time of each process, when it was last seen
	// notes and misses are those of the current step.
	notes, misses []string
}

func measure(ctx context.Context, out io.Writer, o options) (err error) {
	if o.size < 100 || o.rate < 1 || o.rate > 1e6 {
		return fmt.Errorf("-mb %d, -rate %d: want at least 100 MB, and 1 to 1000000 requests a second", o.size, o.rate)
	}
	chosen, nodes, err := choose(o.steps)
	if err = errors.Join(err, checkRoom(o)); err != nil {
		return err
	}
	d := &day{options: o, data: newData(o.size*mb/valueBytes, o.missed()*mb/valueBytes), cpu: map[int]time.Duration{}}
	starting, cancel := context.WithTimeout(ctx, o.patience)
	defer cancel()
	if d.cluster, err = cluster.Start(starting, cluster.Config{Nodes: nodes, In: o.dir, Flags: []string{"--memory", o.memory()}}); err != nil {
		return err
	}
	defer func() { err = d.end(err) }()
	for _, n := range d.cluster.Nodes {
		announce(n)
	}
	d.load = newLoad(d.data, d.cluster.Nodes)
	defer d.load.close()
	fmt.Fprintf(out, "One tablet of %d MB, values of %d B, `--memory %s`, %d requests a second.\n\n", o.size, valueBytes, o.memory(), o.rate)
	fmt.Fprintln(out, "| step | seconds | CPU seconds of the nodes | GB on their disks | requests | failed | p99, ms | longest, ms | notes |")
	fmt.Fprintln(out, "|---|--:|--:|--:|--:|--:|--:|--:|---|")
	for _, s := range chosen {
		failure := d.take(ctx, out, s)
		if len(d.misses) > 0 {
			err = errors.Join(err, fmt.Errorf("%s: %s", s.title, strings.Join(d.misses, "; ")))
		}
		if failure != nil {
			break
		}
	}
	return err
}

// take takes a step, judges it, and writes its row. It returns an error if the step could not be completed.
func (d *day) take(ctx context.Context, out io.Writer, s step) error {
	ctx, cancel := context.WithTimeout(ctx, d.patience)
	defer cancel()
	d.notes, d.misses = nil, nil
	begun, cpu := time.Now(), d.processorTime()
	err := s.do(d, ctx)
	took, t := time.Since(begun), d.load.cut()
	d.want(err == nil, "%v", err)
	d.misses = append(d.misses, t.misses(s.excuse)...)
	fmt.Fprintf(out, "| %s | %.0f | %.0f | %.1f | %d | %d | %d | %d | %s |\n", s.title, took.Seconds(), (d.processorTime() - cpu).Seconds(),
		float64(bytesIn(d.cluster.Dir))/1e9, len(t.waits), t.failed, t.percentile(99).Milliseconds(), t.percentile(100).Milliseconds(),
		strings.Join(append(d.notes, d.misses...), "; "))
	return cmp.Or(err, ctx.Err())
}

func (d *day) note(format string, args ...any) {
	d.notes = append(d.notes, fmt.Sprintf(format, args...))
}

// want records a miss unless ok is true.
func (d *day) want(ok bool, format string, args ...any) {
	if !ok {
		d.misses = append(d.misses, fmt.Sprintf(format, args...))
	}
}

// processorTime returns that of all processes so far. One that has ended counts as at the last call before its end.
func (d *day) processorTime() (sum time.Duration) {
	for _, n := range d.cluster.Running() {
		if used, err := n.CPU(); err == nil { // otherwise it has just ended
			d.cpu[n.PID()] = used
		}
	}
	for _, used := range d.cpu {
		sum += used
	}
	return sum
}

// end stops the nodes and deletes their data. It keeps their logs if the day has failed.
func (d *day) end(failure error) error {
	if failure == nil {
		return d.cluster.Remove()
	}
	d.cluster.Stop()
	for _, n := range d.cluster.Nodes {
		failure = errors.Join(failure, os.RemoveAll(n.Dir))
	}
	return fmt.Errorf("%w\n(the logs are kept in %s)", failure, d.cluster.Dir)
}

// announce tells where a node can be watched. That is no part of the table.
func announce(n *cluster.Node) {
	fmt.Fprintf(os.Stderr, "%s: --addr %s, http://%s/debug/pprof/profile, %s\n", n.Name, n.Addr, n.HTTPAddr, n.Log)
}

// checkRoom returns an error unless the disk has room for three replicas and a fourth copy, which is the backup or a repair. A fifth more
// is for overwritten values, and 5 GB are for the journals and the nodes' reserve.
func checkRoom(o options) error {
	var disk syscall.Statfs_t
	if err := syscall.Statfs(o.dir, &disk); err != nil {
		return fmt.Errorf("measure the room in %s: %w", o.dir, err)
	}
	free, needed := int(disk.Bavail*uint64(disk.Bsize)/mb), 4*o.size*6/5+5000
	if free < needed {
		return fmt.Errorf("%s has %d MB free, and the day needs %d: choose another -dir, or fewer -mb", o.dir, free, needed)
	}
	return nil
}
