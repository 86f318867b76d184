package tablet

import (
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/replica/statemachine"
	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"
)

// The log of longRepair has longEntries entries with longEntry bytes each.
const longEntry, longEntries = 256 << 10, 6 * maxUnapplied / longEntry

// longRepair returns the follower of two replicas. A repair has just taken it back to the beginning of a long log. It has had no turn since.
func longRepair(t *testing.T) (*world, *node) {
	t.Helper()
	w := grown(t, 1, 2, 2)
	c, n := w.newClient(0), w.nodes[1]
	for i := range 50 {
		c.expect("+OK\r\n", "SET", key(strconv.Itoa(i)), "before")
	}
	w.until("both have applied it", w.replicasEqual)
	src, err := w.nodes[0].group.Snapshot()
	n.must(err)
	n.group.NoteCorruption(errHead)
	n.group.AwaitRepair(src.Position)
	for range longEntries {
		c.expect("+OK\r\n", "SET", key("a"), strings.Repeat("v", longEntry))
	}
	w.until("both have applied the long log", func() bool { return w.replicasEqual() && !n.busy })
	sink, err := NewIncomingSnapshot(theTablet, n.id, n.group.cfg.Machine, n.store, src.Head)
	n.must(err)
	n.stage(src, sink, 500)
	n.must(src.Close())
	log, err := sink.InstallStaged(n.group.Log())
	n.must(err)
	g, err := Open(n.config(), log, n.mono())
	n.must(err)
	n.adopt(g)
	return w, n
}

// oneTurn runs a turn outside the world, and drops its messages.
func (n *node) oneTurn() {
	turn := Turn{Out: nowhere{}, Now: n.mono()}
	n.must(n.group.Ready(&turn))
	n.write(&turn.Write)
	turn.BeginSync()
	n.apply(&turn)
	turn.Applied()
	turn.Persisted()
}

// fromLeader passes a message of the leader to this node's replica.
func (n *node) fromLeader(m *message) {
	leader := n.w.nodes[0]
	m.from, m.to, m.term = leader.group.replica, n.group.replica, n.group.term
	n.must(n.group.Step(n.mono(), leader.id, appendMessage(nil, &m.Message, extension{})))
}

// fillWindow sends this node's replica as many entries after sent as a leader may, and returns the index of the last one.
func (n *node) fillWindow(sent uint64) uint64 {
	for g := n.group; sent-g.log.last < maxInflightBytes/longEntry; sent++ {
		e := statemachine.Entry{
			Kind: statemachine.Write, ID: statemachine.RequestID{Node: nodeID(50), Boot: 1, Number: sent, Low: sent}, MaxValue: 1 << 20,
			Commands: []request.Command{words("SET", key("a"), strings.Repeat("w", longEntry))},
		}
		m := newMessage()
		m.kind, m.index, m.logTerm, m.commit = pb.MsgApp, sent, g.term, g.log.last
		m.Message.Entries = []*pb.Entry{newEntry(sent+1, g.term, pb.EntryNormal, e.Encode())}
		n.fromLeader(m)
	}
	return sent
}

// The leader sees a whole log, so only the replica can tell the status how much of it remains to be applied.
func TestAReplicaKnowsWhatItHasToApply(t *testing.T) {
	_, n := longRepair(t)
	for range 4 {
		n.oneTurn()
	}
	g := n.group
	want := (g.log.hard.Commit - g.head.applied.Index) * longEntry
	if got := KeptLogOf(g).Unapplied(); got < want*3/4 || got > want*5/4 || want == 0 {
		t.Errorf("%d bytes are unapplied, want about %d", got, want)
	}
}

// The writes during a long repair must not fill the memory when the replica applies them again. Meanwhile it has to take new entries,
// because a majority may need it, but not so many that it never catches up.
func TestALongLogIsAppliedFromDisk(t *testing.T) {
	_, n := longRepair(t)
	g := n.group
	sent, end, most := g.log.last, g.log.last, g.log.bytes
	for turns := 0; AppliesFromDisk(g); turns++ {
		if turns > longEntries {
			t.Fatalf("the replica does not catch up: %s", n)
		}
		sent = n.fillWindow(sent)
		n.oneTurn()
		most = max(most, g.log.bytes)
	}
	if most > maxUnapplied+maxWaitingBytes {
		t.Errorf("the replica has held %d bytes of entries", most)
	}
	if taken := g.log.last - end; taken < longEntries/2 {
		t.Errorf("the replica has taken only %d new entries while it applied %d", taken, longEntries)
	}
}

// A replica that applies its log from disk ends with the same data as the others, also after a restart.
func TestALongLogGivesTheSameData(t *testing.T) {
	for _, restarts := range []bool{false, true} {
		w, n := longRepair(t)
		if restarts {
			n.crash()
			n.restart()
			if g := n.group; g.Applied() != g.log.last {
				t.Errorf("the start has not applied the log: %s", n)
			}
		}
		w.newClient(0).expect("+OK\r\n", "SET", key("b"), "after")
		w.until("it has applied all again", w.replicasEqual)
		w.mustAgree()
	}
}

// A leader with a long log to apply would serve nothing for minutes. A quorum read must not miss the writes in that log.
func TestAReplicaWithALongLogWaits(t *testing.T) {
	_, n := longRepair(t)
	g := n.group
	keys := statemachine.NewReadSet([]request.Command{words("GET", key("b"))})
	if p, _ := g.Position(&keys); p.Pending != g.log.last {
		t.Errorf("entry %d is pending, although the entries up to %d were not examined", p.Pending, g.log.last)
	}
	if n.campaigns() {
		t.Error("the replica campaigns")
	}
}

// campaigns reports whether this node's replica campaigns when the leader asks it to, or is silent.
func (n *node) campaigns() bool {
	m := newMessage()
	m.kind = pb.MsgTimeoutNow
	n.fromLeader(m)
	for i := range 3 {
		n.group.Tick(n.mono()+time.Duration(i+1)*time.Minute, 0, n.live)
	}
	return n.group.raft.BasicStatus().RaftState != raft.StateFollower
}

// Damage in the middle of a long log does not stop the process or the tablet. The replica applies nothing after it, and does not lead,
// because the lost entry may have changed the members.
func TestDamageInALongLog(t *testing.T) {
	w, n := longRepair(t)
	g := n.group
	lost := g.Applied() + longEntries/2
	if !n.store.FlipEntry(theTablet, lost) {
		t.Fatal("nothing was damaged")
	}
	w.newClient(0).expect("+OK\r\n", "SET", key("b"), "after")
	w.until("it has passed the log", func() bool { return !AppliesFromDisk(g) })
	if !g.Stuck() || g.Corruption() == nil || g.Applied() >= lost {
		t.Errorf("stuck %t over %v; entry %d is damaged: %s", g.Stuck(), g.Corruption(), lost, n)
	}
	if n.campaigns() {
		t.Error("the replica campaigns")
	}
}

// A stuck replica may wait long for its repair. The entries that it stores meanwhile must not fill the memory.
func TestAStuckReplicaKeepsItsLogOnDisk(t *testing.T) {
	w := grown(t, 1, 3, 3)
	n := w.nodes[1]
	n.corruptAndStick(w.newClient(0))
	w.until("the end of its turn", func() bool { return !n.busy })
	g := n.group
	for sent, end := g.log.last, g.log.last+longEntries; g.log.last < end; {
		sent = n.fillWindow(sent)
		n.oneTurn()
		if g.log.bytes > maxUnapplied+maxWaitingBytes {
			t.Fatalf("the replica holds %d bytes of entries", g.log.bytes)
		}
	}
}
