package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/quorddb/quord/internal/base/admin"
	"github.com/quorddb/quord/internal/cli/bench"
	"github.com/quorddb/quord/test/cluster"
)

// The group growth measures the gain from more nodes. A few cores cannot show that by throughput, so it counts the operations for each second of
// processor time of the busiest node. Each program has a cluster of its own, which grows from three nodes to twelve while the program runs.
// The nodes are capped while they are measured. Otherwise three nodes would be saturated and twelve would not, and a node that waits
// does less in each turn.

const (
	fewNodes, manyNodes = 3, 12
	// spreadTablets is the least number of tablets with which a cluster counts as spread over manyNodes.
	spreadTablets = 2 * (manyNodes - 1)
	splitTablets  = 32
	// settledFor is how long a grown cluster has to be without a change.
	settledFor = 4 * time.Second
	// spreadsWithin is the time for all rounds of splits. With little data, each round needs half a minute of load.
	spreadsWithin = 5 * time.Minute
	// growsWithin bounds the time for the growth.
	growsWithin = 10 * time.Minute
	// A measurement begins after warmRounds operations for each that is under way, and has at least leastRounds. Capped nodes need
	// seconds for one round of jobs, and the first rounds also pay for connections and scripts.
	warmRounds, leastRounds = 3, 6
)

var onFew, onMany = load{"3 nodes", 1}, load{"12 nodes", 1}

// growthRow is a row of the table.
type growthRow struct {
	name string
	program
	filled bool // the program reads the keys of Fill
	// patience is how long the program runs on all nodes before it is measured, unless the cluster is spread earlier.
	patience time.Duration
	// split replaces the growth by a new cluster with splitTablets. setting has pairs of arguments for `quord set`.
	split   bool
	setting []string
}

var growthRows = []growthRow{
	{name: "GET of one key", program: singleKeys(1, 0), filled: true, patience: spreadsWithin},
	{name: "SET of one key", program: singleKeys(0, 1), patience: spreadsWithin},
	{name: "MGET of ten random keys", program: tenKeys, filled: true, patience: spreadsWithin},
	{name: "24 BullMQ queues", program: manyQueues, patience: spreadsWithin},
	{name: "24 queues, a worker each", program: singleWorkers, patience: spreadsWithin},
	{name: "MULTI of two random keys", program: twoKeys},
}

// grown is the part of a measurement that only this group has.
type grown struct {
	tablets  int
	requests float64 // between nodes, for each operation
	entries  float64 // in the logs, for each operation
	failed   int64   // operations while the cluster grew
}

// growing is the system of a row.
type growing struct {
	quord
	row    growthRow
	failed int64
}

func growthSystems(options) []system { return systemsOf(growthRows) }
func acrossSystems(options) []system { return systemsOf(acrossRows()) }

func systemsOf(rows []growthRow) (all []system) {
	for _, row := range rows {
		all = append(all, &growing{quord: quord{resp: resp{name: row.name, loads: []load{onFew, onMany}}, nodes: fewNodes, env: []string{"GOMAXPROCS=1"}}, row: row})
	}
	return all
}

func (g *growing) Fill(ctx context.Context, o options) error {
	if !g.row.filled {
		return nil
	}
	return g.quord.Fill(ctx, o)
}

// Prepare lets the cluster grow while the program runs at its first nodes.
func (g *growing) Prepare(ctx context.Context, o options, l load) error {
	if g.row.split {
		return g.prepareSplit(ctx, o, l)
	}
	if l == onFew {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, growsWithin)
	defer cancel()
	running, stop := context.WithCancel(ctx)
	addrs, ended := g.addrs, make(chan error, 1)
	go func() {
		_, err := g.row.program(running, o, addrs, func(int64) {})
		if f, ok := errors.AsType[failures](err); ok {
			fmt.Println(" during the growth,", f)
			g.failed, err = f.Failed(), nil
		}
		cancel()
		ended <- err
	}()
	var reading sync.WaitGroup
	defer reading.Wait()
	reading.Go(func() { // a few cores do not run enough jobs for a split. If these reads fail, the table shows few tablets
		_, _ = bench.Run(running, bench.Config{
			Addrs: addrs, Clients: 4, Pipeline: 50, Rate: 10_000, Duration: growsWithin, Command: strings.Fields("EXISTS absent:__rand_int__"),
			Keys: uint64(o.keys), MinSize: o.size, MaxSize: o.size,
		})
	})
	begun := time.Now()
	err := g.grow(ctx)
	stop()
	fmt.Printf(" grown in %.0f s\n", time.Since(begun).Seconds())
	return errors.Join(<-ended, err)
}

// prepareSplit is Prepare for a row whose tablets are given. The cluster neither splits them nor moves keys together.
func (g *growing) prepareSplit(ctx context.Context, o options, l load) error {
	if l == onMany {
		many := g.quord
		many.nodes, many.flags = manyNodes, []string{"--tablets", fmt.Sprint(splitTablets)}
		if err := many.Start(ctx, 0); err != nil {
			return err
		}
		err := g.Stop()
		g.c, g.addrs = many.c, many.addrs
		if err := errors.Join(err, g.Fill(ctx, o)); err != nil {
			return err
		}
	}
	for setting := range slices.Chunk(append([]string{"split", "never", "together", "manual"}, g.row.setting...), 2) {
		if err := g.c.Do(ctx, g.c.Nodes[0], append([]string{"set"}, setting...)...); err != nil {
			return err
		}
	}
	ctx, cancel := context.WithTimeout(ctx, growsWithin)
	defer cancel()
	return g.settle(ctx)
}

// grow adds the nodes, and waits until the cluster has settled.
func (g *growing) grow(ctx context.Context) error {
	for range manyNodes - fewNodes {
		if _, err := g.c.Grow(); err != nil {
			return err
		}
	}
	return g.settle(ctx)
}

// settle waits until all nodes have joined, and no tablet changes.
func (g *growing) settle(ctx context.Context) error {
	var joined, changed time.Time
	tablets := 0
	_, err := g.c.WaitStatus(ctx, g.c.Nodes[0], func(s admin.Status) bool {
		if s.Nodes.Up < len(g.c.Nodes) {
			return false
		}
		if joined.IsZero() {
			joined = time.Now()
		}
		if t := s.Tablets; !s.Healthy || t.Moving+t.Splitting > 0 || t.Total != tablets {
			tablets, changed = t.Total, time.Now()
		}
		return time.Since(changed) >= settledFor && (tablets >= spreadTablets || time.Since(joined) >= g.row.patience)
	})
	return err
}

// Run measures the program at all nodes. perSecond is for a second of processor time of the busiest node.
func (g *growing) Run(ctx context.Context, o options, _ load) (m measurement, err error) {
	requests, entries, err := g.counts(ctx)
	if err != nil {
		return m, err
	}
	running, stop := context.WithCancel(ctx)
	defer stop()
	var first, last cpuSample
	var sampling error
	lift, err := g.capNodes(o.cores)
	if err != nil {
		return m, fmt.Errorf("%w; -cap 0 measures without a cap", err)
	}
	underWay := int64(o.each * len(g.c.Nodes))
	m.operations, err = g.row.program(running, o, g.c.Addresses(), func(done int64) {
		if running.Err() != nil || done < warmRounds*underWay {
			return
		}
		if last, sampling = sampleCPU(g.c, done); first.done == 0 {
			first = last
		}
		if sampling != nil || last.done-first.done >= leastRounds*underWay && last.at.Sub(first.at).Round(time.Second) >= o.duration {
			stop()
		}
	})
	if err := errors.Join(err, lift(), sampling, ctx.Err()); err != nil {
		return m, err
	}
	after, entriesAfter, err := g.counts(ctx)
	if err != nil {
		return m, err
	}
	s, err := g.c.Status(ctx, g.c.Nodes[0])
	m.perSecond = float64(last.done-first.done) / last.busiest(first).Seconds()
	m.grown = grown{s.Tablets.Total, (after - requests) / float64(m.operations), (entriesAfter - entries) / float64(m.operations), g.failed}
	return m, err
}

// counts returns the requests between nodes and the log entries so far.
func (g *growing) counts(ctx context.Context) (requests, entries float64, err error) {
	requests, err1 := g.c.Metric(ctx, "quord_peer_requests_total")
	entries, err2 := g.c.Metric(ctx, "quord_log_entries_total")
	return requests, entries, errors.Join(err1, err2)
}

// capNodes gives each node so many cores, until lift is called.
func (g *growing) capNodes(cores float64) (lift func() error, err error) {
	var lifts []func() error
	lift = func() (err error) {
		for _, l := range lifts {
			err = errors.Join(err, l())
		}
		return err
	}
	for i := 0; cores > 0 && i < len(g.c.Nodes); i++ {
		l, err := cluster.CapCPU(g.c.Nodes[i].PID(), cores)
		if err != nil {
			return nil, errors.Join(err, lift())
		}
		lifts = append(lifts, l)
	}
	return lift, nil
}

// cpuSample has the processor time of each node when a program had done some operations.
type cpuSample struct {
	at   time.Time
	done int64
	cpu  []time.Duration
}

func sampleCPU(c *cluster.Cluster, done int64) (cpuSample, error) {
	s := cpuSample{at: time.Now(), done: done}
	for _, n := range c.Nodes {
		cpu, err := n.CPU()
		if err != nil {
			return s, err
		}
		s.cpu = append(s.cpu, cpu)
	}
	return s, nil
}

// busiest returns the most processor time that a node has used since an earlier sample.
func (s cpuSample) busiest(before cpuSample) (most time.Duration) {
	for i := range s.cpu {
		most = max(most, s.cpu[i]-before.cpu[i])
	}
	return most
}

func writeGrowth(out io.Writer, o options, r *results) {
	capped := "no cap"
	if o.cores > 0 {
		capped = fmt.Sprint("each node capped to ", o.cores, " core")
	}
	fmt.Fprintf(out, "%s. GOMAXPROCS=1, %s, %d connections or jobs under way for each node, values of %d B, %d keys. A measurement lasts at least %s, and %d operations for each connection or job. Median of %d rounds.\n\n",
		machine(), capped, o.each, o.size, o.keys, o.duration, leastRounds, o.rounds)
	fmt.Fprintln(out, "| operations for a CPU second of the busiest node | 3 nodes | 12 nodes | multiple | tablets | requests between nodes for each | log entries for each | failed during the growth |")
	fmt.Fprintln(out, "|---|--:|--:|--:|--:|--:|--:|--:|")
	for _, row := range slices.Concat(growthRows, acrossRows()) {
		few, _ := r.median(row.name, onFew)
		many, ok := r.median(row.name, onMany)
		if !ok {
			continue
		}
		fmt.Fprintf(out, "| %s | %.0f | %.0f | %.2f | %d → %d | %.2f → %.2f | %.2f → %.2f | %d |\n", row.name, few.perSecond, many.perSecond, many.perSecond/few.perSecond,
			few.grown.tablets, many.grown.tablets, few.grown.requests, many.grown.requests, few.grown.entries, many.grown.entries, many.grown.failed)
	}
}
