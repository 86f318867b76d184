package tablet

import (
	"strings"
	"testing"

	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/replica/statemachine"
	pb "go.etcd.io/raft/v3/raftpb"
)

// A leader sends a follower a whole window for each of its turns, and the other follower commits it. The follower applies less in a turn,
// so its memory would grow as long as the clients write.
func TestAFollowerTakesNoMoreThanItCanApply(t *testing.T) {
	const entrySize, entries = 512 << 10, 100
	w := grown(t, 1, 3, 3)
	leader := w.leader()
	n := w.nodes[(leader.at+1)%3]
	g, value := n.group, strings.Repeat("v", entrySize)
	first := g.log.last
	sent, most := first, 0
	turn := Turn{Out: nowhere{}}
	for range 10 * entries {
		for ; sent < first+entries && sent-g.log.last < maxInflightBytes/entrySize; sent++ {
			e := statemachine.Entry{
				Kind: statemachine.Write, ID: statemachine.RequestID{Node: nodeID(50), Boot: 1, Number: sent, Low: sent}, MaxValue: 1 << 20,
				Commands: []request.Command{words("SET", key("a"), value)},
			}
			m := newMessage()
			m.kind, m.from, m.to, m.term = pb.MsgApp, leader.group.replica, g.replica, g.term
			m.index, m.logTerm, m.commit = sent, g.term, sent+1
			m.Message.Entries = []*pb.Entry{newEntry(sent+1, g.term, pb.EntryNormal, e.Encode())}
			n.must(g.Step(n.mono(), leader.id, appendMessage(nil, &m.Message, extension{})))
		}
		if !g.HasWork() {
			break
		}
		turn.Reset(n.mono())
		n.must(g.Ready(&turn))
		n.write(&turn.Write)
		most = max(most, g.log.bytes+g.inflow.bytes)
		turn.BeginSync()
		n.apply(&turn)
		turn.Applied()
		turn.Persisted()
	}
	if most > maxUnapplied+maxWaitingBytes {
		t.Errorf("the follower has held %d bytes of entries", most)
	}
	if g.Applied() != first+entries {
		t.Errorf("the follower has applied %d of %d entries", g.Applied()-first, entries)
	}
}
