package core_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/quorddb/quord/internal/base/short"
	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/cluster/policy"
	"github.com/quorddb/quord/internal/cluster/registry"
	"github.com/quorddb/quord/internal/sim"
)

// An operator judges an outage by the status, its metric and the console. They must count the tablets that refuse clients, also those
// whose leader lives, and is quiescent.
func TestTheStatusTellsWhatClientsGet(t *testing.T) {
	shapes := []struct{ nodes, replicas, away int }{{4, 3, 2}, {5, 5, 3}, {3, 3, 1}, {3, 3, 2}, {6, 3, 3}, {7, 5, 3}, {4, 2, 1}, {3, 1, 1}}
	for i, shape := range shapes[:short.Choose(len(shapes), 1)] {
		for _, killed := range []bool{true, false} {
			t.Run(fmt.Sprintf("%+v killed=%t", shape, killed), func(t *testing.T) {
				w := newCluster(t, sim.Config{Seed: uint64(i), Tablets: 8, Replicas: shape.replicas}, shape.nodes)
				agrees := func() {
					t.Helper()
					w.run(5 * time.Second)
					if why := w.MisleadingStatus(); why != "" {
						t.Fatal(why)
					}
				}
				w.run(5 * time.Second) // until the tablets are quiescent
				w.rng.Shuffle(len(w.nodes), func(a, b int) { w.nodes[a], w.nodes[b] = w.nodes[b], w.nodes[a] })
				if away := w.nodes[:shape.away]; killed {
					for _, n := range away {
						n.Kill()
					}
				} else {
					w.Split(away...)
				}
				agrees()
				agrees() // after requests have woken the tablets
			})
		}
	}
}

// The comparison must reach every tablet, although a world keeps all keys with some first letter in one of them.
func TestTheStatusIsComparedBesideAKeptPrefix(t *testing.T) {
	w := newCluster(t, sim.Config{Seed: 1, Tablets: 8, Replicas: 1}, 3)
	w.beginMove(w.nodes[0], registry.BeginMove{Together: []slot.Keyspace{{Prefix: "s"}}})
	w.until(time.Minute, "the end of the move", func() bool {
		l := w.nodes[0].Core().Slots().Layout()
		return l.Number() > 0 && !l.IsMoving()
	})
	w.run(5 * time.Second)
	w.nodes[2].Kill()
	w.run(5 * time.Second)
	if why := w.MisleadingStatus(); why != "" {
		t.Error(why)
	}
}

// Writes with W 3 fail while one of three replicas restarts, and the operator must learn of that before. But an upgrade must be able to
// go on, so /expendable refuses only if waiting helps.
func TestExpendableNamesTheKeyspacesThatWouldFail(t *testing.T) {
	w := newCluster(t, sim.Config{Seed: 1, Tablets: 2, Replicas: 5}, 5)
	want := func(copies int, wantCaveat, wantError string) {
		t.Helper()
		w.change(w.nodes[0], registry.Command{ChangePolicy: &policy.Change{Policy: policy.Policy{Keyspace: slot.Keyspace{Prefix: "order:"}, Copies: copies}}})
		w.run(3 * time.Second)
		caveat, err := w.expendableBut(w.nodes[0])
		if (caveat == "") != (wantCaveat == "") || !strings.HasPrefix(caveat, wantCaveat) || !strings.HasPrefix(fmt.Sprint(err), wantError) {
			t.Errorf("with W %d: %q, %v; want %q, %s", copies, caveat, err, wantCaveat, wantError)
		}
	}
	want(4, "", "<nil>")
	want(5, `writes of prefix "order:" need all replicas`, "<nil>")
	w.nodes[4].Kill()
	w.run(3 * time.Second)
	want(4, "", `prefix "order:" needs 4 replicas, and 2 tablets would keep fewer`)
	want(3, "", "<nil>")
}

// After the loss of a disk, a new member runs at the old address. The old one cannot be started there.
func TestNoAdviceToStartANodeAtATakenAddress(t *testing.T) {
	w := newRing(t, 1, 3)
	n, old := w.nodes[2], w.nodes[2].Node()
	n.LoseDisk()
	n.Join(w.nodes[0])
	w.until(10*time.Second, "the new member", func() bool { return w.state(n) == registry.Up })
	w.run(2 * time.Second)
	why := strings.Join(w.nodes[0].Core().StatusInfo().Why, "\n")
	if strings.Contains(why, "start") || !strings.Contains(why, "where node "+n.Node().Short()+" runs now") || !strings.Contains(why, "quord remove "+old.Short()) {
		t.Errorf("the status says:\n%s", why)
	}
}
