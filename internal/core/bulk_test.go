package core_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/quorddb/quord/internal/base/short"
	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/core"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/replica/tablet"
	"github.com/quorddb/quord/internal/sim"
	"github.com/quorddb/quord/internal/storage/kv"
)

// bulkWatch counts how the stores of a world get snapshots, and makes ingestions fail.
type bulkWatch struct {
	bulks, ingested int
	refusal         error  // of each ingestion
	reserve         uint64 // added to that of each Bulk
}

type watchedStore struct {
	kv.Store
	*bulkWatch
}

func (s watchedStore) NewBulk(ranges [][2][]byte, reserve uint64) kv.Bulk {
	s.bulks++
	return s.Store.NewBulk(ranges, reserve+s.reserve)
}

func (s watchedStore) Ingest(w *kv.Write, bulks []kv.Bulk) error {
	if s.refusal == nil {
		s.ingested += len(bulks)
		return s.Store.Ingest(w, bulks)
	}
	for _, b := range bulks {
		b.Discard()
	}
	return s.refusal
}

// stages reports whether a machine has a part of a snapshot that came through turns.
func stages(n *sim.Machine) (found bool) {
	lower, upper := tablet.AllStagesRange()
	return n.Disk().Scan(lower, upper, func(_, _ []byte) bool { found = true; return false }) == nil && found
}

const oldKeys, newKeys = 1, 5

// newOutdated returns three nodes. One is stopped. Its replica has oldKeys, and needs a large snapshot with newKeys others.
func newOutdated(t *testing.T, watch *bulkWatch, adjust func(*sim.Machine, *core.Config)) (*world, *sim.Machine) {
	t.Helper()
	w := newCluster(t, sim.Config{Seed: 1320, Tablets: 1, Adjust: func(m *sim.Machine, cfg *core.Config) {
		if cfg.Store = (watchedStore{cfg.Store, watch}); adjust != nil {
			adjust(m, cfg)
		}
	}}, 3)
	for range 2 { // the second entry tells the disks that the first one is committed
		w.must(w.Leader(0), "SET", "old", "v")
	}
	w.settled(time.Minute)
	n := w.Follower(0)
	n.Kill()
	w.must(w.Leader(0), "DEL", "old")
	for i := range 4 * newKeys {
		w.must(w.Leader(0), "SET", fmt.Sprint("new", i%newKeys), strings.Repeat("v", 1<<20))
	}
	return w, n
}

func (w *world) caughtUp(n *sim.Machine) {
	w.until(time.Minute, "the new data", func() bool { g := n.Core().Replica(0); return g != nil && g.Keys() == newKeys })
	w.settled(time.Minute)
}

// A large snapshot is written once, and not by the worker.
func TestALargeSnapshotIsIngested(t *testing.T) {
	var watch bulkWatch
	w, n := newOutdated(t, &watch, nil)
	n.Start()
	w.until(time.Minute, "a snapshot", func() bool { return watch.ingested > 0 || stages(n) })
	w.caughtUp(n)
	if watch.bulks != 1 || watch.ingested != 1 {
		t.Errorf("%d attempts in bulk, and %d ingestions", watch.bulks, watch.ingested)
	}
}

// The power fails after any one step of a copy in bulk. The node starts with the old replica or the new one.
func TestPowerCutDuringACopyInBulk(t *testing.T) {
	short.Skip(t, short.Size)
	for step, ingested := 1, false; !ingested; step++ {
		var watch bulkWatch
		var w *world
		var n *sim.Machine
		left := step
		w, n = newOutdated(t, &watch, func(m *sim.Machine, cfg *core.Config) {
			background := cfg.Background
			cfg.Background = func(work func(time.Duration), done func()) {
				background(work, func() {
					if m == n {
						left--
					}
					if m != n || left != 0 {
						done()
					}
				})
			}
		})
		n.Start()
		w.until(time.Minute, "the step", func() bool { return left == 0 })
		n.Cut()
		n.Start()
		want := int64(oldKeys)
		if ingested = watch.ingested > 0; ingested {
			want = newKeys
		}
		if g := n.Core().Replica(0); g == nil || g.Corruption() != nil || g.Keys() != want {
			t.Fatalf("after step %d the node has no intact replica with %d keys", step, want)
		}
		w.caughtUp(n)
	}
}

// A replica gets its snapshot through turns if the store cannot take it in bulk because of damage. Meanwhile it is the old one.
func TestACopyInBulkFails(t *testing.T) {
	watch := &bulkWatch{refusal: kv.ErrCorrupt}
	w, n := newOutdated(t, watch, nil)
	n.Start()
	w.until(time.Minute, "a snapshot through turns", func() bool { return stages(n) })
	if g := n.Core().Replica(0); g == nil || g.Keys() != oldKeys {
		t.Error("the old replica is out of service")
	}
	w.caughtUp(n)
	if watch.bulks != 1 || watch.ingested > 0 {
		t.Errorf("%d attempts in bulk, and %d ingestions", watch.bulks, watch.ingested)
	}
}

// Without room, a copy waits. The way through turns would need twice as much.
func TestACopyInBulkWaitsForRoom(t *testing.T) {
	watch := &bulkWatch{reserve: 1 << 30}
	w, n := newOutdated(t, watch, nil)
	n.Memory().SetCapacity(1 << 30)
	n.Start()
	w.until(time.Minute, "another attempt", func() bool { return watch.bulks > 1 || stages(n) })
	if g := n.Core().Replica(0); stages(n) || g == nil || g.Keys() != oldKeys {
		t.Fatal("the copy goes on without room")
	}
	n.Memory().SetCapacity(2 << 30)
	w.caughtUp(n)
	if watch.ingested != 1 {
		t.Errorf("%d ingestions", watch.ingested)
	}
}

// A disk that is nearly full gets the space of a half snapshot back.
func TestACancelledBulkFreesItsSpace(t *testing.T) {
	slow := false
	w, n := newOutdated(t, new(bulkWatch), func(_ *sim.Machine, cfg *core.Config) {
		cfg.MinFree, cfg.Behind = testMinFree, func() bool { return slow }
	})
	slow = true
	n.Start()
	w.until(time.Minute, "a part of the snapshot", func() bool { _, size := n.Memory().Bulks(); return size > 0 })
	setDiskFree(n, 0)
	w.until(time.Second, "the end of the Bulk", func() bool { open, _ := n.Memory().Bulks(); return open == 0 })
	if g := n.Core().Replica(0); g.Keys() != oldKeys {
		t.Errorf("the replica has %d keys\n%s", g.Keys(), w.Recent(10))
	}
	setDiskFree(n, 2*testMinFree)
	w.caughtUp(n)
}

// Each node can prepare its store before the first change of replicas, which would otherwise keep its clients waiting.
func TestNodesLearnOfMovesInAdvance(t *testing.T) {
	told := map[*sim.Machine]time.Duration{}
	var w *world
	w = newCluster(t, sim.Config{Seed: 1322, Tablets: 1, Replicas: 4, Adjust: func(m *sim.Machine, cfg *core.Config) {
		cfg.Settle = 2 * time.Second
		cfg.MovesSoon = func() {
			if w != nil {
				told[m] = w.Now()
			}
		}
	}}, 3)
	n := w.join()
	w.until(time.Minute, "a new replica", func() bool { return n.Core().Replica(0) != nil })
	for _, m := range w.nodes[:3] {
		if at, ok := told[m]; !ok || w.Now()-at < time.Second {
			t.Errorf("%s was told: %v, %v before the move", m.Name(), ok, w.Now()-at)
		}
	}
}

// A sender reads short chunks, and pauses between them, while it has clients, even if these only read under a lease. Without any it does not.
func TestACopyLeavesTimeToClients(t *testing.T) {
	const values, step = 200, 20 * time.Millisecond
	for _, clients := range []bool{false, true} {
		var held []func()
		w := newWorld(t, sim.Config{Seed: 1321, Tablets: 1, Adjust: func(m *sim.Machine, cfg *core.Config) {
			if background := cfg.Background; m.Name() == "n0" {
				cfg.Background = func(work func(time.Duration), done func()) { held = append(held, func() { background(work, done) }) }
			}
		}})
		first := w.nodes[0]
		for i := range values {
			w.must(first, "SET", fmt.Sprint(i), strings.Repeat("v", 256<<10))
		}
		n := w.join()
		var begun time.Duration
		reads := 0
		for n.Core().Replica(0) == nil || n.Core().Replica(0).Keys() < values {
			if clients {
				r := request.Request{TabletEnd: slot.Count, Commands: []request.Command{sim.Command("EXISTS", "0")}}
				first.Core().TryRead(first.Now().Mono, &r)
			}
			if w.run(time.Millisecond); len(held) == 0 {
				continue
			}
			w.run(step)
			held[0]()
			held = held[1:]
			if reads++; reads == values/2 { // the node has forgotten the writes by now
				begun = w.Now()
			}
		}
		if share := float64(reads-values/2) * float64(step) / float64(w.Now()-begun); clients && (share < 0.4 || share > 0.55) || !clients && share < 0.8 {
			t.Errorf("clients: %v; the sender reads for %.2f of the time", clients, share)
		}
		if short := reads > 2*values; short != clients {
			t.Errorf("clients: %v; %d values take %d chunks", clients, values, reads)
		}
	}
}

// A change of the replicas would write all withheld changes within a turn. So it waits for the end of a checkpoint, but not for ever.
func TestAChangeOfReplicasWaitsForACheckpoint(t *testing.T) {
	for _, ends := range []bool{true, false} {
		withheld, ended, asked := int64(0), uint64(0), 0
		w := newWorld(t, sim.Config{Seed: 1323, Tablets: 1, Adjust: func(_ *sim.Machine, cfg *core.Config) {
			cfg.MovesSoon = func() { asked++ }
			cfg.Withheld = func(group uint32) (int64, uint64) {
				if group == core.System || withheld == 0 {
					return 0, ended
				}
				withheld++ // clients write
				return withheld, ended
			}
		}})
		first := w.nodes[0].Core().Replica(0)
		changed := func() bool { return len(first.Descriptor().Replicas) > 1 }
		withheld = 100 << 20
		w.join()
		w.run(10 * time.Second)
		before := asked
		if w.run(10 * time.Second); changed() || asked != before {
			t.Fatalf("the change does not wait for the checkpoint, or %d further ones were begun", asked-before)
		}
		limit := 20 * time.Second
		if ends {
			ended, limit = 1, 200*time.Millisecond
		}
		w.until(limit, "the change", changed)
		w.settled(2 * time.Minute)
	}
}

// The followers write their withheld changes at the promotion, too. If they had many, the majority would stall.
func TestFollowersTakeCheckpointsBeforeAPromotion(t *testing.T) {
	withheld, asked := int64(0), map[*sim.Machine]int{}
	w := newCluster(t, sim.Config{Seed: 1324, Tablets: 1, Replicas: 5, Adjust: func(m *sim.Machine, cfg *core.Config) {
		cfg.MovesSoon = func() { asked[m]++ }
		cfg.Withheld = func(group uint32) (int64, uint64) {
			if group == core.System {
				return 0, 0
			}
			return withheld, 0
		}
	}}, 3)
	check := func(when string, bytes int64, least, most int) {
		withheld = bytes
		clear(asked)
		for range 50 {
			w.client(w.nodes[0], "INCR", "key")
			w.run(100 * time.Millisecond)
		}
		withheld = 0
		for _, n := range w.nodes[:3] {
			if asked[n] < least || asked[n] > most {
				t.Errorf("%s, %s has asked for %d checkpoints in five seconds: %+v", when, n.Name(), asked[n], n.Core().Replica(0).Descriptor())
			}
		}
	}
	check("without a learner", 1<<20, 0, 0)
	w.join()
	leader := w.Leader(0).Core().Replica(0)
	w.until(time.Minute, "the learner", func() bool { return len(leader.Descriptor().Replicas) > 3 })
	resume := w.nodes[3].Pause()
	check("with a learner", 1<<20, 2, 6)
	check("with few changes", 1<<10, 0, 0)
	resume()
}

// The link breaks while the receiver has chunks that it has not written, and the sender's clients have gone since it has read them.
func TestChunksThatAreSentAgainAreTheSame(t *testing.T) {
	const values = 500
	var held []func()
	slow := true
	w := newWorld(t, sim.Config{Seed: 1321, Tablets: 1, Adjust: func(m *sim.Machine, cfg *core.Config) {
		background := cfg.Background
		cfg.Background = func(work func(time.Duration), done func()) {
			if slow && m.Name() != "n0" {
				held = append(held, func() { background(work, done) })
			} else {
				background(work, done)
			}
		}
	}})
	first := w.nodes[0]
	for i := range values {
		w.must(first, "SET", fmt.Sprint(i), strings.Repeat("v", 12<<10))
	}
	n := w.join()
	w.until(time.Minute, "the first chunk", func() bool { return len(held) > 0 })
	w.run(2 * time.Second)
	w.Disconnect(first, n)
	w.run(4 * time.Second)
	slow = false
	for _, write := range held {
		write()
	}
	w.until(5*time.Second, "the rest of this copy", func() bool { g := n.Core().Replica(0); return g != nil && g.Keys() == values })
	size := 0
	if err := n.Disk().Scan(nil, nil, func(_, v []byte) bool { size += len(v); return true }); err != nil || size < values*12<<10 {
		t.Fatalf("the new replica lacks data: it has %d bytes (%v)", size, err)
	}
	w.settled(time.Minute)
}
