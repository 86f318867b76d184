package sim

import (
	"testing"
	"time"

	"github.com/quorddb/quord/internal/base/short"
)

// Commands, transactions and scripts over several tablets are strictly serializable while tablets are split, nodes fail and the format is raised.
// EXEC answers null only after a change, also while keys move.
func TestTransactionsAreStrictlySerializable(t *testing.T) {
	for i, faults := range short.First(1, []string{"kill,isolate,pause", "divide,divide,power", "kill,divide", "relocate,relocate,kill"}) {
		t.Run(faults, func(t *testing.T) {
			res := newRun(t, Options{
				Config: Config{Seed: uint64(1 + i), Tablets: 4, Quiet: true}, Nodes: 3, Clients: 1, Transactors: 6, Upgrade: i == 2,
				Mix: newMix(t, faults), Length: 20 * time.Second,
			})
			for _, v := range res.Violations {
				t.Error(v)
			}
			if res.Divided == 0 || res.Central == 0 {
				t.Errorf("%d commands in divided batches and %d in central ones, want both kinds", res.Divided, res.Central)
			}
			if res.Transactions < 200 || res.Watches < 20 {
				t.Errorf("only %d operations and %d EXECs of watchers had a reply", res.Transactions, res.Watches)
			}
		})
	}
}
