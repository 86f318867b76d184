package sim

import (
	"fmt"
	"testing"
	"time"

	"github.com/quorddb/quord/internal/base/short"
)

// Nodes that start with one list create a single cluster, even if they are interrupted while they decide. A node that
// loses its disk later and starts in the same way joins that cluster. When this test fails, a user has two databases
// and cannot tell which one is right.
func TestWorldsTogether(t *testing.T) {
	for i := range uint64(short.Choose(3**seeds, 1)) {
		opts := Options{
			Config: Config{Seed: *firstSeed + i, Quiet: true}, Together: true, Nodes: 2 + int(i)%4, Mix: newMix(t, "none"),
			Length: time.Second, Clients: 1,
		}
		flags := "--minutes 0.0167 --faults none --clients 1"
		if i%10 == 9 {
			opts.Mix, opts.Length = newMix(t, "wipe,kill,power"), 30*sec
			flags = "--minutes 0.5 --faults wipe,kill,power --clients 1"
		}
		t.Run(fmt.Sprintf("seed %d with %d nodes", opts.Seed, opts.Nodes), func(t *testing.T) {
			for _, v := range newRun(t, opts).Violations {
				t.Errorf("%v\nsee it with: quordsim world --together --seed %d --nodes %d %s", v, opts.Seed, opts.Nodes, flags)
			}
		})
	}
}
