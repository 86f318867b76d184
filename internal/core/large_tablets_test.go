package core_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/quorddb/quord/internal/base/admin"
	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/base/short"
	"github.com/quorddb/quord/internal/core"
	"github.com/quorddb/quord/internal/sim"
	"github.com/quorddb/quord/internal/storage/kv"
)

// copiedBytes is the size of the tablet of newCopied, and copiedBulk its Config.BulkBytes.
const copiedBytes, copiedBulk = 2 << 20, 8 << 10

// newCopied returns three nodes with one tablet, which has room for a fourth replica.
func newCopied(t *testing.T, watch *bulkWatch, adjust func(*sim.Machine, *core.Config)) *world {
	t.Helper()
	return newCopiedFrom(t, 1330, watch, adjust)
}

func newCopiedFrom(t *testing.T, seed uint64, watch *bulkWatch, adjust func(*sim.Machine, *core.Config)) *world {
	t.Helper()
	w := newCluster(t, sim.Config{Seed: seed, Tablets: 1, Replicas: 4, BulkBytes: copiedBulk, Adjust: func(m *sim.Machine, cfg *core.Config) {
		cfg.Store = watchedStore{cfg.Store, watch}
		if adjust != nil {
			adjust(m, cfg)
		}
	}}, 3)
	for i := range 64 {
		w.must(w.Leader(0), "SET", fmt.Sprint(i), strings.Repeat("v", copiedBytes/64))
	}
	w.run(time.Second)
	return w
}

// damageLeader lets the leader find damage, and returns it.
func (w *world) damageLeader() *sim.Machine {
	n := w.Leader(0)
	w.flip(n, storedKey("0"), 77)
	w.must(n, "GET", "0")
	return n
}

func lacksRoom(n *sim.Machine) bool {
	return slices.ContainsFunc(n.Core().StatusInfo().Workers, func(w admin.Worker) bool { return strings.Contains(w.Why, "the copy of tablet 0 needs") })
}

// A repair writes the tablet once, and loses none of the writes meanwhile. If the damage prevents the ingestion, the replica stays known as
// damaged, and is repaired through turns.
func TestARepairIsIngested(t *testing.T) {
	for refusal, ingested := range map[error]int{nil: 1, kv.ErrCorrupt: 0} {
		watch := &bulkWatch{refusal: refusal}
		w := newCopied(t, watch, nil)
		n, count := w.damageLeader(), 0
		for end := w.Now() + 10*time.Second; n.Core().Metrics().Repaired == 0; count++ {
			if g := n.Core().Replica(0); w.Now() > end || g != nil && g.Corruption() == nil {
				t.Fatalf("refusal %v: the replica is not repaired\n%s", refusal, w.Recent(10))
			}
			w.must(n, "SET", fmt.Sprint("new", count), "v")
		}
		w.repaired(time.Minute)
		w.until(time.Minute, "all keys", func() bool { return n.Core().Replica(0).Keys() == int64(64+count) })
		if watch.bulks != 1 || watch.ingested != ingested || count == 0 {
			t.Errorf("refusal %v: %d attempts in bulk, %d ingestions, %d writes", refusal, watch.bulks, watch.ingested, count)
		}
	}
}

// A replica under repair counts for the majority however much is written, so the tablet survives a broken link meanwhile. Afterwards
// it applies these writes from its disk, and leads again.
func TestWritesGoOnDuringALongRepair(t *testing.T) {
	for seed := range uint64(4) { // in some worlds, the sender of the snapshot hands over to a replica that knows nothing of it
		writeDuringALongRepair(t, 1330+seed)
	}
}

func writeDuringALongRepair(t *testing.T, seed uint64) {
	var n *sim.Machine
	var held []func()
	watch := new(bulkWatch)
	w := newCopiedFrom(t, seed, watch, func(m *sim.Machine, cfg *core.Config) {
		background := cfg.Background
		cfg.Background = func(work func(time.Duration), done func()) {
			if m == n && watch.bulks > 0 && len(held) == 0 {
				held = append(held, func() { background(work, done) })
			} else {
				background(work, done)
			}
		}
	})
	n = w.Leader(0)
	w.damageLeader()
	w.until(time.Minute, "the first chunk", func() bool { return len(held) > 0 })
	leader := w.Leader(0)
	third := w.nodes[slices.IndexFunc(w.nodes, func(m *sim.Machine) bool { return m != n && m != leader })]
	for i := range 24 {
		w.must(leader, "SET", "1", strings.Repeat("w", 256<<10))
		if i == 1 {
			w.Sever(leader, third)
		}
	}
	w.Heal()
	w.run(2 * time.Second) // the other sound replica may be the preferred one
	leader = w.Leader(0)
	term := leader.Core().Replica(0).Term()
	w.run(5 * time.Second) // the leader would forget the request for the repair
	held[0]()
	w.until(time.Minute, "the repair", func() bool { return n.Core().Metrics().Repaired == 1 })
	if w.run(2 * time.Second); w.Leader(0) != leader {
		t.Error("the leader was not told to wait with the handover")
	}
	w.repaired(time.Minute)
	w.until(time.Minute, "the first leader", func() bool { return w.Leader(0) == n })
	if got := n.Core().Replica(0).Term(); got != term+1 {
		t.Errorf("the term has risen from %d to %d\n%s", term, got, w.Recent(12))
	}
}

// A copy that cannot fit beside the old replica is not begun, and the status says so. One that fits after compression is.
func TestACopyNeedsRoomForBothStates(t *testing.T) {
	watch := new(bulkWatch)
	w := newCopied(t, watch, nil)
	n := w.Leader(0)
	setDiskFree(n, copiedBytes/2)
	n.Do(func(c *core.Core) { c.SetStoredBytes(copiedBytes) })
	w.damageLeader()
	w.run(10 * time.Second)
	if watch.bulks > 0 || stages(n) || !lacksRoom(n) {
		t.Fatalf("%d attempts in bulk; the workers are %+v", watch.bulks, n.Core().StatusInfo().Workers)
	}
	n.Do(func(c *core.Core) { c.SetStoredBytes(copiedBytes / 4) })
	w.repaired(time.Minute)
	w.until(10*time.Second, "the end of the report", func() bool { return !lacksRoom(n) })
}

// leaveRoomForOneCopy leaves a node room for an ingestion, but not for a copy through turns.
func leaveRoomForOneCopy(n *sim.Machine) {
	setDiskFree(n, copiedBytes*3/2)
	n.Do(func(c *core.Core) { c.SetStoredBytes(copiedBytes) })
}

// A second repair within a day goes through turns. If only an ingestion fits, the replica must not stay damaged for that day.
func TestASecondRepairTakesTheWayThatFits(t *testing.T) {
	watch := new(bulkWatch)
	w := newCopied(t, watch, nil)
	n := w.Leader(0)
	for i, ingested := range []int{1, 1, 2} {
		w.until(time.Minute, "the first leader", func() bool { return w.Leader(0) == n })
		if i == 2 {
			leaveRoomForOneCopy(n)
		}
		w.damageLeader()
		w.until(time.Minute, "the repair", func() bool { return int(n.Core().Metrics().Repaired) > i })
		if watch.ingested != ingested {
			t.Fatalf("%d ingestions in %d repairs, want %d", watch.ingested, i+1, ingested)
		}
	}
}

// After a failed ingestion, a node without room for the other way tries again, but not at once.
func TestAFailedIngestionIsRepeatedAfterAPause(t *testing.T) {
	short.Skip(t, short.Size)
	watch := &bulkWatch{refusal: kv.ErrCorrupt}
	w := newCopied(t, watch, nil)
	n := w.Leader(0)
	leaveRoomForOneCopy(n)
	w.damageLeader()
	w.run(time.Minute)
	if watch.bulks != 1 || !lacksRoom(n) {
		t.Fatalf("%d attempts in bulk; the workers are %+v", watch.bulks, n.Core().StatusInfo().Workers)
	}
	watch.refusal = nil
	w.until(10*time.Minute, "the repair", func() bool { return n.Core().Metrics().Repaired == 1 })
}

// An empty node cannot tell whether a copy fits. After one attempt it waits for more room, and does not keep the sender busy.
func TestACopyWithoutRoomIsNotRepeated(t *testing.T) {
	watch := &bulkWatch{reserve: 1<<30 - copiedBytes/2}
	w := newCopiedFrom(t, 1330+1<<32, watch, nil) // here the disk fills while several chunks are written together
	n := w.join()
	n.Memory().SetCapacity(1 << 30)
	setDiskFree(n, copiedBytes/2)
	w.run(20 * time.Second)
	if watch.bulks != 1 || !lacksRoom(n) {
		t.Fatalf("%d attempts in bulk; the workers are %+v", watch.bulks, n.Core().StatusInfo().Workers)
	}
	n.Memory().SetCapacity(2 << 30)
	setDiskFree(n, 2<<30)
	w.until(10*time.Second, "the copy", func() bool { return watch.ingested == 1 })
}

// Until the format is raised, the leaders stay where older nodes want them. Then they are evened out, and no replica moves.
func TestLeadersAreEvenedOutWithTheFormat(t *testing.T) {
	w := newCluster(t, sim.Config{Seed: 1331, Tablets: 16, Format: 3}, 4)
	survey := func() (most int, epochs []uint64) {
		leads := map[*sim.Machine]int{}
		for tablet := range w.nodes[0].Core().Slots().Tablets() {
			l := w.Leader(tablet)
			leads[l]++
			most, epochs = max(most, leads[l]), append(epochs, l.Core().Replica(tablet).Descriptor().Epoch)
		}
		return most, epochs
	}
	before, epochsBefore := survey()
	for try := uint64(1); before == 4 && try < 5; try++ { // with some seeds, the leaders are even by chance
		w = newCluster(t, sim.Config{Seed: 1331 + try<<16, Tablets: 16, Format: 3}, 4)
		before, epochsBefore = survey()
	}
	w.raiseFormat(w.nodes[0], uint32(format.EvenLeaders.Since))
	w.run(time.Second)
	w.settled(time.Minute)
	if after, epochs := survey(); before != 5 || after != 4 || !slices.Equal(epochs, epochsBefore) {
		t.Errorf("the busiest node led %d tablets, and leads %d; the epochs were %v, and are %v", before, after, epochsBefore, epochs)
	}
}
