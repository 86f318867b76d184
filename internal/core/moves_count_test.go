package core_test

import (
	"testing"
	"time"

	"github.com/quorddb/quord/internal/serving/allkeys"
	"github.com/quorddb/quord/internal/serving/fanout"
	"github.com/quorddb/quord/internal/sim"
)

// The tablets of a far node answer later than the others, and keys move meanwhile.
func TestMovingKeysAreCountedOnce(t *testing.T) {
	const keys = 1000
	w := newCluster(t, sim.Config{Seed: 1, Tablets: 16}.Apart(40*time.Millisecond, true), 3)
	t.Cleanup(w.Close)
	w.storeOwnNames(w.nodes[0], jobKeys(keys))
	w.beginMove(w.nodes[0], jobsTogether)
	w.until(time.Second, "the move", func() bool { return w.nodes[0].Core().Slots().Layout().IsMoving() })
	counts := 0
	for ; w.nodes[0].Core().Slots().Layout().IsMoving(); counts++ {
		var size int64
		call := w.nodes[counts%3].Execute(0, func(c *fanout.Client) (err error) {
			size, err = allkeys.Size(c, new(allkeys.Recent))
			return err
		})
		if w.until(10*time.Second, "the count", call.Over); !call.OK() || size != keys {
			t.Fatalf("DBSIZE counts %d of %d keys: %q", size, keys, call.Reply())
		}
	}
	if counts < 3 {
		t.Errorf("only %d counts have met the move", counts)
	}
}
