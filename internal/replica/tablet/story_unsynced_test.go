package tablet

import (
	"testing"
	"time"

	pb "go.etcd.io/raft/v3/raftpb"
)

// A candidate gets the votes of both other replicas while its own term is not on disk. If it led, it could forget the term in a crash, and
// lead it again with other entries.
func TestACandidateLeadsOnlyWithItsTermOnDisk(t *testing.T) {
	w := grown(t, 1, 3, 3)
	w.pass(3 * time.Second)
	n := w.nodes[1]
	g := n.group
	turn := Turn{Out: (*nodeOutbox)(n)}
	step := func(from *node, kind pb.MessageType) {
		m := newMessage()
		m.kind, m.from, m.to, m.term = kind, from.group.Replica(), g.Replica(), g.Term()
		n.must(g.Step(n.mono(), from.id, appendMessage(nil, &m.Message, extension{})))
	}
	take := func() {
		turn.Reset(n.mono())
		n.must(g.Ready(&turn))
		n.apply(&turn)
		turn.Applied()
	}
	turn.BeginSync() // of an earlier turn
	step(w.nodes[0], pb.MsgTimeoutNow)
	take()
	step(w.nodes[0], pb.MsgVoteResp)
	step(w.nodes[2], pb.MsgVoteResp)
	for range 2 {
		if take(); g.Leading() || g.HasWork() {
			t.Fatal("the candidate goes on before its term is on disk")
		}
		turn.Persisted()
		turn.BeginSync()
	}
	if take(); !g.Leading() {
		t.Error("the candidate does not lead after its sync")
	}
}

// WAIT 2 promises three copies on disk. A leader answers a write that both followers have, while its own sync is still under way.
func TestWaitCountsTheLeaderOnlyAfterItsSync(t *testing.T) {
	w := grown(t, 1, 3, 3)
	w.pass(3 * time.Second)
	n := w.leader()
	g := n.group
	turn := Turn{Out: nowhere{}}
	n.propose(1, "v", new(countingWaiter))
	turn.Reset(n.mono())
	n.must(g.Ready(&turn))
	turn.BeginSync()
	n.apply(&turn)
	turn.Applied()
	for _, from := range w.nodes {
		if from != n {
			m := newMessage()
			m.kind, m.from, m.to, m.term, m.index = pb.MsgAppResp, from.group.Replica(), g.Replica(), g.Term(), g.log.last
			n.must(g.Step(n.mono(), from.id, appendMessage(nil, &m.Message, extension{})))
		}
	}
	before := g.StoredBy(g.log.last)
	turn.Persisted()
	if after := g.StoredBy(g.log.last); before != 1 || after != 2 {
		t.Errorf("WAIT counts %d replicas before the leader's sync and %d after it, want 1 and 2", before, after)
	}
}
