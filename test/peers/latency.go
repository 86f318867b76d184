package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"strconv"
	"strings"
	"time"

	"github.com/quorddb/quord/internal/cli/bench"
)

// The group latency offers rising rates of SET to three nodes and to Valkey with two replicas, until neither keeps up. The lowest rate is
// also measured with GET.

// saturated begins the cell of a rate at which a system has fallen behind. The rate of its answers follows.
const saturated = "saturated at "

func bindLatency(flags *flag.FlagSet) func(context.Context, io.Writer) error {
	o := options{keys: 100_000, size: 100, idle: 2 * time.Second}
	flags.DurationVar(&o.duration, "duration", 8*time.Second, "length of one measurement")
	flags.IntVar(&o.connections, "connections", 200, "client connections, spread over all nodes")
	list := flags.String("rates", "1000,5000,10000,15000,20000,25000,30000,40000,50000,70000", "requests a second, ascending, with commas")
	return func(ctx context.Context, out io.Writer) error {
		var rates []int
		for text := range strings.SplitSeq(*list, ",") {
			rate, err := strconv.Atoi(text)
			if err != nil || rate < 1 || len(rates) > 0 && rate <= rates[len(rates)-1] {
				return fmt.Errorf("-rates %s: want ascending numbers above 0, with commas", *list)
			}
			rates = append(rates, rate)
		}
		if o.duration <= 0 || o.connections < 1 {
			return fmt.Errorf("-duration %s, -connections %d: want more than 0", o.duration, o.connections)
		}
		return measureLatency(ctx, out, o, rates)
	}
}

func measureLatency(ctx context.Context, out io.Writer, o options, rates []int) (err error) {
	work, err := os.MkdirTemp("", "quord-latency-")
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(work)) }()
	ours, theirs := &quord{resp: resp{name: quordThree}, nodes: 3}, valkeyWithReplicas(work)
	for _, s := range []system{ours, theirs} {
		if err := s.Start(ctx, 0); err != nil {
			return fmt.Errorf("%s: %w", s.Name(), err)
		}
		defer func() { err = errors.Join(err, s.Stop()) }()
		if err := s.Fill(ctx, o); err != nil {
			return fmt.Errorf("%s: fill: %w", s.Name(), err)
		}
	}
	servers := [2]*resp{&ours.resp, &theirs.resp}
	fmt.Fprintf(out, "Values of %d B, %d keys, %d connections, %s a measurement.\n\n", o.size, o.keys, o.connections, o.duration)
	return writeLatencies(out, rates, func(server int, verb string, rate int) (bench.Report, error) {
		if err := awaitIdle(ctx, o.idle); err != nil {
			return bench.Report{}, err
		}
		c := servers[server].config(o, load{verb, 1})
		c.Rate, c.Seed = float64(rate), uint64(rate) // each rate has other keys
		report, err := servers[server].run(ctx, c)
		if err != nil {
			err = fmt.Errorf("%s: %s at %d a second: %w", servers[server].name, verb, rate, err)
		}
		return report, err
	})
}

// writeLatencies measures the rows of the table and writes them. The server 0 is Quord, and 1 is Valkey. A server that has fallen behind
// gets no higher rate.
func writeLatencies(out io.Writer, rates []int, offer func(server int, verb string, rate int) (bench.Report, error)) error {
	fmt.Fprint(out, "| command | due a second | Quord: p50, ms | p99.9 | Valkey: p50, ms | p99.9 |\n|---|--:|--:|--:|--:|--:|\n")
	var behind [2]bool
	for i, rate := range append([]int{rates[0]}, rates...) {
		verb, cells := "SET", ""
		if i == 0 {
			verb = "GET"
		}
		for server := range behind {
			if behind[server] {
				cells += " | |"
				continue
			}
			r, err := offer(server, verb, rate)
			switch {
			case err != nil:
				return err
			case r.Unsent > r.Operations/50: // its latencies would grow with the length of the measurement
				cells += fmt.Sprintf(" %s%.0f | |", saturated, r.PerSecond)
				behind[server] = verb == "SET"
			default:
				cells += fmt.Sprintf(" %.2f | %.1f |", float64(r.Latency.All.P50)/1000, float64(r.Latency.All.P999)/1000)
			}
		}
		fmt.Fprintf(out, "| %s | %d |%s\n", verb, rate, cells)
		if behind[0] && behind[1] {
			break
		}
	}
	return nil
}
