package core_test

import (
	"strings"
	"testing"
	"time"

	"github.com/quorddb/quord/internal/sim"
)

// After the replicas of an absent zone are replaced, the cluster looks healthy. The operator must learn that it no longer survives the loss of
// a zone, but not because of a single node.
func TestTheStatusNamesAnAbsentZone(t *testing.T) {
	w := newCluster(t, sim.Config{Seed: 8101, Zones: 3, ReplaceAfter: 10 * time.Second}, 6)
	check := func(state string, want int) {
		t.Helper()
		w.run(15 * time.Second)
		w.settled(time.Minute)
		zone := w.nodes[0].Core().Membership().Registry().Zone(w.nodes[2].Node())
		tablets, _ := w.nodes[0].Core().Remedies().InOneZone()
		if tablets != want || strings.Contains(w.warnings(), "all nodes of zone "+zone+" have been down") != (want > 0) {
			t.Errorf("%s: %d tablets have their majority in one zone, want %d; the warnings are: %s", state, tablets, want, w.warnings())
		}
	}
	w.nodes[2].Kill()
	check("without a node", 0)
	w.nodes[5].Kill()
	check("without its zone", w.nodes[0].Core().Slots().Len())
	w.nodes[2].Start()
	check("after its return", 0)
}
