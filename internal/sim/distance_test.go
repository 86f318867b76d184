package sim

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/quorddb/quord/internal/base/ident"
	"github.com/quorddb/quord/internal/base/short"
)

// At a round trip of a second, this world removes a node two seconds after the ring has become whole, while its lists still skip members.
func TestADeathInAYoungFarRingIsNoViolation(t *testing.T) {
	res := newRun(t, Options{
		Config: Config{Seed: 977984231, Quiet: true}.Apart(sec, false), Nodes: 4, Transactors: 2, Mix: newMix(t, "swarm"), Length: time.Minute,
	})
	if len(res.Violations) > 0 || res.Faults["remove"] == 0 {
		t.Errorf("violations: %v\nfaults: %v", res.Violations, res.Faults)
	}
}

// At the end of this world, a pipeline is under way whose requests take 35 s, one after the other.
func TestALongPipelineInAFarWorldEnds(t *testing.T) {
	res := newRun(t, Options{
		Config: Config{Seed: 355526725, Quiet: true}.Apart(sec, false), Nodes: 4, Transactors: 2, Mix: newMix(t, "swarm"), Length: time.Minute,
	})
	if len(res.Violations) > 0 {
		t.Errorf("violations: %v\nfaults: %v", res.Violations, res.Faults)
	}
}

// Once its lists are complete, a far ring must survive a death too.
func TestADeathInAFarRingIsJudged(t *testing.T) {
	r := prepare(Options{Config: Config{Seed: 1, Quiet: true}.Apart(sec, false), Nodes: 3, Length: 35 * sec}.withDefaults())
	inPhase(r, "faults", func() {
		r.w.after(30*sec, func() { // the successor lists name nodes that do not exist
			r.w.machines[0].dir.id, r.w.machines[1].dir.id = ident.NodeID{2}, ident.NodeID{3}
			r.w.machines[2].Kill()
		})
	})
	var settled time.Duration
	if err := r.live(t.Context(), nil, &settled); err != nil {
		t.Fatal(err)
	}
	if got := fmt.Sprint(r.w.violations); !strings.Contains(got, "the ring: one death breaks it") {
		t.Errorf("violations: %s", got)
	}
}

// Clusters whose nodes are far apart survive the same faults as those in one room.
func TestFarWorlds(t *testing.T) {
	trips := []time.Duration{150 * ms, sec, ms, 30 * ms, 300 * ms}
	for i := range uint64(short.Choose(*seeds, 1)) {
		seed, roundTrip, regions := *firstSeed+i, trips[i%uint64(len(trips))], i%2 == 0
		t.Run(fmt.Sprintf("seed %d with --round-trip %v --regions=%t", seed, roundTrip, regions), func(t *testing.T) {
			res := newRun(t, Options{
				Config: Config{Seed: seed, Quiet: true}.Apart(roundTrip, regions), Nodes: 4, Transactors: 2,
				Mix: newMix(t, "swarm"), Length: time.Duration(short.Choose(*minutes, 0.2) * float64(time.Minute)),
			})
			for _, v := range res.Violations {
				t.Errorf("%v\nfaults: %v", v, res.Faults)
			}
			if res.OK <= res.Ops/4 {
				t.Errorf("of %d operations only %d had an answer: too few for a useful run", res.Ops, res.OK)
			}
		})
	}
}
