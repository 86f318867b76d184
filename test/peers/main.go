// Command peers compares Quord with other databases on one machine: Debian's redis-server for one node, Debian's
// etcd-server for three. In each round, each system is started alone, filled, measured and stopped. The result is the
// median of all rounds, so that changes in the machine's speed affect all systems alike.
//
// `quord bench` generates the load for Quord and Redis, which share a protocol. etcd is driven through its own Go
// client, with the same number of connections. Server CPU is the processor time of the servers' processes, so it does
// not depend on the load generator. Throughput does, because generator and servers share the machine.
//
// It owns the processes that it starts and the directory bench-results, and prints a table in Markdown.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"path/filepath"
	"runtime"
	"strings"
	"syscall"
	"time"

	"github.com/quorddb/quord/test/cluster"
	"github.com/quorddb/quord/test/workload"
)

// options are the command-line options.
type options struct {
	rounds      int
	duration    time.Duration
	keys, size  int
	connections int
	out         string
	only        string
	limits, doc bool
	collections bool
	rights      bool
	kills       int
}

func main() {
	var o options
	flag.IntVar(&o.rounds, "rounds", 5, "how often each system has its turn; the median counts")
	flag.DurationVar(&o.duration, "duration", 4*time.Second, "length of one measurement")
	flag.IntVar(&o.keys, "keys", 100_000, "keys")
	flag.IntVar(&o.size, "size", 100, "bytes of a value")
	flag.IntVar(&o.connections, "connections", 50, "client connections, spread over all nodes")
	flag.StringVar(&o.out, "out", "", "directory for the results (default bench-results in the repository's root)")
	flag.StringVar(&o.only, "only", "", "measure only systems with this text in their name")
	flag.BoolVar(&o.limits, "limits", true, "also start, split and kill nodes, and measure how long clients wait")
	flag.IntVar(&o.kills, "kills", 3, "how many")
	flag.BoolVar(&o.collections, "collections", false, "measure scripts and collections on one node, instead of the other loads")
	flag.BoolVar(&o.rights, "rights", false, "measure only what ten key patterns of a user cost")
	flag.BoolVar(&o.doc, "doc", false, "put the figures into doc/performance.md too, or with -collections into doc/performance-collections.md")
	flag.Parse()
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	err := errors.Join(run(ctx, o), cluster.Cleanup())
	if err != nil {
		fmt.Fprintln(os.Stderr, "peers:", err)
		os.Exit(1)
	}
}

func run(ctx context.Context, o options) error {
	if o.rights {
		return measureRights(ctx, o)
	}
	root, err := cluster.Root()
	if err != nil {
		return err
	}
	if o.out == "" {
		o.out = filepath.Join(root, "bench-results")
	}
	if err := os.MkdirAll(o.out, 0o755); err != nil {
		return err
	}
	work, err := os.MkdirTemp("", "quord-peers-")
	if err != nil {
		return err
	}
	workload.Quiet()
	results := newResults()
	for round := range o.rounds {
		for _, s := range systems(work, o.collections) {
			if !strings.Contains(s.Name(), o.only) {
				continue
			}
			fmt.Printf("round %d of %d: %s\n", round+1, o.rounds, s.Name())
			if err := turn(ctx, o, s, round, results); err != nil {
				return fmt.Errorf("%s: %w (directories and logs are kept in %s)", s.Name(), err, work)
			}
		}
	}
	var limits []limit
	if o.limits && !o.collections && strings.Contains(quordThree, o.only) {
		fmt.Println("start, idle, a split, and kill -9 under load")
		if limits, err = measureLimits(ctx, o.kills); err != nil {
			return err
		}
	}
	var figures strings.Builder
	write(&figures, o, results, limits)
	name, page := "peers.md", "performance.md"
	if o.collections {
		name, page = "collections.md", "performance-collections.md"
	}
	path := filepath.Join(o.out, name)
	if err := os.WriteFile(path, []byte(figures.String()), 0o644); err != nil {
		return err
	}
	fmt.Printf("\n%s\nwritten to %s\n", figures.String(), path)
	if o.doc {
		if err := update(filepath.Join(root, "doc", page), strings.TrimSuffix(name, ".md"), figures.String()); err != nil {
			return err
		}
	}
	return os.RemoveAll(work)
}

// turn starts a system with empty directories, fills it, measures every case and stops it.
func turn(ctx context.Context, o options, s system, round int, results *results) (err error) {
	if err := s.Start(ctx, round); err != nil {
		return err
	}
	defer func() { err = errors.Join(err, s.Stop()) }()
	if err := s.Fill(ctx, o); err != nil {
		return fmt.Errorf("fill: %w", err)
	}
	for _, c := range s.Cases() {
		if err := errors.Join(s.Prepare(ctx, o, c), awaitIdle(ctx)); err != nil {
			return fmt.Errorf("prepare %s: %w", c, err)
		}
		m, err := measure(ctx, o, s, c)
		if err != nil {
			return fmt.Errorf("%s: %w", c, err)
		}
		results.add(s.Name(), c, m)
		fmt.Printf("  %-8s %9.0f/s  p50 %7s  p99 %8s  p99.9 %8s  %6.1f us CPU/op\n", c, m.perSecond, m.p50, m.p99, m.p999,
			m.cpu)
	}
	return nil
}

// awaitIdle waits until the machine has finished the work that earlier loads have left, such as checkpoints and rewrites of an append-only
// file, but not for long.
func awaitIdle(ctx context.Context) error {
	const interval, longest = 250 * time.Millisecond, 15 * time.Second
	for end := time.Now().Add(longest); time.Now().Before(end); {
		before, err := idleTime()
		if err != nil {
			return err
		}
		if err := workload.Sleep(ctx, interval); err != nil {
			return err
		}
		after, err := idleTime()
		if err != nil || after-before > interval*time.Duration(runtime.NumCPU())*9/10 {
			return err
		}
	}
	return nil
}

// idleTime returns the time for which the machine's processors have had nothing to do.
func idleTime() (time.Duration, error) {
	b, err := os.ReadFile("/proc/stat")
	if err != nil {
		return 0, err
	}
	var user, nice, system, idle int64 // in hundredths of a second (proc(5))
	_, err = fmt.Sscanf(string(b), "cpu %d %d %d %d", &user, &nice, &system, &idle)
	return time.Duration(idle) * time.Second / 100, err
}

// measure runs one case and measures the processor time that the servers use for it.
func measure(ctx context.Context, o options, s system, c load) (measurement, error) {
	before, err := processorTime(s.PIDs())
	if err != nil {
		return measurement{}, err
	}
	m, err := s.Run(ctx, o, c)
	if err != nil {
		return measurement{}, err
	}
	after, err := processorTime(s.PIDs())
	if err != nil {
		return measurement{}, err
	}
	if m.operations == 0 {
		return measurement{}, errors.New("nothing was done")
	}
	m.cpu = float64((after - before).Microseconds()) / float64(m.operations)
	return m, nil
}

func processorTime(pids []int) (sum time.Duration, err error) {
	for _, pid := range pids {
		d, err := cluster.ProcessCPU(pid)
		if err != nil {
			return 0, err
		}
		sum += d
	}
	return sum, nil
}

// machine describes the machine and the Go version.
func machine() string {
	name := "an unknown processor"
	if b, err := os.ReadFile("/proc/cpuinfo"); err == nil {
		for line := range strings.Lines(string(b)) {
			if key, value, ok := strings.Cut(line, ":"); ok && strings.TrimSpace(key) == "model name" {
				name = strings.TrimSpace(value)
				break
			}
		}
	}
	return fmt.Sprintf("%d cores of %s, %s", runtime.NumCPU(), name, runtime.Version())
}
