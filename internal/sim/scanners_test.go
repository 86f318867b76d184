package sim

import (
	"testing"

	"github.com/quorddb/quord/internal/base/short"
)

// runScanners runs a world with clients of the commands on many tablets, and reports its violations.
func runScanners(t *testing.T, seed uint64, nodes, tablets int, faults string) *Result {
	t.Helper()
	opts := Options{
		Config: Config{Seed: seed, Tablets: tablets, Quiet: true}, Nodes: nodes, Clients: 1, Scanners: 4,
		Mix: newMix(t, faults), Length: short.Choose(40*sec, 20*sec),
	}
	res := newRun(t, opts)
	for _, v := range res.Violations {
		t.Errorf("a command on many tablets goes wrong: %v\nsee it with: quordsim world --seed %d --nodes %d --tablets %d --minutes %v --faults %s --clients 1 --transactions 0 --scanners 4",
			v, seed, nodes, tablets, opts.Length.Minutes(), faults)
	}
	return res
}

// scannerTotals counts what happened in the worlds of all seeds. A single world may draw too few faults to be useful.
type scannerTotals struct {
	scans, scansMoving int
	faults             map[string]int
}

// runScannersWithSeeds calls runScanners for each seed, with three nodes.
func runScannersWithSeeds(t *testing.T, tablets int, faults string) scannerTotals {
	t.Helper()
	total := scannerTotals{faults: map[string]int{}}
	worlds := short.Choose(*seeds, 1)
	for i := range uint64(worlds) {
		res := runScanners(t, *firstSeed+i, 3, tablets, faults)
		total.scans += res.Scans
		total.scansMoving += res.ScansMoving
		for name, n := range res.Faults {
			total.faults[name] += n
		}
	}
	if total.scans < 100*worlds {
		t.Errorf("only %d replies were checked in %d worlds", total.scans, worlds)
	}
	return total
}

// The cluster splits tablets by itself. When this test fails, SCAN, KEYS and DBSIZE then miss keys, or a flush leaves some.
func TestCommandsOnAllKeysFollowSplits(t *testing.T) {
	if f := runScannersWithSeeds(t, 1, "divide,divide,delay,blink").faults; f["divide"] == 0 {
		t.Errorf("no tablet was split: the faults were %v", f)
	}
}

// The cluster moves keys by itself. When this test fails, DBSIZE then counts a key twice or not at all, SCAN and KEYS miss it, or RANDOMKEY
// finds none.
func TestCommandsOnAllKeysFollowMoves(t *testing.T) {
	if runScannersWithSeeds(t, 4, "relocate,relocate,delay,kill").scansMoving == 0 {
		t.Error("no command has met a move")
	}
}

// Nodes crash while tablets are split and keys move.
func TestCommandsOnAllKeysSurviveCrashes(t *testing.T) {
	f := runScannersWithSeeds(t, 2, "divide,relocate,kill,power,delay").faults
	if f["kill"]+f["power"] == 0 || f["divide"]+f["relocate"] == 0 {
		t.Errorf("no crash has met a split or a move: the faults were %v", f)
	}
}
