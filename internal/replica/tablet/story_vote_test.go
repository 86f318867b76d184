package tablet

import (
	"fmt"
	"testing"

	pb "go.etcd.io/raft/v3/raftpb"
)

// A replica that has voted in a term and then installs a snapshot of the same term keeps its vote. If it forgot the
// vote, it could vote for a second candidate in that term: two leaders would acknowledge different writes at the same
// place of the log, and a client would lose one of them.
func TestASnapshotKeepsTheVoteOfItsTerm(t *testing.T) {
	for _, c := range []struct {
		name  string
		chunk int
	}{{"in one write", 1 << 20}, {"staged and moved", 100}} {
		t.Run(c.name, func(t *testing.T) {
			w := grown(t, 11, 3, 3)
			w.targets, w.chunk = nil, c.chunk
			w.truncateAt(20)
			w.nodes[0].crash()
			w.until("one of the others was elected", func() bool { return w.leader() != nil })
			leader := w.leader()
			voter := w.nodes[3-leader.at]
			term, vote := leader.group.Term(), leader.group.Replica()
			w.nodes[0].restart()
			w.isolate(voter.at)
			client := w.newClient(leader.at)
			for i := range 100 {
				client.expect(fmt.Sprintf(":%d\r\n", i+1), "INCR", key("n"))
			}
			before := w.installed
			w.heal()
			w.until("the voter has installed a snapshot", func() bool { return w.installed > before && w.replicasEqual() && !voter.busy })

			hard := voter.group.Log().Hard
			if leader.group.Term() != term || hard.Term != term {
				t.Fatalf("term %d at the leader and %d at the voter, want %d: the test checks nothing", leader.group.Term(), hard.Term, term)
			}
			if hard.Vote != vote {
				t.Errorf("the replica voted for replica %d in term %d; after the snapshot its vote is %d", vote, term, hard.Vote)
			}
			if voter.grants(w.nodes[0].group.Replica(), term) {
				t.Errorf("the replica votes for a second candidate in term %d", term)
			}
		})
	}
}

// grants reports whether the node's replica votes for a candidate that asks in this term and has a longer log. The
// request is marked as a leadership transfer, so that no lease prevents the vote.
func (n *node) grants(candidate, term uint64) bool {
	g, kind := n.group, pb.MsgVote
	to, last := g.Replica(), g.log.last+10
	n.must(g.Step(n.mono(), n.w.nodes[0].id, appendMessage(nil, &pb.Message{
		Type: &kind, From: &candidate, To: &to, Term: &term, LogTerm: &term, Index: &last, Context: []byte(campaignTransfer),
	}, extension{})))
	n.late = nil
	turn := Turn{Out: (*nodeOutbox)(n), Now: n.mono()}
	n.must(g.Ready(&turn))
	n.apply(&turn)
	turn.Applied()
	turn.BeginSync()
	turn.Persisted()
	for _, p := range n.late {
		if m, err := decodeMessage(p.encoded); err == nil && m.GetType() == pb.MsgVoteResp && !m.GetReject() {
			return true
		}
	}
	return false
}
