package core_test

import (
	"fmt"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/quorddb/quord/internal/base/short"
	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/core"
	"github.com/quorddb/quord/internal/sim"
	"github.com/quorddb/quord/internal/storage/kv"
)

// Three nodes that start together are fully replicated as soon as copying allows. Tablets that wait for the transfer
// budget, for a ring lookup or for a new leader continue at once. They do not wait for the slow scan of all tablets.
// Afterwards all tablets are quiescent.
func TestManyTablets(t *testing.T) {
	short.Skip(t, short.Size)
	const tablets = 1024
	w := newWorld(t, sim.Config{Seed: 32, Tablets: tablets})
	first := w.nodes[0]
	w.join()
	w.join()
	w.eventually(5500*time.Millisecond, func() string {
		if s := first.Core().StatusInfo(); len(first.Core().Membership().Registry().Members()) < 3 || !s.Healthy {
			return fmt.Sprint(s.Why)
		}
		return ""
	})
	t.Logf("all replicas are on three nodes after %v", w.Now())
	w.eventually(5*time.Second, func() string {
		for tab := range slot.Uniform(tablets).Tablets() {
			for _, n := range w.nodes {
				if g := n.Core().Replica(tab); g != nil && !g.Quiescent() {
					return fmt.Sprintf("tablet %d is not quiescent", tab)
				}
			}
		}
		return ""
	})
}

// A node makes a status every second. If that took memory for each tablet, an idle node with many would keep a large heap.
func TestAStatusMakesLittleGarbage(t *testing.T) {
	const tablets = 1024
	w := newWorld(t, sim.Config{Seed: 33, Tablets: tablets})
	w.settled(time.Minute)
	c := w.nodes[0].Core()
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	status := c.StatusInfo()
	runtime.ReadMemStats(&after)
	if size := after.TotalAlloc - before.TotalAlloc; size > 64*tablets || len(status.LargestTablets) != 8 {
		t.Errorf("a status that lists %d tablets takes %d bytes", len(status.LargestTablets), size)
	}
}

// sizedDisk notes the size of the largest Write.
type sizedDisk struct {
	sim.Disk
	largest *int
}

func (d sizedDisk) Apply(w *kv.Write, sync bool) (kv.Pending, error) {
	size := 0
	for _, op := range w.State {
		size += len(op.Key) + len(op.Value)
	}
	*d.largest = max(*d.largest, size)
	return d.Disk.Apply(w, sync)
}

// A node that receives many tablets at once writes them in several turns. The store refuses a Write above its size
// limit, so the node would otherwise stop whenever it joins.
func TestWhatOneTurnReceivesIsBounded(t *testing.T) {
	const value, bound = 600 << 10, 1 << 20
	largest := 0
	w := newWorld(t, sim.Config{Seed: 32, NewDisk: func() sim.Disk { return sizedDisk{sim.NewDisk(), &largest} }})
	first := w.nodes[0]
	for tab := range slots.Tablets() {
		for i := range 3 {
			w.must(first, "SET", fmt.Sprintf("{%s}%d", key(tab), i), strings.Repeat("x", value))
		}
	}
	largest = 0
	n := w.join()
	n.Do(func(c *core.Core) { c.LimitTurn(bound) })
	w.settled(30 * time.Second)
	if largest < value {
		t.Errorf("the largest Write had %d bytes: the test proves nothing", largest)
	}
	if largest > bound+2*value {
		t.Errorf("one Write had %d bytes, the limit is %d plus one value", largest, bound)
	}
}
