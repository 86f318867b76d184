package core_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/quorddb/quord/internal/cluster/registry"
	"github.com/quorddb/quord/internal/core"
	"github.com/quorddb/quord/internal/sim"
)

// votes returns the number of groups in which a node is a voter, with the system group.
func (w *world) votes(n *sim.Machine) (groups int) {
	w.t.Helper()
	for _, t := range append(slices.Collect(slots.Tablets()), core.System) {
		w.until(10*time.Second, "a leader", func() bool { return w.Leader(t) != nil })
		if r, ok := w.Leader(t).Core().Replica(t).Descriptor().Find(n.Node()); ok && r.Role.Votes() {
			groups++
		}
	}
	return groups
}

// setAll writes a key of each tablet.
func (w *world) setAll(n *sim.Machine, value string) {
	w.t.Helper()
	for t := range slots.Tablets() {
		w.must(n, "SET", key(t), value)
	}
}

// Some nodes stay away beyond the grace period, and no node can replace them. As many others die. When the first ones return with
// their disks, a majority is up, and all groups serve.
func TestAbsentVotersRestoreTheMajority(t *testing.T) {
	for name, c := range map[string]struct {
		cfg          sim.Config
		nodes, away  int
		spareIsShort bool // another node runs, but has no disk space
	}{
		"three nodes":         {cfg: sim.Config{Seed: 330}, nodes: 3, away: 1},
		"three zones":         {cfg: sim.Config{Seed: 331, Zones: 3}, nodes: 3, away: 1},
		"five replicas":       {cfg: sim.Config{Seed: 332, Replicas: 5}, nodes: 5, away: 2},
		"a node without room": {cfg: sim.Config{Seed: 333}, nodes: 3, away: 1, spareIsShort: true},
	} {
		t.Run(name, func(t *testing.T) {
			c.cfg.Adjust = func(_ *sim.Machine, cfg *core.Config) { cfg.MinFree = 1 << 20 }
			w := newCluster(t, c.cfg, c.nodes)
			first, second, last := w.nodes[:c.away], w.nodes[c.away:2*c.away], w.nodes[c.nodes-1]
			for _, n := range first {
				n.Kill()
			}
			if c.spareIsShort {
				w.join().Do(func(c *core.Core) { c.SetDiskFree(1 << 19) })
			}
			w.run(replaceAfter + 5*time.Second)
			for _, n := range first {
				if got := w.votes(n); got != worldTablets+1 {
					t.Errorf("%s votes in %d groups, though no node has taken its place", n.Name(), got)
				}
			}
			if s := last.Core().StatusInfo(); s.Healthy || !strings.Contains(strings.Join(s.Why, "\n"), "add a node, or run `quord remove ") {
				t.Errorf("the status does not name the next step: %q", s.Why)
			}
			w.setAll(last, "meanwhile")
			for _, n := range second {
				n.Kill()
			}
			for _, n := range first {
				n.Start()
			}
			w.until(10*time.Second, "the return in the registry", func() bool { return w.state(first[0]) == registry.Up })
			for tab := range slots.Tablets() {
				if got := w.must(first[0], "GETSET", key(tab), "back"); !strings.Contains(got, "meanwhile") {
					t.Errorf("tablet %d has %s", tab, got)
				}
			}
		})
	}
}

// The system group of five nodes keeps its five voters, although each tablet finds another node.
func TestTheSystemGroupKeepsAbsentVoters(t *testing.T) {
	w := newRing(t, 334, 5)
	w.nodes[0].Kill()
	w.run(replaceAfter + 5*time.Second)
	w.settled(time.Minute)
	if got := w.votes(w.nodes[0]); got != 1 {
		t.Errorf("the absent node votes in %d groups, want the system group alone", got)
	}
	if d := w.Leader(core.System).Core().Replica(core.System).Descriptor(); d.CountVoters() != 5 {
		t.Errorf("the system group has %s", d)
	}
	w.run(2 * time.Second) // until all have reported
	if s := w.nodes[1].Core().StatusInfo(); !s.Healthy || len(s.Warnings) != 1 || !strings.Contains(s.Warnings[0], "quord remove") {
		t.Errorf("with four nodes, the status has the reasons %q and the warnings %q", s.Why, s.Warnings)
	}
	w.nodes[1].Kill()
	w.run(replaceAfter + 5*time.Second)
	w.settled(time.Minute)
	if why := strings.Join(w.nodes[2].Core().StatusInfo().Why, "\n"); !strings.Contains(why, "the system group") || !strings.Contains(why, "quord remove") {
		t.Errorf("with three of five voters, the status says %q", why)
	}
}

// An absent voter goes when another node takes its place, or because of the operator.
func TestAbsentVotersGo(t *testing.T) {
	for name, do := range map[string]func(w *world){
		"a node joins": func(w *world) { w.join() },
		"it is removed": func(w *world) {
			w.change(w.nodes[2], registry.Command{Remove: &registry.Remove{ID: w.nodes[0].Node()}})
		},
		"another node leaves": func(w *world) { w.leave(w.nodes[1]) },
	} {
		t.Run(name, func(t *testing.T) {
			w := newRing(t, 335, 3)
			w.nodes[0].Kill()
			w.run(replaceAfter + 5*time.Second)
			do(w)
			w.eventually(time.Minute, func() string {
				if w.votes(w.nodes[0]) > 0 {
					return "the absent node still votes"
				}
				return ""
			})
			w.settled(time.Minute)
			w.setAll(w.nodes[2], "value")
		})
	}
}

// An operator learns from the status which node is dead and what to do, before and after it is marked down.
func TestTheStatusNamesADeadNode(t *testing.T) {
	for nodes, otherwise := range map[int]string{3: "or add a node", 4: "or other nodes get its replicas"} {
		w := newRing(t, 335, nodes)
		dead, via := w.nodes[0], w.nodes[1]
		dead.Kill()
		for _, wait := range []time.Duration{1500 * time.Millisecond, 3 * time.Second} {
			w.run(wait)
			why := via.Core().StatusInfo().Why
			for _, want := range []string{"node " + dead.Node().Short(), address(via, dead), "start it again, " + otherwise, "`quord remove " + dead.Node().Short()} {
				if len(why) == 0 || !strings.Contains(why[0], want) {
					t.Fatalf("of %d nodes, the first reason lacks %q: %q", nodes, want, why)
				}
			}
		}
		w.nodes[2].Kill()
		w.run(2 * time.Second)
		if why := strings.Join(via.Core().StatusInfo().Why, "\n"); strings.Contains(why, "quord remove") {
			t.Errorf("without a majority, the status advises a removal: %s", why)
		}
	}
}
