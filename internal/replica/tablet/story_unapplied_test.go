package tablet

import (
	"testing"
	"time"

	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/replica/statemachine"
	"github.com/quorddb/quord/internal/storage/kv"
	pb "go.etcd.io/raft/v3/raftpb"
)

// unappliedWrite returns a follower that has an acknowledged write of key a in its log, and the write's index. The
// follower has not learned that the write is committed.
func unappliedWrite(t *testing.T) (follower *node, index uint64) {
	t.Helper()
	w, c := leased(t, 1)
	w.until("all replicas have applied the old value", w.replicasEqual)
	follower, index = w.nodes[1], w.nodes[0].group.log.last+1
	w.hold = func(from, to int, m *message) time.Duration {
		if from == 0 && (to == 2 || m.commit >= index) {
			return time.Hour
		}
		return 0
	}
	c.expect("+OK\r\n", "SET", key("a"), "new")
	if g := follower.group; g.log.last != index || g.Applied() >= index {
		w.fatalf("the write is not the follower's unapplied entry %d: the test checks nothing", index)
	}
	return follower, index
}

// A quorum read must wait for a write that its replicas have only in their logs, because a client may have its reply.
func TestAPositionNamesAnUnappliedWrite(t *testing.T) {
	follower, index := unappliedWrite(t)
	pending := func(name string) uint64 {
		keys := statemachine.NewReadSet([]request.Command{words("GET", key(name))})
		p, _ := follower.group.Position(&keys)
		return p.Pending
	}
	if got := pending("a"); got != index {
		t.Errorf("a quorum read would miss the acknowledged write: entry %d is pending, want %d", got, index)
	}
	if got := pending("b"); got != 0 {
		t.Errorf("a read of another key waits for entry %d", got)
	}
}

// The only surviving copy of a tablet may have an acknowledged write only in its log. A recovery must find it there.
func TestACopyIncludesAnUnappliedWrite(t *testing.T) {
	follower, index := unappliedWrite(t)
	follower.crash()
	var last uint64
	follower.must(follower.store.Groups(func(log kv.Group) error {
		c, _, err := Inspect(follower.store, log)
		last = c.Last.Index
		return err
	}))
	if last != index {
		t.Errorf("a recovery would drop the acknowledged write: the copy ends at entry %d, want %d", last, index)
	}
}

// A new leader has an acknowledged write in its log, and learns that it is committed only with an entry of its own term.
// Until then it must answer no read, although its heartbeats are answered.
func TestANewLeaderDoesNotReadBeforeAnUnappliedWrite(t *testing.T) {
	next, _ := unappliedWrite(t)
	w := next.w
	w.nodes[0].crash()
	w.hold = func(_, _ int, m *message) time.Duration {
		if m.GetType() == pb.MsgApp {
			return time.Hour
		}
		return 0
	}
	w.until("the follower is elected", next.group.Leading)
	for range 100 {
		read := next.read("a")
		w.pass(10 * time.Millisecond)
		if read.done > 0 {
			t.Fatalf("a new leader reads before it has applied the acknowledged write: %q", read.reply)
		}
	}
}
