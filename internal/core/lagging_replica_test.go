package core_test

import (
	"testing"
	"time"

	"github.com/quorddb/quord/internal/base/ident"
	"github.com/quorddb/quord/internal/cluster/wire"
	"github.com/quorddb/quord/internal/core"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/sim"
)

// A client writes through a node whose replica hears nothing from the leader. A session read there must not return the
// value from before the write.
func TestASessionReadWaitsForTheOwnWrite(t *testing.T) {
	w := newCluster(t, sim.Config{Seed: 1, Tablets: 1}, 3)
	leader, n := w.Leader(0), w.Follower(0)
	w.must(n, "SET", "k", "old")
	w.Sever(leader, n)
	w.run(2 * time.Second)
	w.must(n, "SET", "k", "new")
	if n.Core().Replica(0).Applied() >= leader.Core().Replica(0).Applied() {
		t.Fatal("the replica has the write: the test checks nothing")
	}
	c := n.AskAt(request.Level{Kind: request.Session}, "GET", "k")
	w.answered(10*time.Second, c)
	if c.Reply() != "$3\r\nnew\r\n" {
		t.Errorf("a session read misses the client's own write: %q", c.Reply())
	}
}

// A replica that is cut off answers stale reads only for the age that the client allows.
func TestAStaleReadKeepsItsAge(t *testing.T) {
	const age = 3 * time.Second
	w := newCluster(t, sim.Config{Seed: 1, Tablets: 1}, 3)
	n := w.Follower(0)
	w.must(n, "SET", "k", "v")
	w.run(time.Second)
	w.must(n, "GET", "k")
	w.Split(n)
	answers := func() bool {
		c := n.AskAt(request.Level{Kind: request.Stale, Age: age}, "GET", "k")
		w.answered(10*time.Second, c)
		return c.OK()
	}
	if !answers() {
		t.Fatal("a stale read fails although the replica is young enough")
	}
	w.run(age + time.Second)
	if answers() {
		t.Error("a stale read is answered by a replica that is older than its age")
	}
}

// A node has yet to apply a split, and hears from the leader of the new tablet. It must not create a replica of that
// tablet, because it would apply the old entries of the whole tablet over that replica's data.
func TestNoReplicaOfAHalfBesideTheWhole(t *testing.T) {
	const upper, heartbeatType = 8192, 8
	w := newCluster(t, sim.Config{Seed: 1, Tablets: 1}, 3)
	leader, n := w.Leader(0), w.Follower(0)
	from, to := leader.Core().Replica(0).Replica(), n.Core().Replica(0).Replica()
	out := wire.NewOutbox()
	out.Raft(n.Node(), upper, false, []byte{heartbeatType, 0, byte(from), byte(to), 9, 0, 0, 0, 0, 0, 0})
	out.BeforeSync(func(_ ident.NodeID, frame []byte) {
		n.Do(func(c *core.Core) { w.receive(c, leader.Node(), frame) })
	})
	if n.Core().Replica(upper) != nil {
		t.Error("the node has two replicas with the same slots")
	}
}
