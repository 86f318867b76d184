// Package writable measures an always-writable keyspace on three nodes: what writes through the leader cost beside those of other keys,
// and how fast hints are taken and merged.
//
// It owns the processes that it starts and their directories, and writes a table in Markdown. It needs redis-benchmark.
package writable

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"net"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/quorddb/quord/internal/base/admin"
	"github.com/quorddb/quord/test/cluster"
	"github.com/quorddb/quord/test/workload"
)

// run is the options of a measurement.
type run struct{ writes, rounds int }

// Bind defines the flags of the measurement, and returns it.
func Bind(flags *flag.FlagSet) func(ctx context.Context, out io.Writer) error {
	r := new(run)
	flags.IntVar(&r.writes, "writes", 100_000, "writes of each measurement")
	flags.IntVar(&r.rounds, "rounds", 3, "alternating rounds; the table has the medians")
	return r.all
}

func (r *run) all(ctx context.Context, out io.Writer) (err error) {
	ctx, cancel := context.WithTimeout(ctx, 20*time.Minute)
	defer cancel()
	var clusters [2]*cluster.Cluster // the second one has the keyspace
	for i := range clusters {
		if clusters[i], err = cluster.Start(ctx, cluster.Config{Nodes: 3, Tablets: 1}); err != nil {
			return err
		}
		defer func() { err = errors.Join(err, clusters[i].Remove()) }()
	}
	c := clusters[1]
	if err := c.Do(ctx, c.Nodes[0], "keyspace", "set", "cart:", "--writable", "always"); err != nil {
		return err
	}
	fmt.Fprintf(out, "%d writes to one of three nodes with one tablet, from 50 connections with 16 in a pipeline; median of %d. Processor time is that of all nodes.\n\n",
		r.writes, r.rounds)
	fmt.Fprint(out, "| command | in the keyspace | its rate, of that of other keys | its CPU time, of theirs | theirs, of that without such a keyspace |\n|---|--:|--:|--:|--:|\n")
	for _, command := range []string{"SET %sv__rand_int__ " + strings.Repeat("v", 100), "HINCRBY %sh__rand_int__ f 1"} {
		var plain, beside, inside []cost
		for range r.rounds {
			a, errA := r.measure(ctx, clusters[0], fmt.Sprintf(command, "else:"))
			b, errB := r.measure(ctx, c, fmt.Sprintf(command, "else:"))
			d, errD := r.measure(ctx, c, fmt.Sprintf(command, "cart:"))
			if err := errors.Join(errA, errB, errD); err != nil {
				return err
			}
			plain, beside, inside = append(plain, a), append(beside, b), append(inside, d)
		}
		without, other, in := median(plain), median(beside), median(inside)
		fmt.Fprintf(out, "| %s | %s | %.2f | %.2f | %.2f |\n", strings.Fields(command)[0], in, in.rate/other.rate, in.cpu.Seconds()/other.cpu.Seconds(),
			other.cpu.Seconds()/without.cpu.Seconds())
	}
	return r.measureHints(ctx, out, c)
}

// cost describes a series of writes.
type cost struct {
	rate float64       // a second
	cpu  time.Duration // of all running nodes, for each write
}

func (c cost) String() string { return fmt.Sprintf("%.0f/s, %.1f us", c.rate, c.cpu.Seconds()*1e6) }

func median(all []cost) cost {
	var rates []float64
	var cpus []time.Duration
	for _, c := range all {
		rates, cpus = append(rates, c.rate), append(cpus, c.cpu)
	}
	slices.Sort(rates)
	slices.Sort(cpus)
	return cost{rates[len(all)/2], cpus[len(all)/2]}
}

// measure sends a command to the first node, from 50 connections with 16 in a pipeline.
func (r *run) measure(ctx context.Context, c *cluster.Cluster, command string) (cost, error) {
	host, port, _ := net.SplitHostPort(c.Nodes[0].Addr) // the harness has built it
	args := append([]string{"-h", host, "-p", port, "-q", "-P", "16", "-r", "100000", "-n", strconv.Itoa(r.writes)}, strings.Fields(command)...)
	before, err := cluster.TotalCPU(c.Running())
	begun := time.Now()
	if out, err := exec.CommandContext(ctx, "redis-benchmark", args...).CombinedOutput(); err != nil {
		return cost{}, fmt.Errorf("redis-benchmark: %w: %s", err, out)
	}
	took := time.Since(begun)
	after, err2 := cluster.TotalCPU(c.Running())
	return cost{float64(r.writes) / took.Seconds(), (after - before) / time.Duration(r.writes)}, errors.Join(err, err2)
}

// measureHints kills two nodes, lets the third one take hints, and starts the two again.
func (r *run) measureHints(ctx context.Context, out io.Writer, c *cluster.Cluster) error {
	origin := c.Nodes[0]
	if err := errors.Join(c.Nodes[1].Kill(), c.Nodes[2].Kill()); err != nil {
		return err
	}
	if _, err := c.WaitStatus(ctx, origin, func(s admin.Status) bool { return s.Nodes.Up == 1 }); err != nil {
		return err
	}
	taken, err := r.measure(ctx, c, "HINCRBY cart:h__rand_int__ f 1")
	if err = errors.Join(err, c.Nodes[1].Start(), c.Nodes[2].Start()); err != nil {
		return err
	}
	var begun time.Time // of the latest look that has found all hints
	for all := int64(0); ; {
		s, err := c.Status(ctx, origin)
		switch {
		case err != nil:
			return err
		case s.WaitingHints >= all:
			all, begun = s.WaitingHints, time.Now()
		case s.WaitingHints == 0:
			fmt.Fprintf(out, "\n%d hints: taken at %s; merged at %.0f/s\n", all, taken, float64(all)/time.Since(begun).Seconds())
			return nil
		}
		if err := workload.Sleep(ctx, 100*time.Millisecond); err != nil {
			return err
		}
	}
}
