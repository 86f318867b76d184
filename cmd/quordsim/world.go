package main

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"runtime/debug"
	"slices"
	"strings"
	"time"

	"github.com/spf13/pflag"

	"github.com/quorddb/quord/internal/base/noun"
	"github.com/quorddb/quord/internal/sim"
)

// worldSummary is the JSON output for one seed.
type worldSummary struct {
	Seed       uint64         `json:"seed"`
	TraceHash  string         `json:"trace_hash"`
	Ops        int            `json:"ops"`
	Faults     map[string]int `json:"faults"`
	Violations []string       `json:"violations"`
}

// worldVerb is the state of `quordsim world`.
type worldVerb struct {
	*app
	opts      sim.Options
	seeds     int
	minutes   float64
	faults    string
	asJSON    bool
	verbose   bool
	shrink    bool
	first     bool
	only      string        // selected faults of the seed's plan
	until     time.Duration // end of the plan
	roundTrip time.Duration
	regions   bool
	cold      bool
	replay    string // the flags besides the seed that are needed to repeat the run
}

// world runs the verb with its flags.
func (a *app) world(ctx context.Context, args []string) error {
	v := &worldVerb{app: a}
	f := pflag.NewFlagSet("world", pflag.ContinueOnError)
	f.SortFlags = false
	f.Usage = func() { fmt.Fprintf(a.out, "%s\n\n%s\n\nFlags:\n%s", worldHelp, faultsHelp(), f.FlagUsages()) }
	f.Uint64Var(&v.opts.Seed, "seed", 1, "the first seed")
	f.IntVar(&v.seeds, "seeds", 1, "how many seeds, one after the other")
	f.IntVar(&v.opts.Nodes, "nodes", 5, "nodes at the beginning")
	f.BoolVar(&v.opts.Together, "together", false, "start these nodes with one list, so that they decide themselves which of them makes the cluster")
	f.Float64Var(&v.minutes, "minutes", 10, "for how long faults happen, in virtual minutes")
	f.StringVar(&v.faults, "faults", "swarm", "swarm, all, none, or kinds with commas between them")
	f.IntVar(&v.opts.Replicas, "replicas", 3, "replicas of each tablet")
	f.IntVar(&v.opts.Tablets, "tablets", 16, "tablets, a power of two")
	f.BoolVar(&v.opts.Unequal, "unequal", false, "tablets of different sizes, as after splits")
	f.Int64Var(&v.opts.SplitAt, "split-at", 0, "bytes of a tablet at which its leader splits it, 0 for any number")
	f.IntVar(&v.opts.Zones, "zones", 0, "zones that the machines are spread over, 0 for none")
	f.DurationVar(&v.opts.ReplaceAfter, "replace-after", 20*time.Second, "time after which the replicas of an unreachable node are copied to other nodes")
	f.IntVar(&v.opts.Clients, "clients", 8, "clients")
	f.DurationVar(&v.opts.Think, "think", 100*time.Millisecond, "how long a client pauses between two commands, on the average")
	f.IntVar(&v.opts.Batch, "batch", 1, "commands in one request of a client, at most")
	f.BoolVar(&v.opts.Collections, "collections", false, "clients use hashes, sets, sorted sets, lists, streams, documents and filters, too")
	f.BoolVar(&v.opts.Copies, "copies", false, "clients want some writes on all replicas; not with faults that change the replicas or lose disks")
	f.IntVar(&v.opts.Pipeliners, "pipelines", 1, "clients that send pipelines with scripts, and with commands over several tablets")
	f.IntVar(&v.opts.Transactors, "transactions", 2, "clients that share keys of several tablets in transactions and scripts")
	f.IntVar(&v.opts.Shoppers, "carts", 0, "clients of an always-writable keyspace; not with --upgrade")
	f.IntVar(&v.opts.Searchers, "searchers", 0, "clients that write indexed keys and search them; not with --upgrade")
	f.IntVar(&v.opts.Scanners, "scanners", 0, "clients of the commands on all keys, such as SCAN and DBSIZE, and workers that wait for jobs")
	f.IntVar(&v.opts.Announcers, "announcers", 0, "clients whose scripts and transactions publish messages; not with --upgrade")
	f.BoolVar(&v.opts.Feed, "feed", false, "history is on, and a reader replays all changes; not with --upgrade")
	f.BoolVar(&v.opts.Upgrade, "upgrade", false, "the cluster begins in format 1, and an operator raises it among the faults")
	f.IntVar(&v.opts.Attackers, "attackers", 0, "clients that send the most expensive commands there are")
	f.IntVar(&v.opts.Subscribers, "subscribers", 0, "clients that subscribe to channels; half as many publish messages")
	f.IntVar(&v.opts.ValueBytes, "value-bytes", 4000, "how long a value is at most; most are short")
	f.IntVar(&v.opts.Fill, "fill", 0, "bytes that are stored before the faults, and stay: more than 256 KiB in a tablet, and its snapshots travel in several chunks")
	f.IntVar(&v.opts.Fleeting, "fleeting", 0, "short records that are stored before the faults, and expire while they happen")
	f.Int64Var(&v.opts.Bandwidth, "bandwidth", 0, "bytes a second that each way between two machines carries, 0 for any number")
	f.DurationVar(&v.roundTrip, "round-trip", 0, "the round trip between any two machines; beyond 250ms, requests get 20 times as long")
	f.BoolVar(&v.regions, "regions", false, "the machines are in three regions, and only the slow links to the third one have the whole --round-trip")
	f.BoolVar(&v.cold, "cold", false, "most keys are not in memory, so entries and reads wait for their fetches")
	f.StringVar(&v.only, "only", "", "only these faults of the seed's plan, the first being 0, with commas between them; or none")
	f.DurationVar(&v.until, "until", 0, "end the plan that --minutes draws after so long")
	f.BoolVar(&v.first, "stop-at-first", false, "stop at the first seed that fails")
	f.BoolVar(&v.shrink, "shrink", true, "look for fewer faults that lead to a violation")
	f.BoolVar(&v.verbose, "verbose", false, "tell all that happens, as it happens")
	f.BoolVar(&v.asJSON, "json", false, "print one line of JSON for each seed")
	switch err := f.Parse(args); {
	case errors.Is(err, pflag.ErrHelp):
		return nil
	case err != nil:
		return usageError{err}
	case f.NArg() > 0:
		return usagef("%q is not a flag", f.Arg(0))
	}
	v.replay = given(f)
	v.opts.Config = v.opts.Config.Apart(v.roundTrip, v.regions)
	if v.cold {
		v.opts.Adjust = sim.ColdDisks
	}
	return v.run(ctx)
}

const worldHelp = `Runs whole nodes on a virtual clock, while clients use them and faults happen. Checks the histories of the clients and
the state of the nodes. The same seed gives the same run. A violation is printed with the events that led to it and the
fewest faults that still lead to it, and the exit code is 1.

  quordsim world --seed 7                          ten minutes of five nodes
  quordsim world --seed 1 --seeds 100 --minutes 5  a hundred worlds, one after the other
  quordsim world --faults kill,pause,isolate       only these
  quordsim world --faults -apart,-wipe             all but these, each seed with a mix of its own`

// given returns the given flags that affect a run, besides the seed.
func given(flags *pflag.FlagSet) string {
	var b strings.Builder
	for _, name := range []string{"nodes", "together", "minutes", "faults", "replicas", "tablets", "unequal", "split-at", "zones", "replace-after", "clients", "think", "batch", "collections", "copies", "pipelines", "transactions", "carts", "searchers", "scanners", "announcers", "upgrade", "attackers", "subscribers", "value-bytes", "fill", "fleeting", "bandwidth", "round-trip", "regions", "cold"} {
		if f := flags.Lookup(name); f.Changed && f.Value.Type() == "bool" {
			fmt.Fprintf(&b, " --%s=%s", name, f.Value)
		} else if f.Changed {
			fmt.Fprintf(&b, " --%s %s", name, f.Value)
		}
	}
	return b.String()
}

func faultsHelp() string {
	names, what := sim.Kinds()
	var b strings.Builder
	b.WriteString("Kinds of faults:\n")
	for i := range names {
		fmt.Fprintf(&b, "  %-11s %s\n", names[i], what[i])
	}
	return strings.TrimRight(b.String(), "\n")
}

// check returns an error for the first invalid value.
func (v *worldVerb) check() (err error) {
	v.opts.Mix, err = sim.ParseMix(v.faults)
	if err != nil {
		return usagef("--faults: %w", err)
	}
	if v.opts.Mix.Zoned && v.opts.Zones < 2 {
		return usagef("--faults %s: for these there must be zones: want --zones 2 or more", v.faults)
	}
	v.opts.Length = time.Duration(v.minutes * float64(time.Minute))
	for _, c := range []struct {
		flag string
		bad  bool
		want string
	}{
		{"seeds", v.seeds < 1, "at least 1"},
		{"only", v.only != "" && v.seeds > 1, "one seed with it"},
		{"until", v.until < 0, "at least 0s"},
		{"nodes", v.opts.Nodes < 1 || v.opts.Nodes > 100, "1 to 100"},
		{"minutes", v.opts.Length < time.Second || v.opts.Length > 1000*time.Hour, "a second to a thousand hours"},
		{"replicas", v.opts.Replicas < 1 || v.opts.Replicas > 7, "1 to 7"},
		{"tablets", v.opts.Tablets < 1 || v.opts.Tablets > 16384 || v.opts.Tablets&(v.opts.Tablets-1) != 0, "a power of two up to 16384"},
		{"split-at", v.opts.SplitAt < 0 || v.opts.SplitAt > 0 && v.opts.SplitAt < 100_000, "0, or 100000 at least"},
		{"zones", v.opts.Zones < 0 || v.opts.Zones > 100, "0 to 100"},
		{"replace-after", v.opts.ReplaceAfter < time.Second, "at least 1s"},
		{"clients", v.opts.Clients < 1 || v.opts.Clients > 1000, "1 to 1000"},
		{"batch", v.opts.Batch < 1 || v.opts.Batch > 1000, "1 to 1000"},
		{"pipelines", v.opts.Pipeliners < 1 || v.opts.Pipeliners > 100, "1 to 100"},
		{"transactions", v.opts.Transactors < 0 || v.opts.Transactors > 16, "0 to 16"},
		{"carts", v.opts.Shoppers < 0 || v.opts.Shoppers > 1000 || v.opts.Shoppers > 0 && v.opts.Upgrade, "0 to 1000, and 0 with --upgrade"},
		{"scanners", v.opts.Scanners < 0 || v.opts.Scanners > 16, "0 to 16"},
		{"announcers", v.opts.Announcers < 0 || v.opts.Announcers > 64 || v.opts.Announcers > 0 && v.opts.Upgrade, "0 to 64, and 0 with --upgrade"},
		{"searchers", v.opts.Searchers < 0 || v.opts.Searchers > 15 || v.opts.Searchers > 0 && v.opts.Upgrade, "0 to 15, and 0 with --upgrade"},
		{"feed", v.opts.Feed && v.opts.Upgrade, "false with --upgrade"},
		{"attackers", v.opts.Attackers < 0 || v.opts.Attackers > 100, "0 to 100"},
		{"subscribers", v.opts.Subscribers < 0 || v.opts.Subscribers > 1000, "0 to 1000"},
		{"value-bytes", v.opts.ValueBytes < 1 || v.opts.ValueBytes > sim.MaxValue, fmt.Sprintf("1 to %d", sim.MaxValue)},
		{"fill", v.opts.Fill < 0 || v.opts.Fill > 1<<30, "0 to 1073741824"},
		{"fleeting", v.opts.Fleeting < 0 || v.opts.Fleeting > 1_000_000, "0 to 1000000"},
		{"bandwidth", v.opts.Bandwidth < 0 || v.opts.Bandwidth > 0 && v.opts.Bandwidth < 1<<20, "0, or 1048576 at least"},
		{"round-trip", v.roundTrip < 0 || v.roundTrip > time.Second || v.regions && v.roundTrip == 0, "0 to 1s, and more than 0 with --regions"},
		{"think", v.opts.Think < time.Millisecond, "at least 1ms"},
	} {
		if c.bad {
			return usagef("--%s: want %s", c.flag, c.want)
		}
	}
	return nil
}

// gcPercent lets the heap grow to five times the live data, because a world has little live data and much garbage.
const gcPercent = 400

func (v *worldVerb) run(ctx context.Context) error {
	if err := v.check(); err != nil {
		return err
	}
	defer debug.SetGCPercent(debug.SetGCPercent(gcPercent))
	failed := 0
	begun := time.Now()
	var virtual time.Duration
	ops := 0
	for i := range v.seeds {
		opts := v.opts
		opts.Seed += uint64(i)
		planned, err := v.planned(opts)
		if err != nil {
			return err
		}
		res, err := v.one(ctx, planned)
		if err != nil {
			return err
		}
		virtual += res.Virtual
		ops += res.Ops
		if len(res.Violations) == 0 {
			continue
		}
		failed++
		if err := v.explain(ctx, opts, planned, res); err != nil {
			return err
		}
		if v.first {
			break
		}
	}
	if v.seeds > 1 {
		took := time.Since(begun)
		fmt.Fprintf(v.err, "%d seeds, %.1f virtual hours in %s (%.0f times real time), %d operations judged, %d failed\n",
			v.seeds, virtual.Hours(), took.Round(time.Second), virtual.Seconds()/took.Seconds(), ops, failed)
	}
	if failed > 0 {
		return errTold
	}
	return nil
}

// planned applies --only and --until to the plan of a seed.
func (v *worldVerb) planned(opts sim.Options) (sim.Options, error) {
	if v.only != "" {
		some, err := sim.Only(sim.Draw(opts), v.only)
		if err != nil {
			return opts, usagef("--only: %w", err)
		}
		opts.Plan, opts.Planned = some, true
	}
	if v.until > 0 {
		if !opts.Planned {
			opts.Plan, opts.Planned = sim.Draw(opts), true
		}
		opts.Length = v.until
	}
	return opts, nil
}

// again returns the command line that repeats a run with some faults of a seed's plan.
func (v *worldVerb) again(opts sim.Options, some []sim.Fault, until time.Duration) string {
	return fmt.Sprintf("quordsim world --seed %d%s --only %s --until %s --verbose", opts.Seed, v.replay, sim.NameOnly(sim.Draw(opts), some), until)
}

// one runs one seed and prints the result.
func (v *worldVerb) one(ctx context.Context, opts sim.Options) (*sim.Result, error) {
	begun := time.Now()
	opts.Progress = func(p sim.Progress) {
		rate := p.Now.Seconds() / time.Since(begun).Seconds()
		left := ""
		if p.Phase == "faults" && rate > 0 {
			left = fmt.Sprintf(", about %s left", time.Duration(max(0, (opts.Length-p.Now).Seconds())/rate*float64(time.Second)).Round(time.Second))
		}
		v.show(fmt.Sprintf("seed %d, %s: %s, %d operations, %d faults, %.0f times real time%s",
			opts.Seed, p.Phase, p.Now.Round(time.Second), p.Ops, p.Fault, rate, left))
	}
	if v.verbose {
		opts.Log = func(line string) { fmt.Fprintln(v.err, line) }
	}
	res, err := sim.Run(ctx, opts)
	v.show("")
	if err != nil {
		return nil, err
	}
	took := time.Since(begun)
	if v.asJSON {
		s := worldSummary{Seed: res.Seed, TraceHash: fmt.Sprintf("%016x", res.Trace), Ops: res.Ops, Faults: res.Faults, Violations: []string{}}
		for _, x := range res.Violations {
			s.Violations = append(s.Violations, x.String())
		}
		return res, printJSON(v.out, s)
	}
	verdict := "ok"
	if len(res.Violations) > 0 {
		verdict = "VIOLATION: " + res.Violations[0].Text
	}
	fmt.Fprintf(v.out, "seed %d  trace %016x  %s virtual in %s (%.0f times real time)  %s, %d uncertain, %d refused  %s  ring judged %d times  settled in %s  %s\n",
		res.Seed, res.Trace, res.Virtual.Round(time.Second), took.Round(time.Millisecond), res.Virtual.Seconds()/took.Seconds(),
		noun.Count(res.Ops, "operation"), res.Uncertain, res.Refused, faultCounts(res.Faults), res.RingChecks, res.Settled.Round(time.Millisecond), verdict)
	return res, nil
}

func faultCounts(faults map[string]int) string {
	total := 0
	var parts []string
	for _, k := range slices.Sorted(maps.Keys(faults)) {
		total += faults[k]
		parts = append(parts, fmt.Sprintf("%s %d", k, faults[k]))
	}
	if total == 0 {
		return "no faults"
	}
	return fmt.Sprintf("%s (%s)", noun.Count(total, "fault"), strings.Join(parts, ", "))
}

// explain prints the events that led to a violation, after trying to reduce the number of faults.
func (v *worldVerb) explain(ctx context.Context, opts, planned sim.Options, res *sim.Result) error {
	say := func(format string, args ...any) { fmt.Fprintf(v.err, format+"\n", args...) }
	say("\nseed %d at commit %s: %s", res.Seed, built(), res.Violations[0])
	if planned.Planned {
		say("see it again: %s", v.again(opts, planned.Plan, planned.Length))
	} else {
		say("see it again: quordsim world --seed %d%s --verbose", res.Seed, v.replay)
	}
	if !v.shrink {
		say("\n%s", res.Account)
		return nil
	}
	least := sim.Shrink(ctx, planned, res, func(faults, runs int) {
		v.show(fmt.Sprintf("seed %d: looking for less: %d faults, run %d", res.Seed, faults, runs))
	})
	v.show("")
	say("of %s this is enough (found in %s):", noun.Count(len(res.Plan), "fault"), noun.Count(least.Runs, "run"))
	for _, f := range least.Plan {
		say("  %s at %s, for %s", f.Kind, least.When(f), f.For)
	}
	say("it ends with trace %016x: %s", least.Trace, least.Violations[0])
	say("see just that: %s", v.again(opts, least.Plan, least.Length))
	say("\n%s", least.Account)
	return ctx.Err()
}
