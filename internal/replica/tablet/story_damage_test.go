package tablet

import (
	"strings"
	"testing"
	"time"

	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/redis/record"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/replica/statemachine"
	pb "go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"
)

// ask proposes a write directly to the group, with a given serial number.
func (n *node) ask(number uint64, w *countingWaiter, command ...string) {
	n.do(func() {
		n.group.Write(n.mono(), writeOf(statemachine.RequestID{Node: nodeID(99), Boot: 1, Number: number, Low: 1}, []request.Command{words(command...)}, w), Fullness{})
	})
}

// corrupt flips a bit in the record that a node stores for a key.
func (n *node) corrupt(t *testing.T, key string) {
	t.Helper()
	if !n.store.FlipBit(stored(key), 99) {
		t.Fatal("nothing was damaged")
	}
}

// shrinkingToOne returns a world in which a tablet with two counters is shrinking from two replicas to one, and the
// replica that stays, which leads.
func shrinkingToOne(t *testing.T, seed uint64) (*world, *node) {
	t.Helper()
	w := grown(t, seed, 2, 2)
	c := w.newClient(0)
	c.expect("+OK\r\n", "SET", key("hurt"), "1000")
	c.expect("+OK\r\n", "SET", key("b"), "1")
	w.until("even", w.replicasEqual)
	n := w.leader()
	w.targets = []int{n.at}
	last := n.group.log.last
	w.until("the change is in the log", func() bool { return n.group.log.last > last })
	return w, n
}

func stored(key string) []byte { return record.AppendKey(nil, 0, slot.Of([]byte(key)), []byte(key)) }

// A batch has three entries. The first one needs a damaged record while another voter could still repair it. The
// second one removes that voter. The third one is applied by the only remaining voter, which must not treat the
// earlier damage as its own and continue as if the first entry had succeeded: the counter would start again at zero.
func TestDamageIsNotForgottenInABatch(t *testing.T) {
	other := []request.Command{words("INCR", key("b"))}
	for name, third := range map[string]*statemachine.Entry{
		"a command": {Kind: statemachine.Write, ID: statemachine.RequestID{Node: nodeID(99), Boot: 1, Number: 2, Low: 1}, MaxValue: 1 << 20, Commands: other},
		"an expiry": {Kind: statemachine.Expiry, Commands: []request.Command{words(key("b"))}},
		"a command that is undone": {
			Kind: statemachine.Write, ID: statemachine.RequestID{Node: nodeID(99), Boot: 1, Number: 2, Low: 1}, MaxValue: 1 << 20,
			Commands: []request.Command{words("EVALSHA", strings.Repeat("0", 40), "0")}, // an unknown script
		},
	} {
		w, n := shrinkingToOne(t, 1)
		w.until("joint", func() bool { return n.group.Descriptor().Joint })
		n.corrupt(t, key("hurt"))

		g := n.group
		at := g.Applied()
		first := &statemachine.Entry{
			Kind: statemachine.Write, ID: statemachine.RequestID{Node: nodeID(99), Boot: 1, Number: 1, Low: 1}, MaxValue: 1 << 20,
			Commands: []request.Command{words("INCR", key("hurt"))},
		}
		first.Time, third.Time = g.head.state.Time, g.head.state.Time
		leave, err := proto.Marshal(&pb.ConfChangeV2{})
		if err != nil {
			t.Fatal(err)
		}
		g.work.applying = []*pb.Entry{
			newEntry(at+1, g.term, pb.EntryNormal, first.Encode()),
			newEntry(at+2, g.term, pb.EntryConfChangeV2, leave),
			newEntry(at+3, g.term, pb.EntryNormal, third.Encode()),
		}
		turn := Turn{Now: n.mono(), Groups: []*Group{g}}
		if _, err := turn.Apply(); err != nil {
			t.Fatal(err)
		}
		if !g.Stuck() || g.Corruption() == nil || g.Applied() != at {
			t.Errorf("%s: stuck %t over %v, applied %d more", name, g.Stuck(), g.Corruption(), g.Applied()-at)
		}
		for _, op := range turn.State.State {
			if r, err := record.Decode(op.Key, op.Value); err == nil {
				t.Errorf("%s: %q is written to %q", name, r.Value, op.Key)
			}
		}
	}
}

// The same happens in a restart, which applies the whole log at once. The replica must stop and ask for repair
// instead of replacing the damaged counter. It is the only voter by then, but the former voter still has the record.
func TestAStuckReplicaThatBecameTheOnlyVoterAsksForMending(t *testing.T) {
	for seed := uint64(1); seed <= 10; seed++ {
		w, n := shrinkingToOne(t, seed)
		end := n.group.plan.transitionEnd.Index
		n.group.Write(n.mono(), writeOf(statemachine.RequestID{Node: nodeID(99), Boot: 1, Number: 1, Low: 1}, []request.Command{words("INCR", key("hurt"))}, &countingWaiter{}), Fullness{})
		n.corrupt(t, key("hurt"))
		w.until("the end of the transition is proposed", func() bool { return n.group.plan.transitionEnd.Index > end })
		n.ask(2, &countingWaiter{}, "INCR", key("b"))
		w.pass(time.Second)
		n.crashKeeping(func(unsynced int) int { return unsynced })
		n.restart()
		w.pass(3 * time.Second)
		if !n.group.Stuck() || n.group.Corruption() == nil {
			t.Errorf("seed %d: stuck %t over %v", seed, n.group.Stuck(), n.group.Corruption())
		}
		b, err := n.store.Get(stored(key("hurt")))
		if err != nil {
			t.Fatal(err)
		}
		if r, err := record.Decode(stored(key("hurt")), b); err == nil {
			t.Errorf("seed %d: the damaged counter was replaced by %q", seed, r.Value)
		}
	}
}

// Two learners are added through a joint configuration. During it, no other replica can repair the only voter either.
func TestOnlyVoterLooksWhileLearnersAreAdded(t *testing.T) {
	for seed := uint64(1); seed <= 20; seed++ {
		w := grown(t, seed, 3, 1)
		n := w.nodes[0]
		w.newClient(0).expect("+OK\r\n", "SET", key("hurt"), "value")
		n.corrupt(t, key("hurt"))
		w.targets = []int{0, 1, 2}
		w.until("learners", func() bool { return n.group.Descriptor().NextID > 2 })
		write := &countingWaiter{}
		n.ask(1, write, "APPEND", key("hurt"), "more")
		w.pass(time.Second)
		if n.group.Stuck() || write.done > 0 {
			t.Errorf("seed %d: stuck %t, answered %d times", seed, n.group.Stuck(), write.done)
		}
	}
}

// A write is retried whose long result is damaged, while there are learners that cannot repair it.
func TestADamagedResultWhileOthersJoin(t *testing.T) {
	w := grown(t, 1, 3, 1)
	n := w.nodes[0]
	w.newClient(0).expect("+OK\r\n", "SET", key("a"), strings.Repeat("x", 1000))
	first := &countingWaiter{}
	n.ask(1, first, "GETDEL", key("a"))
	w.until("it is answered", func() bool { return first.done == 1 })
	if !n.store.FlipBit(n.longResults()[0], 99) {
		t.Fatal("nothing was damaged")
	}
	w.targets = []int{0, 1, 2}
	w.until("learners", func() bool { return n.group.Descriptor().NextID > 2 && !n.group.Descriptor().Joint })
	again := &countingWaiter{}
	n.ask(1, again, "GETDEL", key("a"))
	w.pass(200 * time.Millisecond)
	if n.group.Stuck() || again.done > 0 {
		t.Errorf("stuck %t, answered %d times", n.group.Stuck(), again.done)
	}
}
