package core_test

import (
	"encoding/json"
	"strings"
	"testing"
	"time"

	"github.com/quorddb/quord/internal/cluster/registry"
	"github.com/quorddb/quord/internal/core"
	"github.com/quorddb/quord/internal/sim"
	"github.com/quorddb/quord/internal/storage/kv"
)

// forget removes the record of removed nodes from the registry of a stopped node, as the registry itself does in time.
func (w *world) forget(n *sim.Machine) {
	w.t.Helper()
	for _, k := range core.RegistryKeys {
		sealed, err := n.Disk().Get(k)
		if err != nil {
			continue
		}
		b, err := kv.Unseal(k, sealed)
		if err != nil {
			w.t.Fatal(err)
		}
		var fields map[string]any
		d := json.NewDecoder(strings.NewReader(string(b)))
		d.UseNumber()
		if err := d.Decode(&fields); err != nil {
			w.t.Fatal(err)
		}
		fields["removed"] = []any{}
		if b, err = json.Marshal(fields); err != nil {
			w.t.Fatal(err)
		}
		w.write(n, &kv.Write{State: []kv.Op{{Kind: kv.Set, Key: k, Value: kv.Seal(k, b)}}})
	}
}

// A node was removed so long ago that the registry no longer records it. If it is started again, it must not rejoin:
// its replicas would vote with outdated state.
func TestForgottenNodeStaysRemoved(t *testing.T) {
	w := newRing(t, 600, 4)
	gone := w.nodes[3]
	gone.Kill()
	w.until(5*time.Second, "the node marked down", func() bool { return w.state(gone) == registry.Down })
	w.change(w.nodes[0], registry.Command{Remove: &registry.Remove{ID: gone.Node()}})
	w.settled(time.Minute)
	for _, n := range w.nodes[:3] {
		n.Kill()
		w.forget(n)
	}
	for _, n := range w.nodes[:3] {
		n.Start()
	}
	w.settled(time.Minute)
	if _, remembered := w.nodes[0].Core().Membership().Registry().Removed(gone.Node()); remembered {
		t.Fatal("the registry still records the removal: the test proves nothing")
	}
	gone.MayEnd()
	for range 2 { // its removal may not be persisted when it stops, so it starts twice
		gone.Join(w.nodes[0])
		w.until(10*time.Second, "the end of the process", func() bool { return !gone.Running() })
		if gone.Ended() == nil || !strings.Contains(gone.Ended().Error(), "removed from cluster") {
			t.Errorf("the process ended with %v", gone.Ended())
		}
		if _, ok := w.nodes[0].Core().Membership().Registry().Member(gone.Node()); ok {
			t.Error("the removed node is a member again")
		}
	}
	w.settled(10 * time.Second)
}

// While a node is away, all other replicas of one of its tablets leave the cluster. No remaining node that it knows can
// tell it that its replica was removed. It must still find out, or it would refuse the replica's replacement.
func TestBackAfterAllCompanionsHaveLeft(t *testing.T) {
	w := newRing(t, 601, 7)
	away := w.nodes[6]
	var tab uint32
	for tab = range slots.Tablets() {
		if away.Core().Replica(tab) != nil {
			break
		}
	}
	companions := away.Core().Replica(tab).Descriptor().Clone()
	away.Kill()
	w.settled(3 * time.Minute)
	for _, n := range w.nodes[:6] {
		if _, held := companions.Find(n.Node()); !held {
			continue
		}
		w.leave(n)
		w.settled(3 * time.Minute)
	}
	away.Start()
	w.settled(2 * time.Minute)
	w.repaired(time.Minute)
}

// A node started with a wrong key (a bit of the file has flipped) must not delete any data. No descriptor lists that
// node, so all its replicas seem to be removed.
func TestAnotherKeyDestroysNothing(t *testing.T) {
	for _, named := range []bool{true, false} { // whether the name of the node in the store is intact
		wrong := false
		w := newWorld(t, sim.Config{Seed: 602, Adjust: func(_ *sim.Machine, cfg *core.Config) {
			if wrong {
				cfg.Key = make([]byte, len(cfg.Key))
			}
		}})
		n := w.nodes[0]
		w.settled(time.Minute)
		w.must(n, "SET", "a", "b")
		n.Kill()
		if !named {
			w.write(n, &kv.Write{State: []kv.Op{{Kind: kv.Set, Key: core.OwnerKey, Value: []byte("damaged")}}})
		}
		n.MayEnd()
		wrong = true
		n.Start()
		if n.Running() {
			t.Fatal("the node started with another node's key")
		} else if named && !strings.Contains(n.Ended().Error(), "Put the right key back") {
			t.Fatal(n.Ended())
		}
		wrong = false
		n.Start()
		if got := w.must(n, "GET", "a"); got != "$1\r\nb\r\n" {
			t.Fatalf("after a restart with its own key: %q", got)
		}
	}
}

// A node keeps no buffers for frames to removed nodes.
func TestNothingIsKeptOfARemovedNode(t *testing.T) {
	w := newRing(t, 602, 4)
	gone := w.nodes[3]
	gone.Kill()
	w.until(5*time.Second, "the node marked down", func() bool { return w.state(gone) == registry.Down })
	w.change(w.nodes[0], registry.Command{Remove: &registry.Remove{ID: gone.Node()}})
	w.settled(time.Minute)
	w.run(2 * time.Second)
	for _, n := range w.nodes[:3] {
		if buffers := n.Core().Buffers(); buffers != 2 {
			t.Errorf("%s keeps frames for %d nodes, want 2", n.Name(), buffers)
		}
	}
}
