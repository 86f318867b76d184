package tablet

import (
	"testing"
	"time"

	pb "go.etcd.io/raft/v3/raftpb"
)

// mustNotAcknowledge sends a write to node 0, which reaches no other voter, and fails if the write gets a reply.
func (w *world) mustNotAcknowledge() {
	w.Helper()
	leader, write := w.nodes[0], &countingWaiter{}
	last := leader.group.log.last
	leader.ask(1, write, "SET", key("a"), "new")
	w.pass(300 * time.Millisecond)
	if leader.group.log.last == last {
		w.fatalf("the leader has not taken the write: the test checks nothing")
	}
	if write.done > 0 {
		w.fatalf("a write is acknowledged that only one of three voters has")
	}
}

// An entry that the leader has only sent is on one disk, and would be lost with it.
func TestASentEntryIsNotCommitted(t *testing.T) {
	w, _ := leased(t, 1)
	w.isolate(0)
	w.mustNotAcknowledge()
}

// A learner never votes, so the next leader may lack an entry that only the leader and a learner have.
func TestALearnerMakesNoMajority(t *testing.T) {
	w := grown(t, 1, 4, 3)
	leader, learner := w.nodes[0].group, w.addLearner(3)
	w.partition([]int{0, 3}, []int{1, 2})
	w.mustNotAcknowledge()
	if learner.log.last != leader.log.last {
		t.Error("the learner lacks the write: the test checks nothing")
	}
}

// addLearner adds a learner on a node, and waits until it has caught up. The leader then plans no further change.
func (w *world) addLearner(at int) *Group {
	w.Helper()
	n, leader := w.nodes[at], w.nodes[0].group
	w.targets = append(w.targets, at)
	w.until("the leader has a learner", func() bool { _, ok := leader.Descriptor().Find(n.id); return ok })
	w.targets = nil
	w.until("the learner has caught up", func() bool { return n.group != nil && w.replicasEqual() })
	w.pass(time.Second)
	if r, _ := leader.Descriptor().Find(n.id); r.Role != Learner {
		w.fatalf("node %d is no learner: the test checks nothing", at)
	}
	return n.group
}

// A leader repeats a change of the replicas if its first proposal takes long. The repetition must not undo later
// changes: here it would take the vote from a replica that majorities already count.
func TestARepeatedChangeOfReplicasIsSkipped(t *testing.T) {
	w := grown(t, 1, 4, 3)
	leader, id := w.nodes[0], w.addLearner(3).Replica()
	g := leader.group
	change := &pb.ConfChangeV2{
		Changes: []*pb.ConfChangeSingle{{Type: pb.ConfChangeAddLearnerNode.Enum(), NodeId: &id}}, Context: g.Descriptor().Append(nil),
	}
	w.targets = []int{0, 1, 3}
	w.until("the learner has replaced a voter", w.settled)
	w.targets = nil
	want, last := g.Descriptor().String(), g.log.last
	leader.do(func() { leader.must(g.proposeMembership(change)) })
	w.until("the repetition is applied", func() bool { return g.Applied() > last })
	if got := g.Descriptor().String(); got != want {
		t.Errorf("an old change of replicas is applied again: %s becomes %s", want, got)
	}
}
