package core_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/quorddb/quord/internal/base/short"
	"github.com/quorddb/quord/internal/sim"
)

// Short-lived keys must not fill the disk, however fast they are written.
func TestExpiryKeepsUpWithTheWrites(t *testing.T) {
	short.Skip(t, short.Size)
	const perStep, step, lifetime = 500, 10 * time.Millisecond, 100 * time.Millisecond // 50,000 keys a second
	w := newCluster(t, sim.Config{Seed: 1, Tablets: 1, Quiet: true}, 1)
	n := w.nodes[0]
	for i := range int(2 * time.Second / step) {
		set := []string{"MSETEX", fmt.Sprint(perStep)}
		for j := range perStep {
			set = append(set, fmt.Sprint("t:", i*perStep+j), "v")
		}
		n.Ask(append(set, "PX", fmt.Sprint(lifetime.Milliseconds()))...)
		w.run(step)
	}
	if keys, alive := int(n.Core().Metrics().Keys), perStep*int(lifetime/step); keys < alive/2 || keys > 4*alive { // the sweeps need 200 ms for all slots
		t.Errorf("%d keys are stored, and about %d are alive", keys, alive)
	}
}

// A write is not refused for the room that expired keys take.
func TestExpiredKeysGoBeforeAWriteIsRefused(t *testing.T) {
	w := newCluster(t, sim.Config{Seed: 1, Tablets: 1}, 3)
	w.limit(dataLimit, "noeviction")
	for round := range 4 {
		for i, c := range w.load(fmt.Sprint(round, ":"), 200, "PX", "300") {
			if !c.OK() {
				t.Fatalf("write %d of round %d: %s", i, round, c.Reply())
			}
		}
		w.run(100 * time.Millisecond)
	}
}
