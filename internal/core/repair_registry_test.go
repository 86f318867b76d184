package core_test

import (
	"strings"
	"testing"
	"time"

	"github.com/quorddb/quord/internal/base/ident"
	"github.com/quorddb/quord/internal/cluster/registry"
	"github.com/quorddb/quord/internal/cluster/wire"
	"github.com/quorddb/quord/internal/core"
	"github.com/quorddb/quord/internal/sim"
	"github.com/quorddb/quord/internal/storage/kv"
)

// loseRegistry damages both copies of the registry on a stopped node, or the only one.
func (w *world) loseRegistry(n *sim.Machine) {
	w.t.Helper()
	for _, k := range core.RegistryKeys {
		if _, err := n.Disk().Get(k); err == nil {
			w.flip(n, k, 200)
		}
	}
}

// A node whose stored registry is unreadable fetches it from another node and continues as the same member. It ignores
// registries of other clusters.
func TestDamagedRegistryIsAskedFor(t *testing.T) {
	w := newRing(t, 9, 4)
	for tab := range slots.Tablets() {
		w.must(w.nodes[0], "SET", key(tab), "value")
	}
	w.run(time.Second)
	for i, n := range w.nodes { // voters of the system group, and one node outside of it
		held := map[uint32]uint64{}
		for tab := range slots.Tablets() {
			if g := n.Core().Replica(tab); g != nil {
				held[tab] = g.Replica()
			}
		}
		n.Kill()
		w.loseRegistry(n)
		n.Join(w.nodes[(i+1)%len(w.nodes)])
		if n.Core().Membership().Registry() != nil {
			t.Fatal("the node still knows its cluster: the test proves nothing")
		}
		foreign := &registry.Registry{}
		if res := foreign.Apply(registry.Command{Init: &registry.Init{
			Cluster: ident.ClusterID{2}, Settings: registry.DefaultSettings(), First: stranger(),
		}}, 1); res.Err() != nil {
			t.Fatal(res.Err())
		}
		w.tell(n, ident.NodeID{2}, &wire.Registry{Encoded: foreign.Encode()})
		if n.Core().Membership().Registry() != nil {
			t.Fatal("the node accepted the registry of another cluster")
		}
		w.until(30*time.Second, "the node up", func() bool { return n.Core().Joined() == nil })
		for tab, id := range held {
			if g := n.Core().Replica(tab); g != nil && g.Replica() != id {
				t.Errorf("%s: replica %d of tablet %d was replaced by %d", n.Name(), id, tab, g.Replica())
			}
		}
		w.settled(time.Minute)
		w.repaired(time.Minute)
	}
	for tab := range slots.Tablets() {
		if got := w.must(w.nodes[1], "GET", key(tab)); got != "$5\r\nvalue\r\n" {
			t.Fatalf("tablet %d: %q", tab, got)
		}
	}
}

// stranger describes a node of another cluster.
func stranger() registry.Joiner {
	key := make([]byte, 32)
	return registry.Joiner{ID: ident.NodeOf(key), Key: key, Boot: 1, Weight: 1, Addresses: registry.Addresses{RESP: "a:1", Peer: "a:2"}, Format: registry.Format, Tokens: []uint32{1}}
}

// A node receives an old registry that lists no other member. It must not create a ring of its own, because the others
// have one and will connect soon.
func TestAToldRegistryMakesNoRing(t *testing.T) {
	w := newWorld(t, sim.Config{Seed: 11})
	n := w.nodes[0]
	old := w.join() // it learns of the cluster, and is stopped before its admission
	w.until(time.Second, "the registry on the node", func() bool { return old.Core().Membership().Registry() != nil && !old.Syncing() })
	old.Kill()
	for range 2 {
		w.join()
	}
	w.settled(time.Minute)
	n.Kill()
	w.loseRegistry(n)
	old.Start()
	for _, o := range w.nodes[2:] {
		w.Sever(n, o)
		w.Sever(old, o)
	}
	w.run(1500 * time.Millisecond)
	n.Join(old)
	w.until(time.Second, "a registry from another node", func() bool { return n.Core().Membership().Registry() != nil })
	if members := len(n.Core().Membership().Registry().Members()); members != 1 {
		t.Fatalf("the registry lists %d members: the test proves nothing", members)
	}
	w.run(time.Second)
	if w.Rings() > 1 {
		t.Error("the node has created a second ring")
	}
	w.Heal()
	w.settled(time.Minute)
}

// A node with a rolled-back data directory receives no registry, even if its own is damaged as well.
func TestOldDirectoryWithADamagedRegistryIsRefused(t *testing.T) {
	w := newRing(t, 10, 3)
	n := w.nodes[2]
	restore := n.Backup()
	for tab := range slots.Tablets() {
		w.must(w.nodes[0], "SET", key(tab), "value")
	}
	w.run(3 * time.Second)
	n.Kill()
	restore()
	w.loseRegistry(n)
	n.MayEnd()
	n.Join(w.nodes[0], w.nodes[1])
	w.run(10 * time.Second)
	if n.Running() && n.Core().Membership().Registry() != nil || !strings.Contains(n.Refused(), "gone back in time") {
		t.Fatalf("the node received its registry; the last refusal: %q", n.Refused())
	}
}

// A damaged registry must be found while a good copy exists, at least in memory. At the next start it may be too late.
func TestDamagedRegistryIsFound(t *testing.T) {
	w := newRing(t, 8, 3)
	for _, k := range core.RegistryKeys {
		n := w.nodes[1]
		w.flip(n, k, 200)
		w.until(time.Minute, "the repair", func() bool {
			b, err := n.Disk().Get(k)
			if err == nil {
				_, err = kv.Unseal(k, b)
			}
			return err == nil
		})
	}
	w.repaired(time.Minute)
}
