package core_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/quorddb/quord/internal/cluster/registry"
	"github.com/quorddb/quord/internal/core"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/replica/backlog"
	"github.com/quorddb/quord/internal/replica/tablet"
	"github.com/quorddb/quord/internal/sim"
)

const testMinFree = 1 << 20

// setDiskFree reports to a node how much of its disk is free.
func setDiskFree(n *sim.Machine, free uint64) { n.Do(func(c *core.Core) { c.SetDiskFree(free) }) }

// newLowRing returns a settled cluster with a MinFree of testMinFree.
func newLowRing(t *testing.T, seed uint64) *world {
	t.Helper()
	return newCluster(t, sim.Config{Seed: seed, Adjust: func(_ *sim.Machine, cfg *core.Config) { cfg.MinFree = testMinFree }}, 3)
}

func leads(n *sim.Machine) int { return n.Core().Metrics().Leads }

// A node whose disk is almost full hands over leadership before it has to stop. Clients notice nothing.
func TestLowDiskHandsLeadershipAway(t *testing.T) {
	w := newLowRing(t, 1)
	n := w.nodes[1]
	before := leads(n)
	if before == 0 {
		t.Fatal("the node leads no tablet at the start")
	}
	setDiskFree(n, testMinFree-1)
	w.until(10*time.Second, "no leadership on the node with a low disk", func() bool { return leads(n) == 0 })
	for tab := range slots.Tablets() {
		for _, asked := range w.nodes {
			w.must(asked, "SET", key(tab), "value")
		}
	}
	setDiskFree(n, testMinFree+1) // not enough to leave the state; otherwise it would alternate
	w.run(5 * time.Second)
	if leads(n) != 0 {
		t.Error("leadership returned as soon as the threshold was passed")
	}
	setDiskFree(n, 2*testMinFree)
	w.until(20*time.Second, "the return of leadership with free space", func() bool { return leads(n) == before })
}

// A volume is enlarged while its node runs. The node then keeps the share of the new size free.
func TestAnEnlargedDiskGetsAHigherFloor(t *testing.T) {
	n := newLowRing(t, 1).nodes[0]
	n.Do(func(c *core.Core) {
		c.GrowDisk(64*testMinFree, 4*testMinFree)
		c.GrowDisk(16*testMinFree, testMinFree) // some file systems seem to shrink while others of their pool fill
	})
	setDiskFree(n, 3*testMinFree)
	if m := n.Core().Metrics(); !m.DiskLow || m.MinFree != 4*testMinFree {
		t.Errorf("the floor is %d, and the disk is low: %t", m.MinFree, m.DiskLow)
	}
}

// While the disk of one replica is almost full, even a follower's, all replicas keep only the latest changes for readers.
func TestALowDiskTrimsHistory(t *testing.T) {
	w := newLowRing(t, 8)
	w.change(w.nodes[0], registry.Command{SetParameters: &registry.SetParameters{Values: map[string]string{registry.HistoryParameter: "3600000"}}})
	keep := func(what string, bound uint64, least, most int64) {
		t.Helper()
		w.until(20*time.Second, what, func() bool {
			return !slices.ContainsFunc(w.nodes, func(n *sim.Machine) bool {
				h := tablet.HistoryOf(n.Core().Replica(0))
				return h.Bytes != bound || h.Size() < least || h.Size() > most
			})
		})
	}
	write := func() {
		for range 8 {
			w.must(w.nodes[0], "SET", key(0), strings.Repeat("v", backlog.LowBytes/4))
		}
	}
	keep("the beginning of history", backlog.MaxBytes, 0, 0)
	id := tablet.HistoryOf(w.nodes[0].Core().Replica(0)).ID
	write()
	keep("all changes", backlog.MaxBytes, 2*backlog.LowBytes, backlog.MaxBytes)
	low := w.Follower(0)
	if n := low.Core().ReplicaBytes(); n < 2*backlog.LowBytes {
		t.Errorf("the replicas count %d bytes: the store would take their history for garbage, and rewrite it again and again", n)
	}
	setDiskFree(low, testMinFree-1)
	keep("the trimming of an idle tablet", backlog.LowBytes, 1, backlog.LowBytes)
	write()
	keep("the trimming of later changes", backlog.LowBytes, 1, backlog.LowBytes)
	setDiskFree(low, 2*testMinFree)
	keep("the usual bound", backlog.MaxBytes, 1, backlog.LowBytes)
	write()
	keep("all later changes", backlog.MaxBytes, 2*backlog.LowBytes, backlog.MaxBytes)
	if got := tablet.HistoryOf(low.Core().Replica(0)).ID; got != id {
		t.Errorf("the history %d has become %d, which ends all cursors", id, got)
	}
}

// If every disk is low, writes are refused at once with the reason. Reads and writes that free space succeed.
func TestLowDisksRefuseWrites(t *testing.T) {
	w := newLowRing(t, 2)
	w.must(w.nodes[0], "SET", key(3*tabletSlots), "value")
	for _, n := range w.nodes {
		setDiskFree(n, testMinFree/2)
	}
	w.run(5 * time.Second)
	for _, n := range w.nodes {
		at := w.Now()
		c := n.Ask("SET", key(3*tabletSlots), "other")
		w.until(time.Second, "the refusal", c.Over)
		if c.Outcome() != request.DiskFull {
			t.Fatalf("a write without free space: %s %s after %v", c.Outcome(), c.Reply(), w.Now()-at)
		}
		if got := w.must(n, "GET", key(3*tabletSlots)); got != "$5\r\nvalue\r\n" {
			t.Fatalf("a read: %q", got)
		}
	}
	w.must(w.nodes[0], "DEL", key(3*tabletSlots))
	for _, n := range w.nodes {
		setDiskFree(n, 2*testMinFree)
	}
	w.settled(30 * time.Second)
	w.must(w.nodes[0], "SET", key(3*tabletSlots), "again")
}

// A follower with a full disk accepts no entries and catches up later. A leader does not accept writes if a majority
// has full disks.
func TestTightDisksTakeNoEntries(t *testing.T) {
	w := newLowRing(t, 3)
	n := w.nodes[2]
	setDiskFree(n, testMinFree/8)
	w.until(10*time.Second, "no leadership on the node with a tight disk", func() bool { return leads(n) == 0 })
	had := map[uint32]uint64{}
	for tab := range slots.Tablets() {
		had[tab] = n.Core().Replica(tab).Log().Last
	}
	for tab := range slots.Tablets() {
		w.must(w.nodes[0], "SET", key(tab), "value")
	}
	for tab, index := range had {
		if g := n.Core().Replica(tab); g.Log().Last > index {
			t.Errorf("the log of tablet %d grew from %d to %d on a tight disk", tab, index, g.Log().Last)
		}
	}
	setDiskFree(w.nodes[1], testMinFree/8)
	w.run(3 * time.Second)
	c := w.nodes[0].Ask("SET", key(5*tabletSlots), "other")
	w.until(time.Second, "the refusal", c.Over)
	if c.Outcome() != request.DiskFull {
		t.Fatalf("a write with two of three disks tight: %s %s", c.Outcome(), c.Reply())
	}
	setDiskFree(n, 2*testMinFree)
	setDiskFree(w.nodes[1], 2*testMinFree)
	w.until(30*time.Second, "the catch-up of all replicas", func() bool {
		for tab := range slots.Tablets() {
			l := w.Leader(tab)
			if l == nil || !l.Core().Replica(tab).Descriptor().Majority(func(tablet.Replica) bool { return true }) ||
				n.Core().Replica(tab).Applied() != l.Core().Replica(tab).Applied() {
				return false
			}
		}
		return true
	})
	w.settled(30 * time.Second)
}

// The leader of a tablet dies while the disk of a follower is full. The others are no majority without this one, so it takes entries: clients
// can read and delete, and writes that need space are refused.
func TestAFullDiskPreventsNoLeader(t *testing.T) {
	const tab = 3 * tabletSlots
	w := newLowRing(t, 5)
	full := w.Follower(tab)
	w.must(full, "SET", key(tab), "value")
	setDiskFree(full, testMinFree/8)
	w.run(3 * time.Second)
	w.Leader(tab).Kill()
	w.run(5 * time.Second)
	for _, n := range w.Running() {
		if got := w.must(n, "GET", key(tab)); got != "$5\r\nvalue\r\n" {
			t.Errorf("GET at %s: %q", n.Name(), got)
		}
		c := n.Ask("SET", key(tab), "other")
		w.answered(5*time.Second, c)
		if c.Outcome() != request.DiskFull {
			t.Errorf("a write without space at %s: %s %s", n.Name(), c.Outcome(), c.Reply())
		}
	}
	w.must(full, "DEL", key(tab))
}

// An OOM error promises that nothing was applied. A write may have been applied, its answer lost, and all disks be full
// when it is retried. Then the error must not be OOM.
func TestNoRoomDoesNotDenyWhatWasDone(t *testing.T) {
	w := newLowRing(t, 4)
	const tab = 3 * tabletSlots
	leader := w.Leader(tab)
	asked := w.Follower(tab)
	g := leader.Core().Replica(tab)
	applied := g.Applied()
	c := asked.Ask("INCR", key(tab))
	w.until(time.Second, "the write applied at the leader", func() bool { return g.Applied() > applied })
	if c.Over() {
		t.Fatalf("the write was answered too early: %s", c.Reply())
	}
	w.Disconnect(asked, leader)
	for _, n := range w.nodes {
		setDiskFree(n, testMinFree/2)
	}
	w.until(6*time.Second, "an answer", c.Over)
	if c.Outcome() != request.Unknown {
		t.Errorf("the retry of an applied write on full disks got %s", c.Reply())
	}
	if got := w.must(asked, "GET", key(tab)); got != "$1\r\n1\r\n" {
		t.Errorf("the key is %q", got)
	}
}

// A node dies, and another one has a low disk, which would decline the data of new replicas. It gets them only when it has space
// again. Tablets that need none there are fully replicated before.
func TestNoNewReplicasOnALowDisk(t *testing.T) {
	for seed := range uint64(10) { // with a few placements, the dead node's tablets all go elsewhere
		if replicasWaitForSpace(t, 5+seed) {
			return
		}
	}
	t.Error("no tablet needs a replica on the low disk: the test proves nothing")
}

// replicasWaitForSpace tells that story, and reports whether a tablet needed a replica on the low disk.
func replicasWaitForSpace(t *testing.T, seed uint64) bool {
	w := newCluster(t, sim.Config{Seed: seed, Adjust: func(_ *sim.Machine, cfg *core.Config) { cfg.MinFree = testMinFree }}, 5)
	low, dead := w.nodes[3], w.nodes[4]
	setDiskFree(low, testMinFree-1)
	dead.Kill()
	w.run(replaceAfter)
	waiting := 0
	for i := range 100 {
		w.run(100 * time.Millisecond)
		for tab := range slots.Tablets() {
			d := w.Leader(tab).Core().Replica(tab).Descriptor()
			r, onLow := d.Find(low.Node())
			if onLow && r.Role == tablet.Learner {
				t.Fatalf("tablet %d gets a new replica on the low disk", tab)
			}
			if _, short := d.Find(dead.Node()); short && i == 99 {
				waiting++
				if onLow {
					t.Errorf("tablet %d has not replaced its dead replica", tab)
				}
			}
		}
	}
	setDiskFree(low, 2*testMinFree)
	w.settled(30 * time.Second)
	return waiting > 0
}

// While a leader sends a snapshot, it keeps the log since the beginning. If that fills its disk, the snapshot begins again, from which on
// there is less to keep.
func TestALowDiskKeepsNoLongLogForATransfer(t *testing.T) {
	const kept = 16 << 20
	w := newWorld(t, sim.Config{Seed: 5, Tablets: 1, Adjust: func(m *sim.Machine, cfg *core.Config) {
		cfg.MinFree, cfg.Behind = testMinFree, func() bool { return m.Name() != "n0" }
	}})
	first, value := w.nodes[0], strings.Repeat("v", 1<<20)
	write := func(n int) {
		for i := range n {
			w.must(first, "SET", fmt.Sprintf("{%s}%d", key(0), i%8), value)
		}
	}
	write(8)
	w.join()
	w.until(20*time.Second, "a large snapshot", func() bool { return first.Core().LongSnapshots() > 0 })
	write(20)
	if n := first.Core().Replica(0).KeptForTransfer(); n < kept {
		t.Fatalf("the log has %d bytes: the test proves nothing", n)
	}
	setDiskFree(first, testMinFree-1)
	w.run(time.Second)
	if n := first.Core().Replica(0).KeptForTransfer(); n > kept {
		t.Errorf("the log has %d bytes for a transfer, want at most %d", n, kept)
	}
	setDiskFree(first, 2*testMinFree)
	w.settled(time.Minute)
}
