package tablet

import (
	"strings"
	"testing"
	"time"

	"github.com/quorddb/quord/internal/base/short"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/replica/statemachine"
	pb "go.etcd.io/raft/v3/raftpb"
)

// propose proposes one SET as the node number of a request, and returns the outcome.
func (n *node) propose(number uint64, value string, w Waiter) request.Outcome {
	id := statemachine.RequestID{Node: nodeID(60), Boot: 1, Number: number, Low: 1}
	return n.group.Write(n.w.now, writeOf(id, []request.Command{words("SET", key("k"), value)}, w), Fullness{})
}

func TestWritesOfOneTurnShareAMessage(t *testing.T) {
	w := grown(t, 3, 3, 3)
	w.until("no replica lacks an earlier entry", w.replicasEqual)
	leader, messages, entries := w.leader(), 0, 0
	w.hold = func(_, to int, m *message) time.Duration {
		if m.kind == pb.MsgApp && len(m.Entries) > 0 && to == (leader.at+1)%3 {
			messages++
			entries += len(m.Entries)
		}
		return 0
	}
	const writes = 100
	answers := &countingWaiter{}
	leader.do(func() {
		for i := range uint64(writes) {
			if o := leader.propose(i+1, "v", answers); o != request.Accepted {
				w.fatalf("write %d: outcome %d", i, o)
			}
		}
	})
	w.until("all are answered", func() bool { return answers.done == writes })
	if messages != 1 || entries != writes {
		t.Errorf("%d writes reached another replica as %d entries in %d messages", writes, entries, messages)
	}
}

// A leader without a majority takes a bounded number of bytes. When the others are back, it commits them and takes more.
func TestUncommittedWritesAreBounded(t *testing.T) {
	short.Skip(t, short.Size)
	w := grown(t, 4, 3, 3)
	leader, answers, value := w.leader(), &countingWaiter{}, strings.Repeat("x", 8<<20)
	w.mute = true
	w.isolate(leader.at)
	accepted := uint64(0)
	for range 2 * maxUncommitted / len(value) {
		leader.do(func() {
			if leader.propose(accepted+1, value, answers) == request.Accepted {
				accepted++
			}
		})
		w.pass(time.Millisecond)
	}
	if size := int(accepted) * len(value); size < maxUncommitted/2 || size > maxUncommitted+maxAppend+len(value) {
		t.Errorf("%d bytes were accepted, and the limit is %d", size, maxUncommitted)
	}
	if o := leader.group.propose(&statemachine.Entry{Kind: statemachine.Split}); o != request.QueueFull {
		t.Errorf("a split behind entries that the library refuses: outcome %d, want %d", o, request.QueueFull)
	}
	w.heal()
	w.until("all are answered", func() bool { return answers.done == int(accepted) })
	leader.do(func() {
		if o := leader.propose(accepted+1, "v", answers); o != request.Accepted {
			t.Errorf("after all others: outcome %d", o)
		}
	})
	w.until("it is answered", func() bool { return answers.done == int(accepted)+1 })
}
