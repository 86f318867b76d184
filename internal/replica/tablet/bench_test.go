package tablet

import (
	"testing"

	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/replica/statemachine"
	pb "go.etcd.io/raft/v3/raftpb"
)

// BenchmarkDecode decodes a replicated SET as a follower does: the Raft message, then its log entry.
func BenchmarkDecode(b *testing.B) {
	e := statemachine.Entry{Kind: statemachine.Write, ID: statemachine.RequestID{Node: nodeID(1), Boot: 1 << 60, Number: 9000, Low: 8990}, Time: worldStart, Seed: 1 << 50, MaxValue: 1 << 29}
	e.Commands = []request.Command{words("SET", "key:000000001234", string(make([]byte, 100)))}
	m := newMessage()
	m.kind, m.from, m.to, m.term, m.logTerm, m.index, m.commit = pb.MsgApp, 1, 2, 5, 5, 90_000, 89_999
	m.Entries = []*pb.Entry{newEntry(90_001, 5, pb.EntryNormal, e.Encode())}
	encoded := appendMessage(nil, &m.Message, extension{sent: 1 << 40})
	space := new(statemachine.CommandBuffer)
	b.ReportAllocs()
	for b.Loop() {
		m, err := decodeMessage(encoded)
		if err != nil {
			b.Fatal(err)
		}
		if _, err := statemachine.DecodeEntry(m.Entries[0].GetData(), space); err != nil {
			b.Fatal(err)
		}
	}
}
