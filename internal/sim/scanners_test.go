package sim

import (
	"slices"
	"testing"

	"github.com/quorddb/quord/internal/base/short"
)

// runScanners runs a world with clients of the commands on many tablets, and reports its violations.
// It takes another seed if the plan lacks the first of the faults.
func runScanners(t *testing.T, seed uint64, nodes, tablets int, faults string) *Result {
	t.Helper()
	opts := Options{
		Config: Config{Seed: seed, Tablets: tablets, Quiet: true}, Nodes: nodes, Clients: 1, Scanners: 4,
		Mix: newMix(t, faults), Length: short.Choose(40*sec, 20*sec),
	}
	for !slices.ContainsFunc(Draw(opts), func(f Fault) bool { return f.Kind == opts.Mix.Kinds[0] }) {
		opts.Seed += 1 << 32
	}
	res := newRun(t, opts)
	for _, v := range res.Violations {
		t.Errorf("a command on many tablets goes wrong: %v\nsee it with: quordsim world --seed %d --nodes %d --tablets %d --minutes %v --faults %s --clients 1 --transactions 0 --scanners 4",
			v, opts.Seed, nodes, tablets, opts.Length.Minutes(), faults)
	}
	return res
}

// The cluster splits tablets by itself. When this test fails, SCAN, KEYS and DBSIZE then miss keys, or a flush leaves some.
func TestCommandsOnAllKeysFollowSplits(t *testing.T) {
	for i := range uint64(short.Choose(*seeds, 1)) {
		if res := runScanners(t, *firstSeed+i, 3, 1, "divide,divide,delay,blink"); res.Faults["divide"] == 0 || res.Scans < 100 {
			t.Errorf("no useful run: %d replies were checked, and the faults were %v", res.Scans, res.Faults)
		}
	}
}

// The cluster moves keys by itself. When this test fails, DBSIZE then counts a key twice or not at all, SCAN and KEYS miss it, or RANDOMKEY
// finds none.
func TestCommandsOnAllKeysFollowMoves(t *testing.T) {
	moving := 0
	for i := range uint64(short.Choose(*seeds, 1)) {
		moving += runScanners(t, *firstSeed+i, 3, 4, "relocate,relocate,delay,kill").ScansMoving
	}
	if moving == 0 {
		t.Error("no command has met a move")
	}
}

// Nodes crash while tablets are split and keys move.
func TestCommandsOnAllKeysSurviveCrashes(t *testing.T) {
	both := false
	for i := range uint64(short.Choose(*seeds, 1)) {
		res := runScanners(t, *firstSeed+i, 3, 2, "divide,relocate,kill,power,delay")
		f := res.Faults
		if res.Scans < 100 {
			t.Errorf("no useful run: %d replies were checked, and the faults were %v", res.Scans, f)
		}
		both = both || f["kill"]+f["power"] > 0 && f["divide"]+f["relocate"] > 0
	}
	if !both {
		t.Error("no world had both a crash and a split or a move")
	}
}
