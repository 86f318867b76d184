// Package breadth measures many kinds of work on one node beside a Valkey that syncs every write. It has three groups of test/peers:
//
//	workloads  work that is hard for Quord, and mixes shaped like those of public benchmarks (workloads.go)
//	walk       every data command on a small and a large value (walk.go)
//	large      millions of keys, and gigabytes beside Kvrocks (large.go)
//
// Each data set gets new servers. They take turns on each load, and the one that waits is suspended, so that its checkpoints and
// compactions fall into its own time. An error, or a reply that has found nothing, fails the load; the other loads go on.
package breadth

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"regexp"
	"slices"
	"time"
)

// dataSet is some data with the loads that use it. Commands are given as templates.
type dataSet struct {
	keys, elements int    // the ranges of the placeholders
	fill           string // is executed once for each key
	refill         bool   // before each measurement, and not only before the first
	// polls is set if one client sends commands that are meant to find nothing.
	polls bool
	// replicated is set if Quord has three nodes, and no peer. The clients are at the leader.
	replicated bool
	loads      []load
}

// load is a row of the results.
type load struct {
	name     string
	commands []string // if Valkey lacks one of them, Redis is the peer
	prepare  string   // is executed once for each key before a measurement
	mix      []part
	pipeline int // operations that a connection sends at once
}

// part is an operation, and how often it is chosen relative to the others of its mix.
type part struct {
	weight    int
	operation string
}

func only(operation string) []part { return []part{{1, operation}} }

// options are the flags that both groups have.
type options struct {
	duration            time.Duration
	rounds, connections int
	only                string
	alone               bool
}

// bind defines the flags, with the values of o as their defaults.
func (o *options) bind(flags *flag.FlagSet) {
	flags.DurationVar(&o.duration, "duration", o.duration, "length of one measurement")
	flags.IntVar(&o.rounds, "rounds", o.rounds, "how often each server has its turn on a load; the median counts")
	flags.IntVar(&o.connections, "connections", o.connections, "client connections")
	flags.StringVar(&o.only, "only", "", "measure only the loads whose name matches this regular expression, in any case")
	flags.BoolVar(&o.alone, "alone", false, "measure no peer, for example to profile Quord")
}

// choose returns the data sets with the loads that -only names.
func (o options) choose(sets []dataSet) (chosen []dataSet, err error) {
	name, err := regexp.Compile("(?i)" + o.only)
	if err != nil {
		return nil, fmt.Errorf("-only: %w", err)
	}
	for _, set := range sets {
		set.loads = slices.DeleteFunc(slices.Clone(set.loads), func(l load) bool { return !name.MatchString(l.name) })
		if len(set.loads) > 0 {
			chosen = append(chosen, set)
		}
	}
	if chosen == nil {
		return nil, fmt.Errorf("-only %q matches the name of no load", o.only)
	}
	return chosen, nil
}

// measure returns the rows of the chosen loads. With an error, it still returns those that have not failed.
func (o options) measure(ctx context.Context, sets []dataSet, out io.Writer) (rows []row, err error) {
	if o.rounds < 1 || o.connections < 1 {
		return nil, fmt.Errorf("-rounds %d and -connections %d must both be at least 1", o.rounds, o.connections)
	}
	if sets, err = o.choose(sets); err != nil {
		return nil, err
	}
	fmt.Fprintf(out, "%d connections, %s a measurement, median of %d alternating rounds.\n\n", o.connections, o.duration, o.rounds)
	for _, set := range sets {
		running := servers{}
		for _, l := range set.loads {
			if ctx.Err() != nil {
				break
			}
			r, failure := o.compare(ctx, running, set, l)
			if failure != nil {
				err = errors.Join(err, fmt.Errorf("%s: %w", l.name, failure))
				continue
			}
			fmt.Fprintln(os.Stderr, r) // progress
			rows = append(rows, r)
		}
		err = errors.Join(err, running.stop())
	}
	return rows, errors.Join(err, ctx.Err())
}

// compare measures a load on Quord and on its peer in turn.
func (o options) compare(ctx context.Context, running servers, set dataSet, l load) (r row, err error) {
	r.load = l
	if !o.alone && !set.replicated {
		if r.peer, err = running.peerFor(ctx, l.commands); err != nil {
			return r, err
		}
	}
	names := []string{quord}
	if set.replicated {
		names[0] = quordRing
	}
	if r.peer != "" {
		names = append(names, r.peer)
	}
	figures := map[string][]figure{}
	for _, name := range slices.Repeat(names, o.rounds) {
		s, err := running.use(ctx, name)
		if err != nil {
			return r, err
		}
		f, err := o.turn(ctx, s, set, l)
		if err != nil {
			return r, fmt.Errorf("%s: %w", name, err)
		}
		figures[name] = append(figures[name], f)
	}
	r.ours, r.theirs = median(figures[names[0]]), median(figures[r.peer])
	return r, nil
}

func median(figures []figure) figure {
	if len(figures) == 0 {
		return figure{}
	}
	slices.SortFunc(figures, func(a, b figure) int { return cmp.Compare(a.perSecond, b.perSecond) })
	return figures[len(figures)/2]
}

// turn prepares a server for a load, and measures it once.
func (o options) turn(ctx context.Context, s *server, set dataSet, l load) (figure, error) {
	if set.polls {
		o.connections = 1
	}
	g, err := connect(ctx, s, o.connections, set)
	if err != nil {
		return figure{}, err
	}
	defer g.close()
	if set.refill || !s.filled {
		if err := g.fill(set.fill); err != nil {
			return figure{}, fmt.Errorf("fill: %w", err)
		}
	}
	if !s.filled {
		s.filled = true
		if err := s.awaitIdle(ctx); err != nil {
			return figure{}, err
		}
	}
	if err := g.forEachKey(l.prepare); err != nil {
		return figure{}, fmt.Errorf("prepare: %w", err)
	}
	if _, err := g.run(ctx, l.mix, 1, 0); err != nil { // a suspended node has lost its read lease
		return figure{}, err
	}
	before, err1 := s.processorTime()
	start := time.Now()
	operations, err2 := g.run(ctx, l.mix, l.pipeline, o.duration)
	elapsed := time.Since(start)
	after, err3 := s.processorTime()
	n := float64(operations)
	return figure{n / elapsed.Seconds(), float64((after - before).Microseconds()) / n}, errors.Join(err1, err2, err3)
}
