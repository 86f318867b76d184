package tablet

import (
	"testing"
	"time"

	pb "go.etcd.io/raft/v3/raftpb"
)

// splitInTwo returns the world of the upper half when all its replicas exist, and the index of an entry before the split.
func splitInTwo(t *testing.T) (upper *world, before uint64) {
	t.Helper()
	w, upper, _ := newSplitWorld(t, 1, 3, 3)
	before = w.nodes[0].group.Applied()
	w.keepSplitting()
	w.until("the upper half has a leader", w.isSplit)
	w.pass(50 * time.Millisecond)
	return upper, before
}

// Versions of keys are positions in the log. If they began again in a new tablet, WATCH would miss changes.
func TestTheNewHalfContinuesThePositions(t *testing.T) {
	upper, before := splitInTwo(t)
	if at := upper.leader().group.Applied(); at <= before {
		t.Errorf("positions repeat after a split: the new tablet is at entry %d, the old one was at %d", at, before)
	}
}

// The leader that was split gets the votes in the new tablet at once. Any other candidate must wait for the end of that
// leader's lease.
func TestTheNewHalfKeepsThePromiseToItsLeader(t *testing.T) {
	upper, _ := splitInTwo(t)
	candidate, voter := upper.nodes[1], upper.nodes[2]
	term := voter.group.Term()
	m := newMessage()
	m.kind, m.from, m.to, m.term = pb.MsgVote, candidate.group.Replica(), voter.group.Replica(), term+1
	m.index, m.logTerm = voter.group.log.last, term
	voter.do(func() {
		voter.must(voter.group.Step(voter.mono(), candidate.id, appendMessage(nil, &m.Message, m.ext)))
	})
	upper.until("the request is handled", func() bool { return !voter.busy })
	if voter.group.Term() != term {
		t.Error("a voter of the new tablet follows another candidate within its leader's lease")
	}
}
