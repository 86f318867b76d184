package core_test

import (
	"cmp"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/quorddb/quord/internal/base/short"
	"github.com/quorddb/quord/internal/core"
	"github.com/quorddb/quord/internal/sim"
)

// fourthApart puts the fourth node into a zone of its own, so that it gets a replica wherever its tokens lie.
func fourthApart(m *sim.Machine, cfg *core.Config) {
	if cfg.Zone = "old"; m.Name() == "n3" {
		cfg.Zone = "new"
	}
}

// A copy to a fourth node takes little time from clients, until something depends on it.
func TestACopyHurriesOnlyIfItIsNeeded(t *testing.T) {
	short.Skip(t, short.Size)
	const values, step, diskSize = 80, 20 * time.Millisecond, 100 * testMinFree
	write := func(w *world, count int) {
		for i := range count {
			w.must(w.Leader(0), "SET", fmt.Sprint(i), strings.Repeat("v", 128<<10))
		}
	}
	for name, event := range map[string]func(w *world, voter *sim.Machine){
		"a voter dies":   func(_ *world, voter *sim.Machine) { voter.Kill() },
		"a voter leaves": func(_ *world, voter *sim.Machine) { voter.Leave(func(error) {}) },
		"a disk is low":  func(_ *world, voter *sim.Machine) { setDiskFree(voter, testMinFree-1) },
		"a disk fills":   func(_ *world, voter *sim.Machine) { setDiskFree(voter, diskSize/10) },
		"the log grows":  func(w *world, _ *sim.Machine) { write(w, values/3) },
	} {
		t.Run(name, func(t *testing.T) {
			var sender *sim.Machine
			var held []func()
			yields := 0
			w := newCluster(t, sim.Config{Seed: 1324, Tablets: 1, Adjust: func(m *sim.Machine, cfg *core.Config) {
				fourthApart(m, cfg)
				background := cfg.Background
				cfg.MinFree, cfg.DiskSize, cfg.BulkBytes, cfg.Yield = testMinFree, diskSize, 1<<20, func() { yields++ }
				cfg.Background = func(work func(time.Duration), done func()) {
					if m == sender {
						held = append(held, func() { background(work, done) })
					} else {
						background(work, done)
					}
				}
			}}, 3)
			// read lets the sender read some chunks, and returns the part of the time that it spends so.
			read := func(chunks int) float64 {
				begun := w.Now()
				yields = 0
				for range chunks {
					w.until(time.Minute, "the next chunk", func() bool { return len(held) > 0 })
					sender.Ask("SET", "other", "1")
					w.run(step)
					held[0]()
					held = held[1:]
				}
				return float64(chunks) * float64(step) / float64(w.Now()-begun)
			}
			write(w, values)
			sender, voters := w.nodesOf(0)
			w.join()
			read(2)
			if share := read(10); share > 0.14 || yields == 0 {
				t.Errorf("the sender reads for %.2f of the time, and lets the store yield %d times", share, yields)
			}
			event(w, voters[0])
			read(30)
			if share := read(30); share < 0.4 || share > 0.55 || yields > 0 {
				t.Errorf("afterwards the sender reads for %.2f of the time, and lets the store yield %d times", share, yields)
			}
		})
	}
}

// However long the new machine needs for its data, the operator has the whole probation to take the old one away.
func TestTheProbationBeginsAfterTheCopies(t *testing.T) {
	const probation = 20 * time.Second
	var held []func()
	slow := false
	w := newCluster(t, sim.Config{Seed: 1324, Tablets: 1, Adjust: func(m *sim.Machine, cfg *core.Config) {
		fourthApart(m, cfg)
		background := cfg.Background
		cfg.Growth = core.Growth{PerNode: 2, Probation: probation}
		cfg.Background = func(work func(time.Duration), done func()) {
			if slow {
				held = append(held, func() { background(work, done) })
			} else {
				background(work, done)
			}
		}
	}}, 3)
	for i := range 80 {
		w.must(w.Leader(0), "SET", fmt.Sprint(i), strings.Repeat("v", 128<<10))
	}
	slow = true
	fresh := w.join()
	for end := w.Now() + 2*probation; slow; {
		w.run(2 * time.Second)
		due := held
		held, slow = nil, w.Now() < end
		for _, start := range due {
			start()
		}
	}
	w.run(probation / 2)
	if n := fresh.Core().Slots().Len(); n != 1 {
		t.Fatalf("%d tablets soon after the copy, want 1", n)
	}
	w.until(probation, "a split", func() bool { return fresh.Core().Slots().Len() > 1 })
}

// Nodes are added because the leader is saturated, so its copies must not wait for a quiet hour. With light load they spare the clients,
// also if something else keeps the machine busy.
func TestASaturatedLeaderCopiesQuickly(t *testing.T) {
	const idleRate = 20e6
	if saturated, light := copyRate(t, 1), copyRate(t, 1000); saturated < idleRate/5 || light > idleRate/20 {
		t.Errorf("the leader copies %.1f MB/s with many commands, and %.1f with few", saturated/1e6, light/1e6)
	}
}

// copyRate returns the bytes a second of a sender whose steps mostly wait, and for which so many commands a second are many.
func copyRate(t *testing.T, many uint64) float64 {
	const values, size, wait = 96, 64 << 10, 40 * time.Millisecond
	var sender *sim.Machine
	var held []func()
	w := newCluster(t, sim.Config{Seed: 1324, Tablets: 1, Adjust: func(m *sim.Machine, cfg *core.Config) {
		fourthApart(m, cfg)
		background, watch := cfg.Background, time.Duration(0)
		cfg.Growth.ShareRate = many
		cfg.Stopwatch = func() time.Duration { watch += wait / 4; return watch }
		cfg.Background = func(work func(time.Duration), done func()) {
			if m == sender {
				held = append(held, func() { background(work, done) })
			} else {
				background(work, done)
			}
		}
	}}, 3)
	for i := range values {
		w.must(w.Leader(0), "SET", fmt.Sprint(i), strings.Repeat("v", size))
	}
	w.run(2 * time.Second) // until the leader has measured these writes
	sender = w.Leader(0)
	fresh := w.join()
	copied := func() bool { g := fresh.Core().Replica(0); return g != nil && g.Keys() >= values }
	var begun time.Duration
	for !copied() {
		sender.Ask("SET", "other", "1")
		if w.run(wait); len(held) > 0 {
			held[0]()
			held, begun = held[1:], cmp.Or(begun, w.Now())
		}
		if w.Now() > time.Minute {
			t.Fatal("the copy does not end")
		}
	}
	return values * size / (w.Now() - begun).Seconds()
}
