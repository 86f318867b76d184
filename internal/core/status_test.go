package core_test

import (
	"testing"
	"time"

	"github.com/quorddb/quord/internal/base/short"
	"github.com/quorddb/quord/internal/core"
	"github.com/quorddb/quord/internal/sim"
)

// Once a starting cluster reports that it is healthy, it can lose any node, so the system group has all its voters. And
// it stays healthy. This includes moments in which leadership changes and neither leader counts the tablet.
func TestHealthyStays(t *testing.T) {
	seeds := []uint64{52, 76} // the system group was incomplete in these
	for seed := range uint64(short.Choose(10**worlds, 0)) {
		seeds = append(seeds, seed)
	}
	for _, seed := range seeds {
		w := newWorld(t, sim.Config{Seed: 900 + seed})
		for range 2 {
			w.join()
			w.run(time.Duration(w.rng.Int64N(int64(60 * time.Millisecond))))
		}
		for s := w.nodes[0].Core().StatusInfo(); !s.Healthy || s.Nodes.Up != 3; s = w.nodes[0].Core().StatusInfo() {
			w.run(5 * time.Millisecond)
			if w.Now() > time.Minute {
				t.Fatalf("seed %d: never healthy: %q", seed, s.Why)
			}
		}
		for _, n := range w.nodes {
			if g := n.Core().Replica(core.System); g != nil && g.Serving() && g.Descriptor().CountVoters() != 3 {
				t.Errorf("seed %d: healthy, but the system group consists of %s", seed, g.Descriptor())
			}
		}
		for end := w.Now() + 3*time.Second; w.Now() < end; {
			w.run(20 * time.Millisecond)
			if s := w.nodes[0].Core().StatusInfo(); !s.Healthy {
				t.Errorf("seed %d: healthy, and then %q", seed, s.Why)
				break
			}
		}
	}
}
