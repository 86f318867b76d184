package sim

import (
	"testing"
	"time"

	"github.com/quorddb/quord/internal/base/short"
)

// A recovery from the disks of a majority of each tablet's replicas loses no data: all histories stay linearizable.
// When this test fails, `quord recover` has lost acknowledged writes.
func TestRecoveredWorlds(t *testing.T) {
	short.Skip(t, short.Size)
	recovered := 0
	for i := range uint64(max(1, *seeds/4)) {
		opts := Options{Config: Config{Seed: *firstSeed + i, Quiet: true}, Mix: newMix(t, "kill,power,delay,isolate,recover"), Length: time.Minute}
		res := newRun(t, opts)
		for _, v := range res.Violations {
			t.Errorf("%v\nfaults: %v\nsee it with: quordsim world --seed %d --minutes 1 --faults kill,power,delay,isolate,recover", v, res.Faults, opts.Seed)
		}
		recovered += res.Faults["recover"]
	}
	if recovered == 0 {
		t.Error("no cluster was recovered in these worlds")
	}
}
