package core_test

import (
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/quorddb/quord/internal/base/admin"
	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/cluster/registry"
	"github.com/quorddb/quord/internal/core"
	"github.com/quorddb/quord/internal/sim"
)

// growing returns the configuration of a cluster that begins with one tablet.
func growing(seed uint64, g core.Growth) sim.Config {
	return sim.Config{Seed: seed, Tablets: 1, Adjust: func(_ *sim.Machine, cfg *core.Config) { cfg.Growth = g }}
}

// Up to three nodes have one tablet, which is fastest. From the fourth one on, there are enough for all, so that each new
// node takes over some work. No client notices the splits.
func TestTabletsGrowWithNodes(t *testing.T) {
	w := newCluster(t, growing(950, core.Growth{PerNode: 2}), 3)
	load := w.Load()
	w.run(5 * time.Second)
	if n := w.nodes[0].Core().Slots().Len(); n != 1 {
		t.Errorf("three nodes have %d tablets, want 1", n)
	}
	for _, want := range []int{8, 16} {
		w.join()
		w.settled(time.Minute)
		if slots := w.nodes[0].Core().Slots(); !slots.Equal(slot.Uniform(want)) {
			t.Errorf("%d nodes have %d tablets, want %d of the same size", len(w.nodes), slots.Len(), want)
		}
	}
	load.Stop()
	load.Check()
	if load.Refused+load.Uncertain > 0 {
		t.Errorf("%d requests were refused, %d uncertain", load.Refused, load.Uncertain)
	}
	for _, n := range w.nodes {
		if n.Core().ReplicaCount() < 2 { // the system group is one
			t.Errorf("%s holds no tablet", n.Name())
		}
	}
}

// A fourth node joins, and counting the keys for the splits takes longer than the time after which replicas move. The node gets only
// replicas of the tablets that remain: the whole tablet would be copied for nothing.
func TestReplicasMoveAfterSplits(t *testing.T) {
	var reads []func()
	slow := false
	cfg := growing(954, core.Growth{PerNode: 2})
	adjust := cfg.Adjust
	cfg.Adjust = func(m *sim.Machine, c *core.Config) {
		adjust(m, c)
		background := c.Background
		c.Background = func(read func(time.Duration), done func()) {
			if !slow {
				background(read, done)
				return
			}
			reads = append(reads, func() { background(read, done) })
		}
	}
	w := newCluster(t, cfg, 3)
	for i := range 100 {
		w.must(w.nodes[0], "SET", strconv.Itoa(i), "value")
	}
	slow = true
	n := w.join()
	for w.nodes[0].Core().Slots().Len() < 8 {
		w.run(time.Second)
		for tab := range w.nodes[0].Core().Slots().Tablets() {
			g := w.nodes[0].Core().Replica(tab)
			if g == nil { // the new node has taken this node's place, or the half of a split is not open yet
				continue
			}
			if _, moves := g.Descriptor().Find(n.Node()); moves && g.Slots().End-g.Slots().First > slot.Count/8 {
				t.Fatalf("the new node gets tablet %d before it is split", tab)
			}
		}
		due := reads
		reads = nil
		for _, read := range due {
			read()
		}
	}
	slow = false
	w.settled(time.Minute)
}

// A tablet is split when it has too much data, and only then.
func TestTabletsGrowWithData(t *testing.T) {
	const most = 64 << 10
	w := newCluster(t, growing(951, core.Growth{MaxBytes: most, PerNode: 2}), 3)
	value := strings.Repeat("x", 4<<10)
	for i := range 100 {
		w.must(w.nodes[i%3], "SET", strconv.Itoa(i), value)
	}
	w.settled(time.Minute)
	w.run(10 * time.Second)
	slots := w.nodes[0].Core().Slots()
	if slots.Len() < 7 || slots.Len() > 16 {
		t.Errorf("%d tablets for 400 KiB, with at most 64 KiB in each", slots.Len())
	}
	for tab := range slots.Tablets() {
		if n := w.nodes[0].Core().Replica(tab).Sizes().Bytes.Total(); n > most {
			t.Errorf("tablet %d has %d bytes, want at most %d", tab, n, most)
		}
	}
}

// In format 1, a program that uses keys of several slots together would fail after a split. So its tablet stays whole.
func TestTabletsWithCrossSlotCommandsStayWhole(t *testing.T) {
	cfg := growing(952, core.Growth{PerNode: 2})
	cfg.Format = 1
	w := newCluster(t, cfg, 3)
	w.must(w.nodes[0], "SET", "a", "1")
	w.must(w.nodes[0], "RENAME", "a", "b")
	w.join()
	w.settled(time.Minute)
	w.mustStayWhole("commands use keys of several")
}

// A tablet that keeps the worker of its leader busy is split, so that other nodes and processors can help. But there are never
// more tablets than lanes, and none is split for a short peak or while no processor is idle.
func TestTabletsGrowWithLoad(t *testing.T) {
	w := newCluster(t, growing(953, core.Growth{Busy: 6 * time.Second}), 3)
	load := w.Load()
	measure := func(p core.Processors) {
		for _, n := range w.nodes {
			n.Do(func(c *core.Core) { c.SetProcessors(p) })
		}
	}
	tablets := func() int { return w.nodes[0].Core().Slots().Len() }
	for _, p := range []core.Processors{{Lanes: 2, Idle: 1, Worker: 0.5}, {Lanes: 2, Idle: 0.2, Worker: 0.9}} {
		measure(p)
		w.run(15 * time.Second)
		if n := tablets(); n != 1 {
			t.Fatalf("%+v: %d tablets, want 1", p, n)
		}
	}
	measure(core.Processors{Lanes: 2, Idle: 1, Worker: 0.1})
	w.run(5 * time.Second)
	measure(core.Processors{Lanes: 2, Idle: 1, Worker: 0.95})
	w.run(5 * time.Second)
	if n := tablets(); n != 1 {
		t.Errorf("%d tablets after a peak of 5 seconds, want 1", n)
	}
	w.run(60 * time.Second)
	load.Stop()
	load.Check()
	if n := tablets(); n < 2 || n > 6 {
		t.Errorf("%d tablets, want 2 to 6, one for each lane", n)
	}
	if load.Refused+load.Uncertain > 0 {
		t.Errorf("%d requests were refused, %d uncertain", load.Refused, load.Uncertain)
	}
}

// Splits do not help against a keyspace that is kept together and has too much data: each would cost CPU time for nothing. Operators
// learn of it at every node.
func TestAKeyspaceIsNotDivided(t *testing.T) {
	w := newCluster(t, growing(952, core.Growth{MaxBytes: 64 << 10}), 3)
	begin := registry.BeginLayout{Kept: []slot.Keyspace{{Prefix: "bull:"}}}
	w.nodes[1].Do(func(c *core.Core) {
		c.Change(registry.Command{BeginLayout: &begin}, func(err error) {
			if err != nil {
				t.Error(err)
			}
		})
	})
	w.run(2 * time.Second)
	value := strings.Repeat("x", 4<<10)
	for i := range 50 {
		w.must(w.nodes[i%3], "SET", "bull:"+strconv.Itoa(i), value)
	}
	w.must(w.nodes[0], "MSETNX", "bull:a", "1", "bull:b", "2")
	w.run(10 * time.Second)
	if n := w.nodes[0].Core().Slots().Len(); n != 1 {
		t.Errorf("there are %d tablets, want 1", n)
	}
	for _, n := range w.nodes {
		status := n.Core().StatusInfo()
		if l := status.LargestSlot; l == nil || l.Keys != 52 || l.Bytes < 50*int64(len(value)) || len(l.Keyspaces) != 1 || l.Keyspaces[0].Prefix != "bull:" {
			t.Errorf("%s reports this as the largest slot that is kept together: %+v", n.Name(), l)
		}
		workers := status.Workers
		if !slices.ContainsFunc(workers, func(w admin.Worker) bool { return w.Name == "keep keys together" }) {
			t.Errorf("%s does not report the large keyspace: %v", n.Name(), workers)
		}
	}
}

// An operator forbids splits, for example before an import, and allows them again.
func TestNoTabletIsSplitAfterSplitNever(t *testing.T) {
	w := newCluster(t, growing(954, core.Growth{PerNode: 1}), 3)
	never := func(on bool) {
		w.change(w.nodes[0], registry.Command{ChangeSettings: &registry.ChangeSettings{NeverSplit: &on}})
	}
	never(true)
	w.join()
	w.settled(time.Minute)
	w.mustStayWhole("quord set split never")
	never(false)
	w.until(time.Minute, "a split", func() bool { return w.nodes[0].Core().Slots().Len() > 1 })
}

// A worker that only waits for several queues keeps their tablet whole, too, while every node holds all data.
func TestWaitingClientsKeepATabletWhole(t *testing.T) {
	w := newCluster(t, growing(955, core.Growth{MaxBytes: 100_000}), 3)
	w.must(w.nodes[1], "_elements", "1", "0", "list", "critical", "low")
	for i := range 200 {
		w.must(w.nodes[0], "SET", "k"+strconv.Itoa(i), strings.Repeat("v", 1000))
	}
	w.mustStayWhole("commands use keys of several")
}

// mustStayWhole fails if the only tablet is split, or if the status does not give the reason.
func (w *world) mustStayWhole(why string) {
	w.t.Helper()
	w.run(10 * time.Second)
	if n := w.nodes[0].Core().Slots().Len(); n != 1 {
		w.t.Fatalf("there are %d tablets, want 1", n)
	}
	workers := w.Leader(0).Core().StatusInfo().Workers
	if !slices.ContainsFunc(workers, func(k admin.Worker) bool {
		return strings.Contains(k.Why, "1 tablet stays whole") && strings.Contains(k.Why, why)
	}) {
		w.t.Errorf("the status does not say why: %+v", workers)
	}
}

// From format 2 on, the coordinator executes such commands after a split. So their tablet stays whole only while every node holds all
// data.
func TestTabletsWithCrossSlotCommandsAreSplitForMoreNodes(t *testing.T) {
	w := newCluster(t, growing(956, core.Growth{PerNode: 1}), 3)
	w.must(w.nodes[0], "SET", "a", "1")
	w.must(w.nodes[0], "RENAME", "a", "b")
	w.run(10 * time.Second)
	w.join()
	w.until(time.Minute, "a split", func() bool { return w.nodes[0].Core().Slots().Len() > 1 })
}
