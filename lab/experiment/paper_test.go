package experiment

import (
	"flag"
	"math"
	"runtime"
	"sync"
	"testing"

	"github.com/quorddb/quord/internal/base/short"
)

// scale multiplies the number of rings over which tests average. `make sim` uses a larger value than is practical with
// the race detector.
var scale = flag.Int("scale", 1, "how many times as many rings tests average over")

// each measures the given number of rings, times the scale, on all processors.
func each[S any](t *testing.T, rings int, one func(int) (S, error)) []S {
	t.Helper()
	out, errs := make([]S, rings**scale), make([]error, rings**scale)
	free := make(chan struct{}, runtime.GOMAXPROCS(0))
	var running sync.WaitGroup
	for i := range out {
		free <- struct{}{}
		running.Go(func() {
			out[i], errs[i] = one(i)
			<-free
		})
	}
	running.Wait()
	for _, err := range errs {
		if err != nil {
			t.Fatal(err)
		}
	}
	return out
}

func near(t *testing.T, what string, got, want, tolerance float64) {
	t.Helper()
	if math.Abs(got-want) > tolerance {
		t.Errorf("%s: %.3f, want %.3f +- %.3f", what, got, want, tolerance)
	}
}

// SIGCOMM 2001, figure 10: path lengths, for every size that is practical in a test. Longer paths add latency to every
// cold lookup; shorter paths than published would indicate a different way of counting.
func TestSIGCOMMFigure10(t *testing.T) {
	short.Skip(t, short.Size)
	for _, pub := range PublishedPaths {
		if pub.Nodes > 1024**scale {
			break
		}
		p := Paths{Nodes: pub.Nodes, Lookups: 500, Tokens: 1, Successors: 1, Seed: 1}
		if err := p.Validate(); err != nil {
			t.Fatal(err)
		}
		rings := 20
		if pub.Nodes > 100 {
			rings = 6 // large rings vary less
		}
		hops := p.Result(each(t, rings, p.Run)).Hops
		tolerance := 0.1
		if pub.Nodes <= 32 {
			tolerance = 0.15
		}
		near(t, "mean path length", hops.Mean, pub.Mean, tolerance)
		near(t, "1st percentile", float64(hops.P1), float64(pub.P1), 1)
		near(t, "99th percentile", float64(hops.P99), float64(pub.P99), 1)
	}
}

// SIGCOMM 2001, figure 10(b): the complete distribution.
func TestSIGCOMMFigure10Distribution(t *testing.T) {
	if *scale == 1 {
		t.Skip("takes a larger -scale: make sim")
	}
	p := Paths{Nodes: PublishedPathPDFNodes, Lookups: 2000, Tokens: 1, Successors: 1, Seed: 2}
	pdf := p.Result(each(t, 1, p.Run)).Hops.PDF
	for hops, share := range PublishedPathPDF {
		got := 0.0
		if hops < len(pdf) {
			got = pdf[hops]
		}
		near(t, "share", got, share, 0.025)
	}
}

// SIGCOMM 2001, figures 8 and 9: without virtual nodes some nodes carry five times the mean load, and with 20 virtual
// nodes each 1.6 times.
func TestSIGCOMMFigures8And9(t *testing.T) {
	short.Skip(t, short.Size)
	for _, pub := range PublishedLoad {
		if *scale == 1 && pub.Keys > 1e5 {
			break
		}
		l := Load{Nodes: 10000, Keys: pub.Keys, Tokens: 1, Seed: 1}
		k := l.Result(each(t, 1, l.Run)).KeysPerNode
		near(t, "mean", k.Mean, pub.Mean, 0)
		near(t, "1st percentile", float64(k.P1), pub.P1, 1) // 0 or 1 key, so a relative tolerance would be too small
		near(t, "99th percentile", float64(k.P99), pub.P99, 0.1*pub.P99)
	}
	// Figure 9 with a tenth of the nodes and keys, which gives the same ratios.
	l := Load{Nodes: 1000, Keys: 1e5, Tokens: 20, Seed: 1}
	k := l.Result(each(t, 2, l.Run)).KeysPerNode
	near(t, "1st percentile of 20 virtual nodes", float64(k.P1), PublishedVirtual[1].P1, 5)
	near(t, "99th percentile of 20 virtual nodes", float64(k.P99), PublishedVirtual[1].P99, 16)
}

// Results must be reproducible.
func TestSameSeedSameResult(t *testing.T) {
	p := Paths{Preset: Quord, Nodes: 12, Lookups: 200, Tokens: 20, Successors: 8, Seed: 7}
	a, b := p.Result(each(t, 1, p.Run)), p.Result(each(t, 1, p.Run))
	if a.Hops.Mean != b.Hops.Mean || a.Hops.Mean == 0 {
		t.Errorf("%v and %v", a, b)
	}
	p.Seed++
	if c := p.Result(each(t, 1, p.Run)); c.Hops.Mean == a.Hops.Mean {
		t.Errorf("another seed, the same mean of %v: the seed does nothing", c.Hops.Mean)
	}
}

// Invalid parameters are refused before hours of computation.
func TestNonsenseIsRefused(t *testing.T) {
	for _, bad := range []interface{ Validate() error }{
		Paths{Nodes: 1, Lookups: 1, Tokens: 1, Successors: 1},
		Paths{Nodes: 10, Lookups: 0, Tokens: 1, Successors: 1},
		Paths{Nodes: 10, Lookups: 1, Tokens: 1, Successors: 10},
		Paths{Nodes: MaxSize, Lookups: 1, Tokens: 2, Successors: 1},
		Paths{Preset: Quord, Nodes: MaxBalanced + 1, Lookups: 1, Tokens: 64, Successors: 16},
		Load{Nodes: 10, Keys: 0, Tokens: 1},
		Failures{Nodes: 10, Successors: 2, Fail: 1, Lookups: 1},
		Failures{Preset: Quord, Nodes: 10, Successors: 2, Lookups: 1},
		Load{Nodes: 10, Keys: 1, Tokens: 0},
	} {
		if err := bad.Validate(); err == nil {
			t.Errorf("%+v is accepted", bad)
		}
	}
}

// ToN 2003, table II: half of the nodes die at once, and every lookup still finds the live token that follows its key.
// A failed lookup means that existing data cannot be read.
func TestToNTableII(t *testing.T) {
	short.Skip(t, short.Size)
	for _, pub := range PublishedFailures {
		f := Failures{Nodes: 1000, Successors: 20, Fail: pub.Fail, Lookups: 500, Seed: 1}
		if err := f.Validate(); err != nil {
			t.Fatal(err)
		}
		res := f.Result(each(t, 6, f.Run))
		tolerance := 0.1
		if pub.Fail == 0.5 {
			tolerance = 0.25
		}
		near(t, "hops", res.Hops.Mean, pub.Hops, tolerance)
		near(t, "timeouts", res.Timeouts.Mean, pub.Timeouts, 0.6)
		if res.Failed != 0 {
			t.Errorf("with %v dead %d lookups failed", pub.Fail, res.Failed)
		}
	}
}

// ToN 2003, table III: nodes join and leave continuously. In the paper a few lookups fail, and Chord cannot detect a
// wrong result. Here the ownership check prevents wrong results; a wrong one could lose a write.
func TestToNTableIII(t *testing.T) {
	short.Skip(t, short.Size)
	for _, pub := range []ChurnPoint{PublishedChurn[0], PublishedChurn[5]} {
		c := Churn{Nodes: 1000, Successors: 20, Rate: pub.Rate, Hours: 0.15 * float64(*scale), Seed: 1}
		if err := c.Validate(); err != nil {
			t.Fatal(err)
		}
		runs := each(t, 4, c.Run) // a single run occasionally exceeds the tolerance
		res := c.Result(runs)
		near(t, "hops", res.Hops.Mean, pub.Hops, 0.3)
		near(t, "timeouts", res.Timeouts.Mean, pub.Timeouts, 0.6)
		var lookups, failed float64
		for _, r := range runs {
			lookups, failed = lookups+float64(r.Lookups), failed+float64(r.Failed)
		}
		// At most 15 of 10,000 lookups may fail, as published, plus three standard deviations.
		if may := 15e-4 * lookups; res.Wrong != 0 || failed > may+3*math.Sqrt(may) {
			t.Errorf("rate %v: %d wrong, %v of %v failed", pub.Rate, res.Wrong, failed, lookups)
		}
	}
}

// Dynamo 2007, figure 8: with random tokens the fullest of 30 nodes holds far more than the mean, and with balanced
// tokens it does not. An overloaded node slows down all clients.
func TestDynamoFigure8(t *testing.T) {
	short.Skip(t, short.Size)
	random := Balance{Preset: Paper, Nodes: 30, Tokens: 64, Tablets: 16384, Seed: 1}
	// 30 nodes with 64 tokens each have 1920 entries of metadata, for which strategy 2 reaches 0.85.
	near(t, "efficiency of random tokens", random.Result(each(t, 10, random.Run)).Efficiency, 0.85, 0.03)
	for _, chosen := range []Balance{
		{Nodes: 3, Tablets: QuordTablets},
		{Nodes: 5, Tablets: QuordTablets},
		{Nodes: 16, Tablets: QuordTablets},
		{Nodes: 50, Tablets: 4096},
		{Nodes: 16, Tablets: QuordTablets, Weights: []float64{1, 2}},
		{Nodes: 6, Tablets: QuordTablets, Weights: []float64{1, 1, 2}},
	} {
		chosen.Preset, chosen.Tokens, chosen.Seed = Quord, QuordTokens, 1
		if err := chosen.Validate(); err != nil {
			t.Fatal(err)
		}
		if res := chosen.Result(each(t, 1, chosen.Run)); res.MaxOverMean > 1.25 || res.Efficiency < 0.9 {
			t.Errorf("chosen tokens: %+v: %+v", chosen, res)
		}
	}
}

// SIGCOMM 2001, theorems 1 and 3: a new node takes its fair share and no more, with few messages.
func TestSIGCOMMTheorems1And3(t *testing.T) {
	j := Join{Preset: Quord, Nodes: 7, Seed: 1}
	if err := j.Validate(); err != nil {
		t.Fatal(err)
	}
	res := j.Result(each(t, 1, j.Run))
	if res.TabletsMoved > 1.15*res.Ideal || res.TabletsMoved < 0.8*res.Ideal || res.Messages == 0 {
		t.Errorf("%+v", res)
	}
	j = Join{Preset: Paper, Nodes: 256, Seed: 1}
	if res := j.Result(each(t, 4, j.Run)); res.Messages > 64 || res.Messages < 8 { // log2^2 256
		t.Errorf("%+v", res)
	}
}
