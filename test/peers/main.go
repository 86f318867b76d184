// Command peers compares Quord with Valkey and with its last release, on one machine. It has several groups (groups.go), which can be run
// alone. In each round, each system is started, filled, measured and stopped. The result is the median of all rounds, so that changes in
// the machine's speed affect all systems alike.
//
// Server CPU is the processor time of the servers' processes, so it does not depend on the load generator. Throughput does, because
// generator and servers share the machine.
//
// Further groups have their own flags, and run alone (alone.go).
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
	"slices"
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
	each        int     // connections for each node in the group growth
	cores       float64 // for each node in that group
	out         string
	only        string
	doc         bool
	kills       int
	groups      string
	memory      int // MiB
	copied      int // MB
	mib, splits int // of the group changes
	idle        time.Duration
	work        string // a temporary directory
}

func main() {
	var o options
	flag.IntVar(&o.rounds, "rounds", 5, "how often each system has its turn; the median counts")
	flag.DurationVar(&o.duration, "duration", 4*time.Second, "length of one measurement; a group with a single round takes the time of all")
	flag.IntVar(&o.keys, "keys", 100_000, "keys")
	flag.IntVar(&o.size, "size", 100, "bytes of a value")
	flag.IntVar(&o.connections, "connections", 50, "client connections, spread over all nodes")
	flag.IntVar(&o.each, "each", 128, "connections, or jobs under way, for each node in the group growth")
	flag.Float64Var(&o.cores, "cap", 0.1, "cores of each node in the group growth while it is measured; needs root. 0 means no cap")
	flag.StringVar(&o.out, "out", "", "directory for the results (default bench-results in the repository's root)")
	flag.StringVar(&o.only, "only", "", "measure only systems with this text in their name")
	flag.IntVar(&o.kills, "kills", 3, "number of kills in the group failover")
	flag.BoolVar(&o.doc, "doc", false, "put the figures into the pages of doc too, and the pictures into doc/figures")
	flag.StringVar(&o.groups, "groups", "valkey,replicas,slow,jobs,tablets,sharded,growth,across,failover,distance,changes,archive", "the groups to measure, with commas; there is also release")
	flag.IntVar(&o.memory, "memory", 128, "MiB of cache for the data beyond memory in the group release, which is four times as large")
	flag.IntVar(&o.copied, "copy", 3000, "MB of values that the group archive restores")
	flag.DurationVar(&o.idle, "idle", 15*time.Second, "longest wait for an idle machine before a measurement")
	flag.IntVar(&o.mib, "mib", 1024, "MiB of data when a fourth node joins, in the group changes")
	flag.IntVar(&o.splits, "splits", 6, "number of splits in the group changes")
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
	chosen, err := parseGroups(o.groups)
	if err != nil {
		return err
	}
	if o.doc && o.only != "" {
		return errors.New("-doc needs whole tables, so it cannot be combined with -only")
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
	workload.Quiet()
	if flag.NArg() > 0 {
		return runSolo(ctx, o, root, flag.Args())
	}
	if err := checkCommit(o); err != nil {
		return err
	}
	if o.work, err = os.MkdirTemp("", "quord-peers-"); err != nil {
		return err
	}
	var failures []error
	measured := map[string]*results{}
	for _, g := range chosen {
		o := o
		if slices.Contains([]string{"archive", "failover", "distance", "changes"}, g.name) {
			o.rounds, o.duration = 1, o.duration*time.Duration(o.rounds)
		}
		r, err := measureGroup(ctx, o, g)
		if err == nil {
			measured[g.name], err = r, report(o, root, g, r)
		}
		if err != nil { // the other groups are still worth their time
			failures = append(failures, fmt.Errorf("group %s: %w", g.name, err))
		}
		if ctx.Err() != nil {
			break
		}
	}
	if table, complete := answers(o, measured); complete {
		failures = append(failures, store(o, root, "answers", "performance.md", table))
	} else if o.doc {
		fmt.Println("The table of performance.md is unchanged: it needs replicas, tablets, failover, changes and archive in one run.")
	}
	if err := errors.Join(failures...); err != nil {
		return fmt.Errorf("%w\n(directories and logs are kept in %s)", err, o.work)
	}
	return os.RemoveAll(o.work)
}

// measureGroup gives each system of a group its turns.
func measureGroup(ctx context.Context, o options, g group) (r *results, err error) {
	if o.work, err = os.MkdirTemp(o.work, g.name); err != nil {
		return nil, err
	}
	r = newResults()
	atATime := 1
	if g.name == "valkey" { // its cases take a minute, in which the machine's speed changes
		atATime = 2
	}
	for round := range o.rounds {
		chosen := slices.DeleteFunc(g.systems(o), func(s system) bool { return !strings.Contains(s.Name(), o.only) })
		for together := range slices.Chunk(chosen, atATime) {
			fmt.Printf("%s, round %d of %d\n", g.name, round+1, o.rounds)
			if err := turn(ctx, o, together, round, r); err != nil {
				return nil, err
			}
		}
	}
	return r, nil
}

// report prints the figures of a group, and writes them to files.
func report(o options, root string, g group, r *results) error {
	var figures strings.Builder
	g.write(&figures, o, r)
	fmt.Printf("\n%s", figures.String())
	return errors.Join(store(o, root, g.name, g.page, figures.String()),
		storePicture(o, root, "valkey.svg", valkeyPicture(r)), storePicture(o, root, "growth.svg", growthPicture(r, growthRows)),
		storePicture(o, root, "across.svg", growthPicture(r, acrossRows())))
}

// storePicture writes a picture to its file, and with -doc to the manual. It does nothing if the picture is nil.
func storePicture(o options, root, name string, picture []byte) error {
	if picture == nil {
		return nil
	}
	err := os.WriteFile(filepath.Join(o.out, name), picture, 0o644)
	if o.doc {
		err = errors.Join(err, os.WriteFile(filepath.Join(root, "doc", "figures", name), picture, 0o644))
	}
	return err
}

// store writes the figures of a group to its file, and with -doc to its page of the manual.
func store(o options, root, name, page, figures string) error {
	path := filepath.Join(o.out, name+".md")
	fmt.Printf("\nwritten to %s\n", path)
	err := os.WriteFile(path, []byte(figures), 0o644)
	if o.doc && page != "" {
		err = errors.Join(err, update(filepath.Join(root, "doc", page), name, figures))
	}
	return err
}

// measurePasses prepares and measures a case as often as it asks for. All passes have the same number of operations.
func measurePasses(ctx context.Context, o options, s system, c load) (m measurement, err error) {
	var secondsEach, cpu float64
	for pass := 1; ; pass++ {
		if err := errors.Join(s.Prepare(ctx, o, c), awaitIdle(ctx, o.idle)); err != nil {
			return m, fmt.Errorf("prepare %s: %w", c, err)
		}
		if m, err = measure(ctx, o, s, c); err != nil {
			return m, fmt.Errorf("%s: %w", c, err)
		}
		if m.passes <= 1 {
			return m, nil
		}
		secondsEach, cpu = secondsEach+1/m.perSecond, cpu+m.cpu
		if pass == m.passes {
			m.operations, m.perSecond, m.cpu = m.operations*int64(pass), float64(pass)/secondsEach, cpu/float64(pass)
			return m, nil
		}
	}
}

// awaitIdle waits until the machine has finished the work that earlier loads have left, such as checkpoints and rewrites of an append-only
// file, but not for long.
func awaitIdle(ctx context.Context, longest time.Duration) error {
	const interval = 250 * time.Millisecond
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
