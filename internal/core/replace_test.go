package core_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/quorddb/quord/internal/base/ident"
	"github.com/quorddb/quord/internal/cluster/registry"
	"github.com/quorddb/quord/internal/replica/tablet"
	"github.com/quorddb/quord/internal/sim"
)

// holders returns the nodes that hold each tablet, from its leader's descriptor.
func (w *world) holders() (all [][]ident.NodeID) {
	for tab := range slots.Tablets() {
		l := w.Leader(tab)
		if l == nil {
			w.t.Fatalf("tablet %d has no leader", tab)
		}
		nodes := l.Core().Replica(tab).Descriptor().Nodes()
		slices.SortFunc(nodes, ident.NodeID.Compare)
		all = append(all, nodes)
	}
	return all
}

// A new node that replaces a dead one receives exactly its replicas, and no other replica moves. Otherwise replacing
// one of many nodes would copy the data of all.
func TestReplaceTakesThePlace(t *testing.T) {
	for seed := range uint64(*worlds) {
		w := newRing(t, 620+seed, 5)
		before := w.holders()
		load := w.Load(w.nodes[0], w.nodes[1], w.nodes[2])
		dead := w.nodes[4]
		dead.Kill()
		w.until(5*time.Second, "the node marked down", func() bool { return w.state(dead) == registry.Down })
		if _, _, err := w.nodes[0].Core().Remedies().RemovalOf(dead.Node().Short(), true); err == nil || !strings.Contains(err.Error(), "start a new node") {
			t.Errorf("an existing member may take the place of the dead one: %v", err)
		}
		fresh := w.join()
		w.until(20*time.Second, "the new node up", func() bool { return fresh.Core().Joined() == nil })
		_, cmd, err := fresh.Core().Remedies().RemovalOf(dead.Node().Short(), true)
		if err != nil {
			t.Fatal(err)
		}
		w.change(fresh, cmd)
		w.settled(time.Minute)
		after := w.holders()
		for tab := range after {
			want := slices.Clone(before[tab])
			if i := slices.Index(want, dead.Node()); i >= 0 {
				want[i] = fresh.Node()
			}
			slices.SortFunc(want, ident.NodeID.Compare)
			if !slices.Equal(after[tab], want) {
				t.Errorf("tablet %d lies on %v, want %v", tab, after[tab], want)
			}
		}
		// The place survives a restart.
		fresh.Kill()
		fresh.Start()
		w.settled(time.Minute)
		load.Stop()
		load.Check()
		if load.Refused > 0 {
			t.Errorf("replacing a node refused %d requests", load.Refused)
		}
	}
}

// The new node crashes at any point while it takes the dead node's place. After its restart it has the place that the
// registry assigns.
func TestCrashWhileReplacing(t *testing.T) {
	for seed := range uint64(2 * *worlds) {
		w := newRing(t, 640+seed, 4)
		dead := w.nodes[3]
		dead.Kill()
		fresh := w.join()
		var cmd registry.Command
		w.until(20*time.Second, "permission for the new node to take the place", func() bool {
			var err error
			if fresh.Core().Joined() == nil {
				_, cmd, err = fresh.Core().Remedies().RemovalOf(dead.Node().Short(), true)
			}
			return err == nil && cmd.Replace != nil
		})
		w.change(w.nodes[0], cmd)
		for range 4 {
			fresh.CutAt(1 + w.rng.IntN(8))
			w.run(time.Duration(w.rng.IntN(1500)) * time.Millisecond)
			if !fresh.Running() {
				fresh.Start()
			}
		}
		fresh.CutAt(0)
		w.settled(time.Minute)
	}
}

// One of three nodes is dead, and a new one joins. If the survivors handed replicas over to it, the data would stay on two living nodes,
// while the new node reports that the next one may stop.
func TestSurvivorsKeepTheirReplicasWhileAVoterIsDead(t *testing.T) {
	for _, end := range []string{"returns", "is replaced"} {
		w := newCluster(t, sim.Config{Seed: 1, ReplaceAfter: time.Minute}, 3)
		dead := w.nodes[2]
		dead.Kill()
		fresh := w.join()
		w.run(40 * time.Second)
		learners := 0
		for tab := range slots.Tablets() {
			d := w.Leader(tab).Core().Replica(tab).Descriptor()
			for _, n := range w.nodes[:2] {
				if r, ok := d.Find(n.Node()); !ok || r.Role != tablet.Voter {
					t.Errorf("%s is no longer a voter of tablet %d", n.Name(), tab)
				}
			}
			if voters := len(d.Voters()); voters != 3 {
				t.Errorf("tablet %d has %d voters", tab, voters)
			}
			learners += len(d.Replicas) - 3
		}
		if learners == 0 || fresh.Core().Ready() == nil {
			t.Errorf("the new node has %d replicas, and its readiness is %v; want some, and an error", learners, fresh.Core().Ready())
		}
		if end == "returns" {
			dead.Start()
		}
		w.settled(2 * time.Minute)
	}
}
