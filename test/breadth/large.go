package breadth

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"math"
	"os"
	"regexp"
	"slices"
	"time"

	"github.com/quorddb/quord/internal/storage/store"
	"github.com/quorddb/quord/test/cluster"
)

// trial is a sequence of phases on a new server with much data. Quord and its peer go through it one after the other.
type trial struct {
	name           string
	peer           string // empty if only Quord is measured
	memory         int    // MiB of --memory, and of the peer's cache; 0 means the default
	keys, elements int
	pipeline       int
	phases         []phase
	// steady is the work of the clients whose longest wait is measured after the phases, or nil.
	steady []string
	// killedUnder is the operation under whose load Quord is killed at the end. If it is empty, Quord is killed at rest.
	killedUnder string
	// delay, if not nil, measures how late the server removes some keys. delayOf names them.
	delay   func(context.Context, *server, *generator) (time.Duration, error)
	delayOf string
}

// phase is a fixed number of operations. Its time includes the checkpoints and compactions that it leaves.
type phase struct {
	name       string // empty if the phase has no row
	operation  string
	operations int
	inOrder    bool // each key once, instead of random ones
	last       bool // writes that no others of their kind follow
	// payload is the size of the values of one operation, if the bytes that the server writes are compared with it.
	payload int
}

// trials returns the trials for a number of keys. There are as many values of 1 kB in the last one.
func trials(keys int) []trial {
	many := func(name, write, read string) trial {
		return trial{name: name, peer: valkey, keys: keys, pipeline: 16, phases: []phase{
			{name: "load", operation: write, operations: keys, inOrder: true, last: true},
			{name: "overwrite", operation: write, operations: keys * 4 / 5, last: true},
			{name: "read", operation: read, operations: keys * 4 / 5},
		}}
	}
	strings := many("strings", "SET key:<k> <100B>", "GET key:<k>")
	strings.steady = []string{"SET key:<k> <100B>", "GET key:<k>"}
	const renew = "SET key:<k> <100B> EX 86400"
	few := keys * 2 / 5
	sessions := trial{name: "sessions", peer: valkey, keys: few, pipeline: 16, killedUnder: renew, phases: []phase{
		{name: "load", operation: renew, operations: few, inOrder: true, last: true},
		{name: "renew by SET", operation: renew, operations: 2 * few, last: true},
		{name: "renew by EXPIRE", operation: "EXPIRE key:<k> 86400", operations: few, last: true},
		{name: "renew by GETEX", operation: "GETEX key:<k> EX 86400", operations: few, last: true},
	}}
	const batch, mset = 50, "MSET 50( key:<any> <1000B> )"
	fifth := keys / 5 / batch
	hashes := many("hashes", "HSET key:<k> 5( field% <20B> )", "HGETALL key:<k>")
	return append(slices.Concat([]trial{strings, sessions, hashes}, shortLived(keys*3/5)), trial{
		name: "values of 1 kB", peer: kvrocks, memory: 1024, keys: 1, elements: 5 * keys, pipeline: 1, phases: []phase{
			{name: "first fifth of the load", operation: mset, operations: fifth},
			{operation: mset, operations: 3 * fifth},
			{name: "last fifth", operation: mset, operations: fifth, last: true, payload: batch * 1000},
			{name: "read", operation: "MGET 50( key:<any> )", operations: fifth},
		},
	})
}

// outcome is the result of a trial on one server.
type outcome struct {
	phases      []figure
	written     float64 // bytes that the server has written for each byte of payload
	memory      float64 // MB, at the peak
	longestWait time.Duration
	delay       time.Duration
	restart     time.Duration // after kill -9; 0 for a peer
}

// largeOptions are the flags of the group large.
type largeOptions struct {
	options
	keys int
}

// steadyRate is the number of requests a second while the longest wait is measured.
const steadyRate = 4000

// BindLarge defines the flags of the group large, and returns its measurement.
func BindLarge(flags *flag.FlagSet) func(context.Context, io.Writer) error {
	o := largeOptions{options: options{duration: time.Minute, rounds: 3, connections: 50}}
	o.bind(flags)
	flags.Lookup("duration").Usage = "how long the longest wait is measured"
	flags.IntVar(&o.keys, "keys", 5_000_000, "number of strings, of hashes, and of values of 1 kB; there are two fifths as many sessions, and three fifths as many short-lived keys")
	return func(ctx context.Context, out io.Writer) error { return o.measure(ctx, out) }
}

func (o largeOptions) measure(ctx context.Context, out io.Writer) error {
	chosen, err := regexp.Compile("(?i)" + o.only)
	if err != nil {
		return fmt.Errorf("-only: %w", err)
	}
	if o.rounds < 1 || o.connections < 1 || o.keys < 1000 {
		return fmt.Errorf("-rounds %d, -connections %d, -keys %d: want at least 1, 1 and 1000", o.rounds, o.connections, o.keys)
	}
	fmt.Fprintf(out, "%d keys, %d connections, median of %d alternating rounds.\n\n", o.keys, o.connections, o.rounds)
	var all []comparison
	for _, t := range trials(o.keys) {
		if !chosen.MatchString(t.name) {
			continue
		}
		c := comparison{trial: t}
		for range o.rounds {
			if c.ours, err = o.appendOutcome(ctx, c.ours, t, quord); err == nil && !o.alone && t.peer != "" {
				c.theirs, err = o.appendOutcome(ctx, c.theirs, t, t.peer)
			}
			if err != nil {
				return err
			}
		}
		all = append(all, c)
	}
	if all == nil {
		return fmt.Errorf("-only %q matches the name of no data", o.only)
	}
	writeComparisons(out, all)
	return nil
}

// appendOutcome takes a new server through a trial.
func (o largeOptions) appendOutcome(ctx context.Context, dst []outcome, t trial, name string) ([]outcome, error) {
	s, err := start(ctx, name, t.memory)
	if err != nil {
		return nil, err
	}
	fmt.Fprintf(os.Stderr, "%s, %s: %s\n", t.name, name, s.watch)
	result, err := o.take(ctx, s, t)
	if err = errors.Join(err, s.stop()); err != nil {
		return nil, fmt.Errorf("%s, %s: %w", t.name, name, err)
	}
	return append(dst, result), nil
}

func (o largeOptions) take(ctx context.Context, s *server, t trial) (result outcome, err error) {
	g, err := connect(ctx, s, o.connections, dataSet{keys: t.keys, elements: t.elements})
	if err != nil {
		return result, err
	}
	defer g.close()
	for _, p := range t.phases {
		f, written, err := p.measure(ctx, s, g, t.pipeline)
		if err != nil {
			return result, fmt.Errorf("%s: %w", p.operation, err)
		}
		fmt.Fprintf(os.Stderr, "  %s: %s\n", p.operation, f) // progress
		result.phases = append(result.phases, f)
		if p.payload > 0 {
			result.written = float64(written) / float64(p.payload*p.operations)
		}
	}
	if t.steady != nil && o.duration > 0 {
		if result.longestWait, err = g.steadily(ctx, t.steady, steadyRate, o.duration); err != nil {
			return result, err
		}
	}
	if t.delay != nil { // nothing else is measured
		result.delay, err = t.delay(ctx, s, g)
		return result, err
	}
	kb, err := cluster.ProcessField(fmt.Sprintf("/proc/%d/status", s.pid), "VmHWM:")
	result.memory = float64(kb<<10) / 1e6
	if err == nil && s.restart != nil {
		result.restart, err = t.crash(ctx, s, g)
	}
	return result, err
}

// loadBeforeKill is long enough for a checkpoint and a part of the next one.
const loadBeforeKill = 15 * time.Second

// crash kills Quord, and returns how long it takes to be ready again. The generator is useless afterwards.
func (t trial) crash(ctx context.Context, s *server, g *generator) (time.Duration, error) {
	if t.killedUnder != "" {
		ended := make(chan error, 1)
		go func() { ended <- g.repeat(ctx, t.killedUnder, math.MaxInt/2, t.pipeline, false) }() // until its connections break
		select {
		case err := <-ended:
			return 0, fmt.Errorf("the load before the kill: %w", err)
		case <-time.After(loadBeforeKill):
		}
	}
	return s.restart(ctx)
}

// lastCheckpointAfter is the time without writes within which Quord begins a checkpoint of the latest ones.
const lastCheckpointAfter = 2*store.ReclaimEvery + time.Second

// measure returns the figure of a phase, and the bytes that the server has written meanwhile.
func (p phase) measure(ctx context.Context, s *server, g *generator, pipeline int) (f figure, written int64, err error) {
	before, err := s.usage()
	if err != nil {
		return f, 0, err
	}
	begun := time.Now()
	if err := g.repeat(ctx, p.operation, p.operations, pipeline, p.inOrder); err != nil {
		return f, 0, err
	}
	took, idle := time.Since(begun), time.Second
	if p.last && s.restart != nil {
		idle = lastCheckpointAfter
	}
	worked, after, err := s.settle(ctx, idle)
	n := float64(p.operations)
	return figure{n / (took + worked).Seconds(), float64((after.cpu - before.cpu).Microseconds()) / n}, after.written - before.written, err
}
