package sim

import (
	"testing"
	"time"

	"github.com/quorddb/quord/internal/base/short"
)

// All sides of partitions write, while nodes crash and tablets are split. No increment and no member is lost, the later value stands, and
// the replicas are equal. The clients of other keys keep their linearizable histories.
func TestCartsSurvivePartitions(t *testing.T) {
	hints := 0
	mixes := []string{"split,isolate,asymmetric,flap,divide", "split,isolate,kill,power,divide", "split,loss,duplicate,reorder,blackout"}
	for i, faults := range short.First(2, mixes) {
		t.Run(faults, func(t *testing.T) {
			res := newRun(t, Options{
				Config: Config{Seed: *firstSeed + uint64(i), Tablets: 4, Quiet: true}, Nodes: 5, Clients: 2, Shoppers: 12,
				Mix: newMix(t, faults), Length: 30 * time.Second,
			})
			for _, v := range res.Violations {
				t.Error(v)
			}
			hints += res.Hints
		})
	}
	if hints < 100 {
		t.Errorf("only %d writes became hints", hints)
	}
}

// A node that is cut off has the only copy of its hints, so the fault that takes its disk must leave it none.
func TestARollbackTakesNoHints(t *testing.T) {
	for _, seed := range []uint64{49, *firstSeed} { // the first one rolls a disk back during a partition
		res := newRun(t, Options{
			Config: Config{Seed: seed, Tablets: 4, Quiet: true}, Nodes: 4, Clients: 1, Shoppers: 4, Think: 30 * ms,
			Mix: newMix(t, "rollback,split,isolate"), Length: 30 * time.Second,
		})
		for _, v := range res.Violations {
			t.Errorf("seed %d: %v", seed, v)
		}
	}
}
