package core_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/quorddb/quord/internal/base/ident"
	"github.com/quorddb/quord/internal/cluster/registry"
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
