package sim

import (
	"testing"
	"time"

	"github.com/quorddb/quord/internal/base/short"
)

// A turn ends after a number of bytes, at a different entry on each replica. If that influenced the result of a
// command, the replicas would diverge. If a retried request saw a newer value than its first attempt, its client would
// get a wrong reply.
func TestExpensiveCommandsAmongFaults(t *testing.T) {
	short.Skip(t, short.Size)
	for seed := range uint64(max(*seeds/8, 1)) {
		res := newRun(t, Options{
			Config: Config{Seed: 7000 + seed, Quiet: true, Tablets: 4}, Nodes: 3, Length: 10 * time.Second,
			Mix: newMix(t, "kill,power,pause,isolate,loss"), Attackers: 4, ValueBytes: 100_000, Batch: 4,
		})
		for _, v := range res.Violations {
			t.Errorf("%v\nsee it with: quordsim world --seed %d --nodes 3 --tablets 4 --minutes 0.1667 "+
				"--faults kill,power,pause,isolate,loss --attackers 4 --value-bytes 100000 --batch 4", v, 7000+seed)
		}
	}
}
