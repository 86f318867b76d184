package core_test

import (
	"testing"
	"time"

	"github.com/quorddb/quord/internal/cluster/registry"
	"github.com/quorddb/quord/internal/core"
	"github.com/quorddb/quord/internal/sim"
)

// usage returns how much a node uses of a bounded resource.
func usage(n *sim.Machine, name string) int {
	for _, u := range n.Core().Footprint() {
		if u.Name == name {
			return u.Size
		}
	}
	panic("no such resource: " + name)
}

func forwarded(n *sim.Machine) int { return usage(n, "forwarded requests of other nodes") }

// The link between two nodes is broken, but other nodes reach both. Every key stays available through every node.
// Without forwarding, each of the two would fail requests for keys that the other one leads.
func TestOneBrokenLink(t *testing.T) {
	for _, size := range []int{3, 5} {
		for seed := range uint64(*worlds) {
			w := newRing(t, 240+seed, size)
			load := w.Load(w.nodes[:3]...)
			a, b := w.nodes[0], w.nodes[1]
			w.Sever(a, b)
			w.run(3 * time.Second)
			for tab := range slots.Tablets() {
				for _, n := range w.nodes {
					begun := w.Now()
					w.must(n, "SET", key(tab), "v")
					w.must(n, "GET", key(tab))
					if took := w.Now() - begun; took > 100*time.Millisecond {
						t.Errorf("%d nodes: a request to %s took %v for tablet %d", size, n.Name(), took, tab)
					}
				}
			}
			if n := forwarded(a) + forwarded(b); n > 0 {
				t.Errorf("%d relays exist without a request to forward", n)
			}
			w.run(5 * time.Second)
			w.Heal()
			w.run(5 * time.Second)
			load.Stop()
			w.settled(time.Minute)
			load.Check()
			if load.Uncertain+load.Refused > 0 {
				t.Errorf("%d nodes, seed %d: %d ok, %d uncertain, %d refused", size, seed, load.OK, load.Uncertain, load.Refused)
			}
			for _, n := range w.nodes {
				if forwarded(n) > 0 {
					t.Errorf("%s still holds %d relays", n.Name(), forwarded(n))
				}
			}
		}
	}
}

// The network splits into two parts, and one node reaches both. Each key that has a majority in one part is available
// through every node. This includes a former leader that has not noticed its replacement and would otherwise fail
// requests until the split ends.
func TestABridgeReachesBothParts(t *testing.T) {
	led := 0
	for seed := range uint64(2 * *worlds) {
		w := newRing(t, 700+seed, 6)
		these, bridge, those := w.nodes[:2], w.nodes[2], w.nodes[3:]
		for _, a := range these {
			for _, b := range those {
				w.Sever(a, b)
			}
		}
		w.run(6 * time.Second)
		for tab := range slots.Tablets() {
			for _, n := range []*sim.Machine{bridge, these[0], these[1], those[0], those[1], those[2]} {
				if g := n.Core().Replica(tab); g != nil && g.Leading() && w.Leader(tab) != n {
					led++
				}
				for range 2 {
					w.must(n, "SET", key(tab), "v")
					begun := w.Now()
					w.must(n, "GET", key(tab))
					if took := w.Now() - begun; took > 200*time.Millisecond {
						t.Errorf("seed %d: a request to %s took %v for tablet %d", seed, n.Name(), took, tab)
					}
				}
			}
		}
		w.Heal()
		w.settled(time.Minute)
	}
	if led == 0 {
		t.Error("no replaced leader still leads: the test proves little")
	}
}

// A leader dies while requests are forwarded to it around a broken link. The forwarding node reports that at once, and
// the requests succeed after the next election. Each increment is applied once.
func TestLeaderDiesBehindABrokenLink(t *testing.T) {
	for seed := range uint64(2 * *worlds) {
		w := newRing(t, 500+seed, 5)
		taker := w.nodes[0]
		victim := w.leaderElsewhere(taker)
		for tab := range slots.Tablets() {
			w.must(taker, "SET", key(tab), "0")
		}
		w.Sever(taker, victim)
		w.run(3 * time.Second)
		for tab := range slots.Tablets() {
			w.must(taker, "INCR", key(tab))
		}
		var calls []*sim.Call
		for range 8 {
			for tab := range slots.Tablets() {
				calls = append(calls, taker.Ask("INCR", key(tab)), taker.Ask("GET", key(tab)))
			}
			w.run(200 * time.Microsecond)
		}
		killed := w.Now()
		victim.Kill()
		w.answered(10*time.Second, calls...)
		if took := w.Now() - killed; took > 900*time.Millisecond {
			t.Errorf("seed %d: the last request ended %v after the leader's death", seed, took)
		}
		for i, c := range calls {
			if !c.OK() {
				t.Errorf("seed %d: request %d: %s", seed, i, c.Reply())
			}
		}
		for tab := range slots.Tablets() {
			if got := w.must(taker, "GET", key(tab)); got != "$1\r\n9\r\n" {
				t.Errorf("seed %d: tablet %d: %q after 9 increments", seed, tab, got)
			}
		}
	}
}

// The leader of the system group cannot reach a node that other members reach. The registry must not change. If it
// marked the node down and up in turn, the node's replicas would be copied around and its clients be interrupted.
func TestRegistryDoesNotFlap(t *testing.T) {
	for _, size := range []int{3, 5} {
		w := newRing(t, 270, size)
		lead := w.Leader(core.System)
		other := w.nodes[0]
		if other == lead {
			other = w.nodes[1]
		}
		before := lead.Core().Membership().Registry().Revision()
		w.Sever(lead, other)
		w.run(30 * time.Second)
		if n := w.Leader(core.System).Core().Membership().Registry().Revision() - before; n > 0 {
			t.Errorf("%d nodes: the registry changed %d times in 30 s", size, n)
		}
		// When the node dies, no member sees it, and it is marked down as fast as any other.
		other.Kill()
		w.until(5*time.Second, "the dead node marked down", func() bool { return w.state(other) == registry.Down })
		// After its restart it is marked up, although the leader still cannot reach it.
		other.Start()
		w.until(10*time.Second, "the returned node marked up", func() bool { return w.state(other) == registry.Up })
		w.Heal()
		w.settled(time.Minute)
	}
}
