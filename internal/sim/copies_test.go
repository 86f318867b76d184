package sim

import (
	"fmt"
	"testing"
	"time"

	"github.com/quorddb/quord/internal/base/short"
)

// A node runs twice, or on a directory that lacks some of its writes, while clients write and the others fail one at a
// time. When this test fails, users lose acknowledged writes to a cloned machine, a restored backup or a lying disk.
func TestNodesThatLackWhatTheyHadWritten(t *testing.T) {
	for _, kind := range []string{"clone", "restore", "forget"} {
		for nodes := 3; nodes <= short.Choose(5, 3); nodes += 2 {
			t.Run(fmt.Sprintf("%s, %d nodes", kind, nodes), func(t *testing.T) {
				t.Parallel()
				for seed := *firstSeed; seed < *firstSeed+uint64(max(*seeds/2, 1)); seed++ {
					res, err := Run(t.Context(), Options{
						Config: Config{Seed: seed, Quiet: true}, Nodes: nodes, Length: time.Minute, Mix: newMix(t, kind),
					})
					if err != nil {
						t.Fatal(err)
					}
					if len(res.Violations) > 0 {
						t.Errorf("seed %d: %s\n%s", seed, res.Violations[0], res.Account)
					}
					if res.Faults[kind] == 0 {
						t.Errorf("seed %d: it did not happen", seed)
					}
				}
			})
		}
	}
}
