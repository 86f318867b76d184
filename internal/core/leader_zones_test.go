package core_test

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/quorddb/quord/internal/cluster/registry"
	"github.com/quorddb/quord/internal/core"
	"github.com/quorddb/quord/internal/sim"
)

// twoNearOneFar returns a cluster with three zones. The third one is far from the others.
func twoNearOneFar(t *testing.T, seed uint64, tablets int, far time.Duration) (w *world, nearZones string) {
	t.Helper()
	w = farCluster(t, sim.Config{Seed: seed, Tablets: tablets, Zones: 3, Paths: func(_, b int) sim.Path {
		if b == 2 {
			return sim.Path{RoundTrip: far}
		}
		return sim.Path{RoundTrip: 2 * time.Millisecond}
	}}, 3)
	zone := w.nodes[0].Core().Membership().Registry().Zone
	return w, zone(w.nodes[0].Node()) + "," + zone(w.nodes[1].Node())
}

func leaderZones(zones string) registry.Command {
	return registry.Command{ChangeSettings: &registry.ChangeSettings{LeaderZones: &zones}}
}

// leading returns how many tablets each node leads.
func (w *world) leading() []int {
	led := make([]int, len(w.nodes))
	for t := range w.nodes[0].Core().Slots().Tablets() {
		led[slices.Index(w.nodes, w.Leader(t))]++
	}
	return led
}

func (w *world) warnings() string { return strings.Join(w.nodes[0].Core().StatusInfo().Warnings, "\n") }

// The status names the far leader and the remedy. After it, writes are as fast as without the far node, which leads only while it must.
func TestLeaderZones(t *testing.T) {
	w, near := twoNearOneFar(t, 7150, 16, 150*time.Millisecond)
	if !strings.Contains(w.warnings(), "takes 150 ms") || !strings.Contains(w.warnings(), "`quord set leader-zones "+near+"`") {
		t.Errorf("the warnings are: %s", w.warnings())
	}
	if l := w.nodes[0].Core().StatusInfo().Links; len(l) != 3 || l[0].RTTus != 150_000 || l[2].RTTus != 2000 {
		t.Errorf("the links are %+v", l)
	}
	w.change(w.nodes[2], leaderZones(near))
	w.run(2 * time.Second)
	w.settled(time.Minute)
	w.run(2 * time.Second)
	if led := w.leading(); !slices.Equal(led, []int{8, 8, 0}) || w.Leader(core.System) == w.nodes[2] || w.warnings() != "" {
		t.Errorf("the nodes lead %v, %s the system group; warnings: %s", led, w.Leader(core.System).Name(), w.warnings())
	}
	if took := w.keepSending(time.Second/2, w.nodes[:2], w.spread); slices.Max(took) > 60*time.Millisecond {
		t.Errorf("a command across tablets took %v", slices.Max(took))
	}

	w.nodes[1].Kill()
	for range 100 {
		w.run(30 * time.Millisecond)
		for tablet := range slots.Tablets() {
			if w.Leader(tablet) == w.nodes[2] {
				t.Fatalf("the far node has taken over tablet %d, although a near one could", tablet)
			}
		}
	}
	w.nodes[1].Start()
	w.settled(time.Minute)

	w.change(w.nodes[0], leaderZones(""))
	w.run(2 * time.Second)
	w.settled(time.Minute)
	if led := w.leading(); led[2] < 5 {
		t.Errorf("without the setting, the nodes lead %v", led)
	}
}

// A leader that stops hands over to a node in a leader zone, wherever the descriptor lists it.
func TestHandOverStaysInLeaderZones(t *testing.T) {
	for next := 1; next <= 2; next++ {
		w, _ := twoNearOneFar(t, 7154, 1, 2*time.Millisecond)
		first, zone := w.nodes[0], w.nodes[0].Core().Membership().Registry().Zone
		w.change(first, leaderZones(zone(first.Node())+","+zone(w.nodes[next].Node())))
		w.run(2 * time.Second)
		w.settled(time.Minute)
		old := w.Leader(0)
		old.Do(func(c *core.Core) { c.HandOver() })
		w.until(time.Second, "another leader", func() bool { return w.Leader(0) != nil && w.Leader(0) != old })
		if l := w.Leader(0); l != first && l != w.nodes[next] {
			t.Errorf("%s has handed over to %s, outside the leader zones", old.Name(), l.Name())
		}
	}
}

// A preferred node that comes and goes would stop its tablets at each loss. It leads again once it has stayed.
func TestUnsteadyNodeDoesNotLead(t *testing.T) {
	w, near := twoNearOneFar(t, 7151, 1, 150*time.Millisecond)
	unsteady := w.nodes[1]
	w.change(w.nodes[0], leaderZones(strings.Split(near, ",")[1]))
	led := 0
	for range 6 {
		if w.Until(6*time.Second, func() bool { return w.Leader(0) == unsteady }) {
			led++
		}
		unsteady.Kill()
		w.run(time.Second)
		unsteady.Start()
	}
	w.run(3 * time.Second)
	if led != 2 || !strings.Contains(w.warnings(), "1 tablet is led outside") {
		t.Errorf("the node has led %d times; warnings: %s", led, w.warnings())
	}
	w.settled(70 * time.Second)
}

// A mistyped zone, or a format whose nodes may not know the setting, must not change the registry.
func TestLeaderZonesAreChecked(t *testing.T) {
	for _, format := range []uint32{4, registry.Format} {
		w := newCluster(t, sim.Config{Seed: 7152, Tablets: 1, Zones: 1, Format: format}, 1)
		reg := w.nodes[0].Core().Membership().Registry()
		zone := reg.Zone(w.nodes[0].Node())
		for zones, valid := range map[string]bool{zone: format > 4, zone + ",typo": false, zone + ",": false} {
			res := reg.Clone().Apply(leaderZones(zones), w.Wall())
			if err := res.Err(); valid && err != nil || !valid && !errors.Is(err, registry.ErrInvalid) {
				t.Errorf("%q in format %d: %v", zones, format, err)
			}
		}
	}
}

// The status tells when a link is beyond the limits of the manual.
func TestStatusWarnsOfLinksBeyondTheLimits(t *testing.T) {
	cfg := over(7153, 1, sim.Path{RoundTrip: 600 * time.Millisecond, Bandwidth: 2_000_000})
	cfg.RequestTimeout = time.Minute
	w := farCluster(t, cfg, 2)
	w.answered(time.Minute, w.Leader(0).Ask("SET", "k", strings.Repeat("v", 9<<20)))
	w.run(2 * time.Second)
	if text := w.warnings(); !strings.Contains(text, "is 600 ms") || !strings.Contains(text, "carries 16.0 Mbit/s") {
		t.Errorf("the warnings are: %s", text)
	}
}
