package ring

import (
	"slices"
	"testing"
	"time"

	"github.com/quorddb/quord/internal/base/ident"
	"github.com/quorddb/quord/internal/base/short"
)

// Far nodes start together, as after a power failure. Each step of a token takes a round trip, during which it answers Busy. The
// tokens must not keep each other from finding their successors for minutes.
func TestFarNodesFindTheirSuccessorsSoon(t *testing.T) {
	const roundTrip, nodes, tokens = time.Second, 4, 17
	seeds := short.Choose(uint64(12), 4)
	var total time.Duration
	for seed := range seeds {
		w := newWorld(t, LAN(), seed)
		w.delay = func(_, _ ident.NodeID) time.Duration { return roundTrip / 2 }
		for n := 1; n <= nodes; n++ {
			var places []ID
			for range tokens {
				places = append(places, w.randomID())
			}
			r := w.node(nodeID(n), places...)
			r.SetRoundTrip(roundTrip)
			enter := func() error { return r.Join(w.now, []ident.NodeID{nodeID(1)}) }
			if n == 1 {
				enter = func() error { return r.Create(w.now) }
			}
			if err := enter(); err != nil {
				t.Fatal(err)
			}
			w.collect(nodeID(n))
		}
		for !w.ordered(nodes*tokens) && w.now < 10*time.Minute {
			w.run(time.Second)
		}
		total += w.now
	}
	if mean := total / time.Duration(seeds); mean > 65*roundTrip {
		t.Errorf("the tokens need %v on average to find their successors", mean)
	}
}

// ordered reports whether the ring has so many members, and each has the next one as its successor.
func (w *world) ordered(members int) bool {
	all := w.members()
	for i, t := range all {
		r := w.rings[t.Node]
		if r.successor(r.member(t.ID)) != all[(i+1)%len(all)] {
			return false
		}
	}
	return len(all) == members
}

// A token notifies its successor also if the closer token that it asks answers with a list that is out of order.
func TestADisorderedAnswerDoesNotSilenceAToken(t *testing.T) {
	w := newWorld(t, LAN(), 1)
	w.ring(10, 20, 30, 40)
	asker, successor := w.rings[nodeID(10)].members[0], nodeID(30)
	asker.list = asker.list[1:]
	disordered, notified := 0, 0
	w.trace = func(from, to ident.NodeID, m *Message) {
		switch {
		case from == nodeID(20) && to == nodeID(10) && m.Kind == State:
			slices.Reverse(m.List)
			disordered++
		case from == nodeID(10) && to == successor && m.Kind == Notify:
			notified++
		}
	}
	w.run(10 * w.cfg.StabilizeEvery)
	if disordered == 0 || notified == 0 {
		t.Errorf("%d answers were out of order, and the successor was notified %d times", disordered, notified)
	}
}
