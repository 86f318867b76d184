package tablet

import (
	"testing"
	"time"

	"github.com/quorddb/quord/internal/base/ident"
	"github.com/quorddb/quord/internal/base/short"
	pb "go.etcd.io/raft/v3/raftpb"
)

// quiescent reports whether all replicas on live nodes are quiescent.
func (w *world) quiescent() bool {
	for _, n := range w.nodes {
		if n.up && n.group != nil && !n.group.Quiescent() {
			return false
		}
	}
	return true
}

// quiescentWorld returns a world with three quiescent replicas, led by node 0, and a client of that node.
func quiescentWorld(t *testing.T, seed uint64) (*world, *client) {
	t.Helper()
	w := grown(t, seed, 3, 3)
	w.targets = nil
	c := w.newClient(0)
	c.guess = 0
	c.expect(":1\r\n", "INCR", key("n"))
	w.until("all rest", w.quiescent)
	return w, c
}

// An idle group has no messages and no ticks. A node has thousands of groups, and nearly all of them are idle at any
// time.
func TestIdleGroupsAreQuiet(t *testing.T) {
	w, c := quiescentWorld(t, 1)
	if w.now > 10*time.Second {
		t.Errorf("it took %v", w.now)
	}
	before := w.sent
	w.pass(short.Choose(time.Hour, time.Minute))
	if w.sent != before {
		t.Errorf("%d messages in an hour", w.sent-before)
	}
	for _, n := range w.nodes {
		if n.tickAt < w.now+time.Hour {
			t.Errorf("node %d wants a tick in %v", n.at, n.tickAt-w.now)
		}
	}
	term := w.leader().group.Term()
	c.expect(":2\r\n", "INCR", key("n"))
	c.expect(bulk(2), "GET", key("n"))
	if w.quiescent() {
		t.Error("it rests while it is used")
	}
	w.until("all rest again", w.quiescent)
	w.mustAgree()
	if got := w.leader().group.Term(); got != term {
		t.Errorf("term %d, it was %d", got, term)
	}
}

// A read wakes a quiescent group and is answered. Then the group quiesces again, without an election.
func TestAReadWakesAQuietGroup(t *testing.T) {
	for seed := uint64(1); seed <= 10; seed++ {
		w, c := quiescentWorld(t, seed)
		w.pass(time.Minute)
		term := w.leader().group.Term()
		for range 5 {
			begun := w.now
			c.expect(bulk(1), "GET", key("n"))
			if took := w.now - begun; took > 20*time.Millisecond {
				t.Errorf("seed %d: the read took %v", seed, took)
			}
			w.until("all rest again", w.quiescent)
			w.pass(time.Duration(w.rng.IntN(5000)) * time.Millisecond)
		}
		if got := w.leader().group.Term(); got != term {
			t.Errorf("seed %d: term %d, it was %d", seed, got, term)
		}
	}
}

// When the node of a quiescent leader dies, the next replica in rank leads at once. It does not wait for a lease that
// expired long ago.
func TestAQuietLeadersDeath(t *testing.T) {
	for seed := uint64(1); seed <= 20; seed++ {
		w, c := quiescentWorld(t, seed)
		w.pass(time.Minute)
		dead := w.now
		w.nodes[0].crash()
		w.until("another leads", func() bool { return w.leader() != nil })
		if took := w.now - dead; took > 150*time.Millisecond {
			t.Errorf("seed %d: %v without a leader", seed, took)
		}
		c.expect(":2\r\n", "INCR", key("n"))
		w.until("those that are left rest", w.quiescent)
		w.nodes[0].restart()
		w.until("and all three, once it has caught up", func() bool { return w.replicasEqual() && w.quiescent() })
		w.mustAgree()
	}
}

// A replica that returns to a quiescent group receives the writes that it missed, even without new requests.
// Otherwise it would never catch up.
func TestAReplicaComesBackToAQuietGroup(t *testing.T) {
	for seed := uint64(1); seed <= 20; seed++ {
		w, c := quiescentWorld(t, seed)
		if seed%2 == 0 {
			w.nodes[2].crash()
		} else {
			w.isolate(2)
		}
		w.pass(2 * time.Second)
		c.expect(":2\r\n", "INCR", key("n"))
		w.until("those that are connected rest", func() bool { return w.nodes[0].group.Quiescent() && w.nodes[1].group.Quiescent() })
		w.pass(time.Minute)
		w.heal()
		w.nodes[2].restart()
		w.until("all are even and rest", func() bool { return w.replicasEqual() && w.quiescent() })
		w.mustAgree()
	}
}

// If the last heartbeat is lost, the follower asks the leader for another one, and the leader is not deposed.
func TestALostLastHeartbeat(t *testing.T) {
	for seed := uint64(1); seed <= 20; seed++ {
		w, c := quiescentWorld(t, seed)
		term := w.leader().group.Term()
		w.hold = func(_, to int, m *message) time.Duration {
			if to == 2 && m.GetType() == pb.MsgHeartbeat && m.ext.quiesce {
				return time.Hour
			}
			return 0
		}
		c.expect(":2\r\n", "INCR", key("n"))
		w.pass(4 * time.Second)
		if w.nodes[2].group.Quiescent() || !w.nodes[1].group.Quiescent() {
			t.Fatalf("seed %d: the replica that did not hear it rests, or the other does not", seed)
		}
		w.hold = nil
		w.until("all rest", w.quiescent)
		if got := w.leader().group.Term(); got != term {
			t.Errorf("seed %d: term %d, it was %d", seed, got, term)
		}
	}
}

// A follower that alone has lost its connection to the leader does not depose it: the other replicas are quiescent
// but know that the leader is alive.
func TestACutOffFollowerOfAQuietGroup(t *testing.T) {
	for seed := uint64(1); seed <= 20; seed++ {
		w, c := quiescentWorld(t, seed)
		term := w.leader().group.Term()
		w.partition([]int{0}, []int{2})
		w.pass(time.Minute)
		if l := w.leader(); l == nil || l.at != 0 || l.group.Term() != term {
			t.Errorf("seed %d: the leader was deposed", seed)
		}
		w.heal()
		c.guess = 0
		c.expect(":2\r\n", "INCR", key("n"))
		w.until("all are even and rest", func() bool { return w.replicasEqual() && w.quiescent() })
	}
}

// A leader steps down while its node stays alive. It is replaced, although its followers are quiescent and still
// connected to it.
func TestAQuietLeaderStepsDown(t *testing.T) {
	for seed := uint64(1); seed <= 20; seed++ {
		w, c := quiescentWorld(t, seed)
		l := w.nodes[0]
		l.do(func() {
			m := newMessage()
			m.kind, m.from, m.to, m.term = pb.MsgAppResp, 3, 1, l.group.Term()+1
			l.must(l.group.Step(l.mono(), nodeID(2), appendMessage(nil, &m.Message, m.ext)))
		})
		down := w.now
		w.until("it has stepped down", func() bool { return !l.group.Leading() })
		w.until("one leads", func() bool { return w.leader() != nil })
		if took := w.now - down; took > 3*time.Second {
			t.Errorf("seed %d: %v without a leader", seed, took)
		}
		c.expect(":2\r\n", "INCR", key("n"))
		w.until("all rest", w.quiescent)
	}
}

// Keys expire in a quiescent tablet too.
func TestExpiryInAQuietGroup(t *testing.T) {
	w, c := quiescentWorld(t, 1)
	c.expect("+OK\r\n", "SET", key("short"), "x", "PX", "60000")
	w.until("all rest", w.quiescent)
	keys := w.nodes[0].group.Keys()
	w.pass(50 * time.Second)
	if got := w.nodes[0].group.Keys(); got != keys || !w.quiescent() {
		t.Fatalf("%d keys of %d after 50 s; at rest: %t", got, keys, w.quiescent())
	}
	w.pass(12 * time.Second)
	if got := w.nodes[0].group.Keys(); got != keys-1 {
		t.Errorf("%d keys of %d after 62 s", got, keys)
	}
}

// A single replica sends no last heartbeat, but it quiesces too.
func TestALoneReplicaRests(t *testing.T) {
	w := grown(t, 1, 1, 1)
	c := w.newClient(0)
	c.expect(":1\r\n", "INCR", key("n"))
	w.until("it rests", w.quiescent)
	if n := w.nodes[0]; n.group.Tick(w.now, 0, func(ident.NodeID) bool { return true }) != Never {
		t.Error("it wants a tick")
	}
	w.pass(time.Hour)
	c.expect(":2\r\n", "INCR", key("n"))
	w.until("it rests again", w.quiescent)
}
