package sim

import (
	"context"
	"flag"
	"fmt"
	"testing"
	"time"

	"github.com/quorddb/quord/internal/base/short"
)

var (
	seeds     = flag.Int("seeds", 2, "how many worlds to run")
	firstSeed = flag.Uint64("seed", 1, "the first seed")
	minutes   = flag.Float64("minutes", 1, "for how long faults happen in each, in virtual minutes")
)

func newMix(t *testing.T, text string) Mix {
	t.Helper()
	mix, err := ParseMix(text)
	if err != nil {
		t.Fatal(err)
	}
	return mix
}

func newRun(t *testing.T, opts Options) *Result {
	t.Helper()
	res, err := Run(t.Context(), opts)
	if err != nil {
		t.Fatal(err)
	}
	return res
}

// Whole clusters survive the faults of their seeds. When this test fails, a user loses an acknowledged write, reads an
// overwritten value, or waits forever for a reply; `quordsim world --seed N` shows the details.
func TestWorlds(t *testing.T) {
	const faults = "swarm,low,names"
	ringChecks, scripts, supplied, divided, dryRuns := 0, 0, 0, 0, uint64(0)
	for i := range uint64(short.Choose(*seeds, 1)) {
		opts := Options{Config: Config{Seed: *firstSeed + i, Quiet: true}, Mix: newMix(t, faults), Length: time.Duration(short.Choose(*minutes, 0.3) * float64(time.Minute))}
		opts.Nodes = 3 + int(i)%3
		flags := ""
		switch i % 5 {
		case 0:
			opts.Shoppers = 6
			flags = " --carts 6"
		case 1:
			opts.Nodes, opts.Zones, opts.Collections = 6, 3, true
			flags = " --zones 3 --collections"
		case 2:
			opts.Fleeting, opts.Batch, opts.Unequal, opts.Collections = 1000, 8, true, true
			flags = " --fleeting 1000 --batch 8 --unequal --collections"
		case 3:
			opts.Tablets, opts.Fill, opts.Bandwidth, opts.Think = 4, 4_000_000, 1<<24, 30*ms
			flags = " --tablets 4 --fill 4000000 --bandwidth 16777216 --think 30ms"
		case 4:
			opts.Tablets, opts.SplitAt, opts.Fill, opts.Collections = 1, 200_000, 1_500_000, true
			flags = " --tablets 1 --split-at 200000 --fill 1500000 --collections"
		}
		if i%4 == 3 { // in turn with each kind and each number of nodes
			opts.Feed, flags = true, flags+" --feed"
		}
		t.Run(fmt.Sprintf("seed %d with %d nodes%s", opts.Seed, opts.Nodes, flags), func(t *testing.T) {
			res := newRun(t, opts)
			for _, v := range res.Violations {
				t.Errorf("%v\nfaults: %v\nsee it with: quordsim world --seed %d --nodes %d --minutes %v --faults %s --transactions 0%s",
					v, res.Faults, opts.Seed, opts.Nodes, opts.Length.Minutes(), faults, flags)
			}
			ringChecks += res.RingChecks
			scripts, supplied, divided = scripts+res.Pipelines.Scripts, supplied+res.Pipelines.Supplied, divided+res.Pipelines.Divided
			if res.OK < res.Ops/4 || res.Ops == 0 {
				t.Errorf("of %d operations only %d had an answer: too few for a useful run", res.Ops, res.OK)
			}
			t.Logf("%d dry runs have found no change", res.DryRuns)
			dryRuns += res.DryRuns
		})
	}
	if dryRuns == 0 {
		t.Error("no dry run has answered a write in these worlds")
	}
	if scripts == 0 || supplied == 0 || divided == 0 {
		t.Errorf("these worlds have judged %d scripts, supplied %d, and divided %d commands", scripts, supplied, divided)
	}
	if ringChecks == 0 {
		t.Error("the ring was never checked in these worlds")
	}
}

// A script that a low disk refuses changes no sketch.
func TestSketchesOnALowDisk(t *testing.T) {
	short.Skip(t, short.Size)
	opts := Options{Config: Config{Seed: 900122, Quiet: true}, Nodes: 6, Length: time.Minute, Mix: newMix(t, "swarm,low,names")}
	opts.Zones, opts.Collections = 3, true
	res := newRun(t, opts)
	if len(res.Violations) > 0 || res.Faults["low"] == 0 {
		t.Errorf("%v\nfaults: %v", res.Violations, res.Faults)
	}
}

// A disk with unreadable records costs no reply and no node, because other replicas have the data.
func TestBadSectors(t *testing.T) {
	short.Skip(t, short.Size)
	opts := Options{
		Config: Config{Seed: 9100, Quiet: true}, Nodes: 3, Length: time.Minute,
		Mix: newMix(t, "sector,sector,sector,kill,power,midway,join,replace,pause"),
	}
	res := newRun(t, opts)
	for _, v := range res.Violations {
		t.Errorf("%v\nfaults: %v", v, res.Faults)
	}
	if res.Faults["sector"] == 0 {
		t.Error("no sector was bad")
	}
}

// A replica that evaluates a command differently is found and repaired, before and while other faults happen.
func TestAReplicaThatDiffers(t *testing.T) {
	short.Skip(t, short.Size)
	opts := Options{Config: Config{Seed: 9200, Quiet: true}, Nodes: 4, Length: 2 * time.Minute, Mix: newMix(t, "differ,kill,power,pause,divide")}
	res := newRun(t, opts)
	for _, v := range res.Violations {
		t.Errorf("%v\nfaults: %v", v, res.Faults)
	}
	if res.Faults["differ"] == 0 {
		t.Error("no replica differed")
	}
}

// A failure can be debugged only if it can be repeated: the same seed gives the same run, frame by frame.
func TestSameSeedSameTrace(t *testing.T) {
	opts := Options{Config: Config{Seed: 99}, Mix: newMix(t, "all"), Length: short.Choose(40*sec, 5*sec)}
	a := newRun(t, opts)
	opts.Quiet = true // the account does not influence the run
	b := newRun(t, opts)
	if a.Trace != b.Trace || a.Ops != b.Ops || a.Steps != b.Steps {
		t.Errorf("two runs with one seed differ: %x after %d steps, %x after %d", a.Trace, a.Steps, b.Trace, b.Steps)
	}
	opts.Seed++
	if c := newRun(t, opts); c.Trace == a.Trace {
		t.Error("another seed gives the same trace")
	}
}

// A user who stops a long run gets the results so far, and an error that marks them as incomplete.
func TestRunStops(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	opts := Options{Config: Config{Seed: 1}, Length: time.Hour, Progress: func(p Progress) {
		if p.Now > 10*time.Second {
			cancel()
		}
	}}
	res, err := Run(ctx, opts)
	if err == nil || res.Virtual > time.Minute {
		t.Errorf("stopped after %v with %v", res.Virtual, err)
	}
}

// A misread mix would make a user believe that a fault was tested.
func TestParseMix(t *testing.T) {
	names := usual()
	for _, c := range []struct {
		text  string
		kinds int
		swarm bool
	}{
		{"", len(names), true},
		{"swarm", len(names), true},
		{"all", len(names), false},
		{"none", 0, false},
		{"kill,pause", 2, false},
		{"swarm,clone", len(names) + 1, true},
		{"-kill", len(names) - 1, true},
		{"all,-kill,-pause", len(names) - 2, false},
	} {
		if m := newMix(t, c.text); len(m.Kinds) != c.kinds || m.Swarm != c.swarm {
			t.Errorf("%q: %d kinds, swarm %t", c.text, len(m.Kinds), m.Swarm)
		}
	}
	if _, err := ParseMix("kill,meteor"); err == nil {
		t.Error("a fault that does not exist is taken")
	}
}

// Writes that clients want on all replicas are on all disks when the reply arrives, unless it names a smaller number.
func TestWantedCopies(t *testing.T) {
	opts := Options{
		Config: Config{Seed: 9200, Tablets: 4, Quiet: true}, Nodes: 3, Length: time.Minute, Copies: true,
		Mix: newMix(t, "kill,slow,isolate,pause,power"),
	}.withDefaults()
	r := prepare(opts)
	var settled time.Duration
	if err := r.live(t.Context(), Draw(opts), &settled); err != nil {
		t.Fatal(err)
	}
	for _, v := range r.w.violations {
		t.Error(v)
	}
	if r.load.short == 0 {
		t.Error("no write had too few replicas: the faults prove nothing")
	}
}

// Nearly full disks and silent name servers cost some writes, and none that was acknowledged. Afterwards all keys can be written.
func TestLowDisksAndSilentNames(t *testing.T) {
	opts := Options{
		Config: Config{Seed: 9200, Quiet: true}, Nodes: 3, Length: short.Choose(2*time.Minute, 20*time.Second),
		Mix: newMix(t, "low,low,low,names,names,kill,power,join,pause"),
	}
	res := newRun(t, opts)
	for _, v := range res.Violations {
		t.Errorf("%v\nfaults: %v", v, res.Faults)
	}
	if res.Faults["low"] == 0 || res.Faults["names"] == 0 {
		t.Errorf("no disk was low, or no name server silent: %v", res.Faults)
	}
}
