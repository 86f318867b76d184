package tablet

import (
	"errors"
	"testing"
	"time"
)

// alter makes a replica's state differ from that of the others, as if it had evaluated a command differently.
func (n *node) alter(by uint32) {
	n.w.altered = true
	n.do(func() { n.group.head.state.Changes ^= by })
}

// diverged reports whether a replica has stopped because a majority has other data.
func (n *node) diverged() bool {
	return n.group.Stuck() && errors.Is(n.group.Corruption(), ErrDiverged)
}

// While a tablet is written, its replicas are compared about once a second, and a healthy one never stops.
func TestReplicasAreComparedWhileWritesGoOn(t *testing.T) {
	w := grown(t, 1, 3, 3)
	c := w.newClient(0)
	l, compared := w.leader(), map[uint64]bool{}
	for end := w.now + 20*time.Second; w.now < end; {
		c.expect("+OK\r\n", "SET", key("a"), "b")
		if at := &l.group.compare; at.decided && len(at.answers) == 2 && !at.differs() {
			compared[at.index] = true
		}
	}
	if len(compared) < 15 {
		t.Errorf("%d comparisons in 20 s", len(compared))
	}
	w.mustAgree()
}

// Whichever replica differs from a majority stops, once writes have ended and while they go on. The others continue.
func TestTheOddReplicaStops(t *testing.T) {
	for odd := range 3 {
		// The pause after each write of a client; without one, there is a single write.
		for _, pause := range []time.Duration{0, time.Microsecond, 50 * time.Millisecond} {
			w := grown(t, uint64(odd+1), 3, 3)
			w.targets = nil
			c := w.newClient(0)
			n := w.nodes[odd]
			n.alter(1)
			c.expect("+OK\r\n", "SET", key("a"), "b")
			for end := w.now + 3*time.Second; pause > 0 && !n.diverged(); w.pass(pause) {
				if w.now > end {
					t.Fatalf("node %d goes on for 3 s of writes", odd)
				}
				c.do("SET", key("a"), "b")
			}
			w.until("it stops", n.diverged)
			if g := n.group; g.Leading() {
				n.do(func() { g.HandOver(n.mono(), n.live) })
			}
			c.expect("+OK\r\n", "SET", key("a"), "c")
			w.pass(5 * time.Second)
			for _, o := range w.nodes {
				if o != n && (o.group.Stuck() || o.group.Disputed()) {
					t.Errorf("node %d: stuck %t, disputed %t", o.at, o.group.Stuck(), o.group.Disputed())
				}
			}
			// A restart forgets the verdict, but not the difference.
			n.store.Checkpoint() // otherwise the replica evaluates the command again
			n.crashKeeping(nil)
			n.restart()
			w.until("it takes part again", func() bool {
				return n.group != nil && !n.group.Stuck() && n.group.Applied() == w.leader().group.Applied()
			})
			c.expect("+OK\r\n", "SET", key("a"), "d")
			w.until("it stops again", n.diverged)
		}
	}
}

// A learner has no say, but must not become a voter with other data.
func TestALearnerThatDiffersStops(t *testing.T) {
	w := grown(t, 1, 2, 1)
	l, n := w.nodes[0], w.nodes[1]
	w.targets = []int{0, 1}
	w.until("a learner with data", func() bool { return n.group != nil && n.group.Initialized() })
	w.targets = nil
	if r, _ := l.group.Descriptor().Replica(n.group.Replica()); r.Role != Learner {
		t.Fatal("it is no learner any more")
	}
	n.alter(1)
	w.newClient(0).expect("+OK\r\n", "SET", key("a"), "b")
	w.until("it stops", n.diverged)
	if l.group.Stuck() || l.group.Disputed() {
		t.Errorf("the only voter: stuck %t, disputed %t", l.group.Stuck(), l.group.Disputed())
	}
}

// If no two of three replicas are equal, all of them go on, and the leader reports it. The report ends when the replicas
// agree again. The tablet becomes quiescent nevertheless.
func TestThreeReplicasThatDifferGoOn(t *testing.T) {
	w := grown(t, 1, 3, 3)
	w.targets = nil
	c, l := w.newClient(0), w.leader()
	w.nodes[1].alter(1)
	w.nodes[2].alter(2)
	c.expect("+OK\r\n", "SET", key("a"), "b")
	w.until("the leader reports it", l.group.Disputed)
	w.until("all rest", w.quiescent)
	for _, n := range w.nodes {
		if n.group.Stuck() {
			t.Errorf("node %d is stuck", n.at)
		}
	}
	for _, n := range w.nodes {
		n.do(func() { n.group.head.state.Changes = l.group.head.state.Changes })
	}
	c.expect("+OK\r\n", "SET", key("a"), "c")
	w.until("it reports nothing", func() bool { return !l.group.Disputed() })
}
