package sim

import (
	"testing"

	"github.com/quorddb/quord/internal/base/short"
)

// Applications on different nodes rely on each other's messages while nodes die, restart, pause, join and leave. The
// promises of package pubsub hold in whole clusters, too.
func TestSubscribersAmongFaults(t *testing.T) {
	for seed := range uint64(short.Choose(max(*seeds, 2), 1)) {
		faults := []string{"kill,power,join", "pause,isolate,loss,delay,duplicate,reorder"}[seed%2]
		res := newRun(t, Options{
			Config: Config{Seed: 7100 + seed, Quiet: true, Tablets: 4}, Nodes: 3 + int(seed%3), Length: short.Choose(30*sec, 10*sec),
			Mix: newMix(t, faults), Subscribers: 16, Clients: 2,
		})
		for _, v := range res.Violations {
			t.Errorf("seed %d, faults %s: %v", 7100+seed, faults, v)
		}
		if res.Messages < 1000 {
			t.Errorf("seed %d: only %d messages were received", 7100+seed, res.Messages)
		}
	}
}
