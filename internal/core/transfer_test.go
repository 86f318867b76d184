package core_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/quorddb/quord/internal/base/short"
	"github.com/quorddb/quord/internal/cluster/registry"
	"github.com/quorddb/quord/internal/core"
	"github.com/quorddb/quord/internal/sim"
	"github.com/quorddb/quord/internal/storage/kv"
)

// newBehind returns a node with a number of tablets. The disks of all others are behind for ever.
func newBehind(t *testing.T, seed uint64, tablets int) *world {
	t.Helper()
	return newWorld(t, sim.Config{Seed: seed, Tablets: tablets, Adjust: func(m *sim.Machine, cfg *core.Config) {
		cfg.MaxValue = 8 << 20
		cfg.Behind = func() bool { return m.Name() != "n0" }
	}})
}

// A receiver with a slow disk gets a large snapshot although the network loses chunks and answers. The transfer must not
// begin again, as it would never end.
func TestALossyNetworkDoesNotRestartATransfer(t *testing.T) {
	w := newBehind(t, 1310, 1)
	const keys = 20 << 10
	for i := 0; i < keys; i += 512 {
		args := []string{"MSET"}
		for j := range 512 {
			args = append(args, fmt.Sprintf("{%s}%d", key(0), i+j), strings.Repeat("v", 1000))
		}
		w.must(w.nodes[0], args...)
	}
	w.Lose(0.02)
	n := w.join()
	w.until(2*time.Minute, "a replica with all data", func() bool {
		g := n.Core().Replica(0)
		return g != nil && g.Keys() == keys
	})
	if sent := w.nodes[0].Core().SnapshotsSent(); sent != 2 {
		t.Errorf("%d transfers, want one of the tablet and one of the system group", sent)
	}
}

// A node with a slow disk receives many snapshots at once. None begins again because others are written first.
func TestTransfersWaitForASlowDisk(t *testing.T) {
	short.Skip(t, short.Size)
	w := newBehind(t, 1311, worldTablets)
	for tab := range slots.Tablets() {
		w.must(w.nodes[0], "SET", key(tab), strings.Repeat("v", 6<<20))
	}
	w.join()
	w.settled(time.Minute)
	if sent := w.nodes[0].Core().SnapshotsSent(); sent != worldTablets+1 {
		t.Errorf("%d transfers, want one of each tablet and of the system group", sent)
	}
}

// A follower with a low disk declines the snapshot that it needs. The leader must not offer it again with every write, nor send
// data before the follower has accepted it.
func TestADeclinedSnapshotCostsLittle(t *testing.T) {
	w := newCluster(t, sim.Config{Seed: 1312, Tablets: 1, Adjust: func(_ *sim.Machine, cfg *core.Config) { cfg.MinFree = testMinFree }}, 3)
	n := w.Follower(0)
	n.Kill()
	for range 20 {
		w.must(w.Leader(0), "SET", key(0), strings.Repeat("v", 1<<20))
	}
	n.Start()
	setDiskFree(n, testMinFree-1)
	w.run(time.Second)
	sent, received := w.Leader(0).Core().SnapshotsSent(), n.Received()
	for end := w.Now() + 5*time.Second; w.Now() < end; {
		w.must(w.Leader(0), "SET", fmt.Sprintf("{%s}", key(0)), "v")
	}
	if sent = w.Leader(0).Core().SnapshotsSent() - sent; sent < 2 || sent > 6 {
		t.Errorf("%d offers in 5 seconds", sent)
	}
	if received = n.Received() - received; received > 256<<10 {
		t.Errorf("the follower received %d bytes", received)
	}
	setDiskFree(n, 2*testMinFree)
	w.settled(time.Minute)
}

// A node joins a cluster with large tablets. Their leader reads one chunk at a time, in the background, because clients would wait
// for the disk. It sends only a few snapshots at the same time, because each keeps old data in memory.
func TestASenderReadsLittleAtOnce(t *testing.T) {
	const together = 8
	reading, most := 0, 0
	w := newWorld(t, sim.Config{Seed: 1313, Adjust: func(m *sim.Machine, cfg *core.Config) {
		background := cfg.Background
		cfg.Background = func(read func(time.Duration), done func()) {
			if m.Name() == "n0" {
				reading++
				most = max(most, reading)
			}
			background(read, func() {
				if m.Name() == "n0" {
					reading--
				}
				done()
			})
		}
	}})
	first := w.nodes[0]
	for tab := range slots.Tablets() {
		for i := range 20 {
			w.must(first, "SET", fmt.Sprintf("{%s}%d", key(tab), i), strings.Repeat("v", 100<<10))
		}
	}
	load := w.Load(first)
	first.SlowDisk(200 * time.Millisecond) // so that many requests for chunks arrive between two turns
	w.join()
	w.until(20*time.Second, "many snapshots with a chunk to send", func() bool { return first.Core().ChunksWait() > 5 })
	load.Stop()
	first.SlowDisk(time.Millisecond)
	for w.Unsettled() != "" {
		w.run(time.Millisecond)
		if n := first.Core().LongSnapshots(); n > together {
			t.Fatalf("%d long snapshots are open, want at most %d", n, together)
		}
	}
	if most != 1 {
		t.Errorf("%d chunks were read at the same time, want 1", most)
	}
}

// A node leaves while it receives a large tablet. Its leader learns of it at once, and does not keep the snapshot until it gives up the
// receiver: other replicas may wait for their turn.
func TestACancelledTransferEndsAtTheSender(t *testing.T) {
	w := newBehind(t, 1315, 1)
	for i := range 24 {
		w.must(w.nodes[0], "SET", fmt.Sprintf("{%s}%d", key(0), i), strings.Repeat("v", 1<<20))
	}
	n := w.join()
	w.until(20*time.Second, "a large snapshot", func() bool { return w.nodes[0].Core().LongSnapshots() > 0 })
	n.Leave(func(error) {})
	w.until(3*time.Second, "the end of the snapshot", func() bool { return w.nodes[0].Core().Metrics().Sending == 0 })
}

// countingDisk is a disk that notes the largest part of a snapshot in a Write.
type countingDisk struct {
	sim.Disk
	largest *int
}

func (d countingDisk) Apply(w *kv.Write, sync bool) (kv.Pending, error) {
	size := 0
	for _, op := range w.State {
		if op.Kind == kv.Set && op.Key[0] == 'S' { // see package tablet
			size += len(op.Key) + len(op.Value) + kv.OpCost
		}
	}
	*d.largest = max(*d.largest, size)
	return d.Disk.Apply(w, sync)
}

// A node that serves clients receives large tablets, faster than its disk writes. Each of its turns writes only a small part of them,
// because clients wait meanwhile, whether the records are short or long.
func TestAReceiverWritesLittleAtOnce(t *testing.T) {
	const inATurn = 768 << 10
	for _, c := range []struct{ size, keys int }{{8, 8192}, {8 << 10, 256}} {
		largest := 0
		w := newWorld(t, sim.Config{Seed: 1314, Replicas: 2, NewDisk: func() sim.Disk { return countingDisk{sim.NewDisk(), &largest} }})
		for tab := range uint32(2) {
			for i := 0; i < c.keys; i += 256 {
				args := []string{"MSET"}
				for j := range 256 {
					args = append(args, fmt.Sprintf("{%s}%d", key(tab*tabletSlots), i+j), strings.Repeat("v", c.size))
				}
				w.must(w.nodes[0], args...)
			}
		}
		n := w.join()
		w.until(20*time.Second, "its first replicas", func() bool { return n.Core() != nil && n.Core().ReplicaCount() > 2 })
		n.SlowDisk(200 * time.Millisecond)
		w.run(5 * time.Second)
		n.SlowDisk(time.Millisecond)
		w.until(time.Minute, "all data", func() bool { g := n.Core().Replica(tabletSlots); return g != nil && g.Keys() == int64(c.keys) })
		if largest == 0 || largest > inATurn {
			t.Errorf("records of %d bytes: a turn writes %d bytes, want at most %d", c.size, largest, inATurn)
		}
	}
}

// A change of goroutines for each of thousands of small tablets would take longer than to read them.
func TestSmallSnapshotsAreReadTogether(t *testing.T) {
	const tablets = 256
	reads := 0
	w := newWorld(t, sim.Config{Seed: 1322, Tablets: tablets, Adjust: func(m *sim.Machine, cfg *core.Config) {
		if background := cfg.Background; m.Name() == "n0" {
			cfg.Background = func(read func(time.Duration), done func()) { reads++; background(read, done) }
		}
	}})
	for i := range tablets {
		w.must(w.nodes[0], "SET", fmt.Sprint(i), "v")
	}
	n := w.join()
	w.settled(time.Minute)
	keys := 0
	for id := range n.Core().Slots().Tablets() {
		keys += int(n.Core().Replica(id).Keys())
	}
	if keys != tablets || reads > tablets/4 {
		t.Errorf("%d of %d keys were copied in %d reads", keys, tablets, reads)
	}
}

// A drained queue has no keys, but its history makes a long snapshot.
func TestHistoryMakesASnapshotLong(t *testing.T) {
	w := newCluster(t, sim.Config{Seed: 1324, Tablets: 1}, 1)
	first := w.nodes[0]
	w.change(first, registry.Command{SetParameters: &registry.SetParameters{Values: map[string]string{registry.HistoryParameter: "3600000"}}})
	w.run(5 * time.Second)
	for range 200 {
		w.must(first, "RPUSH", "queue", strings.Repeat("v", 10<<10))
		w.must(first, "DEL", "queue")
	}
	n := w.join()
	n.SlowDisk(50 * time.Millisecond)
	w.until(time.Minute, "a long snapshot", func() bool { return first.Core().LongSnapshots() == 1 })
	w.settled(time.Minute)
}

// The receiver dies while several snapshots are being read for it. They have to stay open until the end of that read.
func TestSnapshotsEndDuringTheirRead(t *testing.T) {
	var held []func()
	hold := true
	w := newWorld(t, sim.Config{Seed: 1325, Adjust: func(m *sim.Machine, cfg *core.Config) {
		background := cfg.Background
		cfg.Background = func(read func(time.Duration), done func()) {
			if hold && m.Name() == "n0" {
				held = append(held, func() { background(read, done) })
			} else {
				background(read, done)
			}
		}
	}})
	first := w.nodes[0]
	for tab := range slots.Tablets() {
		w.must(first, "SET", key(tab), "v")
	}
	n := w.join()
	w.until(time.Minute, "snapshots behind the first", func() bool { return first.Core().ChunksWait() > 5 })
	held[0]()
	w.until(time.Second, "their read", func() bool { return len(held) == 2 && first.Core().ChunksWait() == 0 })
	n.Kill()
	w.run(40 * time.Second)
	hold = false
	held[1]()
	n.Start()
	w.settled(2 * time.Minute)
	for tab := range slots.Tablets() {
		if keys := n.Core().Replica(tab).Keys(); keys != 1 {
			t.Errorf("the copy of tablet %d has %d keys", tab, keys)
		}
	}
}
