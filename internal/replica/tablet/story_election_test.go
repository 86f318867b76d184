package tablet

import (
	"slices"
	"testing"
	"time"

	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/replica/statemachine"
	"github.com/quorddb/quord/internal/storage/kv"
	pb "go.etcd.io/raft/v3/raftpb"
)

// When the leader's process dies, the next replica in rank leads within half a second. It is the same one every time,
// because operators rely on the order of the targets.
func TestElectionAfterTheLeadersDeath(t *testing.T) {
	for seed := uint64(1); seed <= 20; seed++ {
		w := grown(t, seed, 3, 3)
		w.pass(3 * time.Second)
		dead := w.now
		w.nodes[0].crash()
		w.until("another leads", func() bool { return w.leader() != nil })
		if took := w.now - dead; took > 500*time.Millisecond {
			t.Errorf("seed %d: %v without a leader", seed, took)
		}
		if l := w.leader(); l.at != 1 {
			t.Errorf("seed %d: node %d leads, not the next in line", seed, l.at)
		}
	}
}

// An election ends even if responses take longer than a lease, on a busy machine or a slow network. A candidate that
// starts again before responses can arrive would leave its tablet without a leader for as long as the delay lasts.
func TestAnElectionOnASlowNetworkEnds(t *testing.T) {
	for seed := uint64(1); seed <= 20; seed++ {
		for _, delay := range []time.Duration{200 * time.Millisecond, 400 * time.Millisecond, 800 * time.Millisecond} {
			w := grown(t, seed, 3, 3)
			w.pass(3 * time.Second)
			w.hold = func(int, int, *message) time.Duration {
				return delay/2 + time.Duration(w.rng.Int64N(int64(delay/2)))
			}
			dead := w.now
			w.nodes[0].crash()
			w.until("another leads", func() bool { return w.leader() != nil })
			if took := w.now - dead; took > 12*time.Second { // the maximum of 3,200 such elections was below 9 s
				t.Errorf("seed %d, %v from node to node: %v without a leader", seed, delay, took)
			}
		}
	}
}

// Two replicas that campaign at the same time, as happens on a slow network, do not split the vote: the one with the
// better rank is normally elected in two rounds. If it dies meanwhile, the other one does not wait for it.
func TestTheNextInLineIsElected(t *testing.T) {
	const elections = 400
	others := 0
	for seed := uint64(1); seed <= elections; seed++ {
		w := grown(t, seed, 3, 3)
		w.pass(3 * time.Second)
		delay := 800 * time.Millisecond
		w.hold = func(int, int, *message) time.Duration {
			return delay/2 + time.Duration(w.rng.Int64N(int64(delay/2)))
		}
		w.nodes[0].crash()
		w.until("another leads", func() bool { return w.leader() != nil })
		if w.leader().at != 1 {
			others++
		}
	}
	if others > elections/20 { // without yielding about half; with it 3 %, because a vote may already be on its way
		t.Errorf("%d of %d elections are not won by the next in line", others, elections)
	}
	for seed := uint64(1); seed <= 20; seed++ {
		w := grown(t, seed, 5, 5)
		w.pass(3 * time.Second)
		last := w.nodes[4]
		w.nodes[0].crash()
		w.until("it is yielded to another one", func() bool { return last.mono() < last.group.elect.yieldUntil })
		gone := last.group.elect.yieldTo
		w.nodes[slices.IndexFunc(w.nodes, func(n *node) bool { return n.group != nil && n.group.Replica() == gone })].crash()
		w.hold = func(int, int, *message) time.Duration { return time.Hour } // no other messages arrive
		w.pass(20 * time.Millisecond)
		if e := &last.group.elect; last.mono() < e.yieldUntil {
			t.Errorf("seed %d: the last in line waits for one that has gone", seed)
		}
	}
}

// A replica that has campaigned in vain for long tries again as soon as another node returns. It does not wait for
// its backoff when there is a majority.
func TestAReplicaThatIsBackIsAskedForItsVoteAtOnce(t *testing.T) {
	for seed := uint64(1); seed <= 20; seed++ {
		w := grown(t, seed, 3, 3)
		w.targets = nil
		w.nodes[2].crash() // it lacks the next write, so it cannot be elected
		w.newClient(0).expect(":1\r\n", "INCR", key("n"))
		w.until("it is written on both", w.replicasEqual)
		w.nodes[0].crash()
		w.pass(time.Minute)
		back := w.now
		w.nodes[2].restart()
		w.until("there is a leader", func() bool { return w.leader() != nil })
		if took := w.now - back; took > time.Second {
			t.Errorf("seed %d: %v after a majority was there again", seed, took)
		}
	}
}

// No replica votes against a leader within a lease of hearing from it, nor within a lease of its own start. Otherwise
// another leader could exist while the old one answers reads under its lease.
func TestNoVoteWithinALease(t *testing.T) {
	w := grown(t, 1, 3, 3)
	w.pass(3 * time.Second) // longer than the lease after the start
	g := w.nodes[2].group
	request := func(kind pb.MessageType, context string) []byte {
		term, from, to, last := g.Term()+1, uint64(2), g.Replica(), g.log.last+10
		logTerm := g.Term()
		return appendMessage(nil, &pb.Message{
			Type: &kind, From: &from, To: &to, Term: &term, Index: &last, LogTerm: &logTerm, Context: []byte(context),
		}, extension{})
	}
	asked := func(kind pb.MessageType, context string) bool {
		g = w.nodes[2].group
		w.nodes[2].late = nil
		if err := g.Step(w.now, w.nodes[1].id, request(kind, context)); err != nil {
			t.Fatal(err)
		}
		var turn Turn
		turn.Out = (*nodeOutbox)(w.nodes[2])
		turn.Now = w.now
		if err := g.Ready(&turn); err != nil {
			t.Fatal(err)
		}
		w.nodes[2].apply(&turn)
		turn.Applied()
		turn.BeginSync()
		turn.Persisted()
		return slices.ContainsFunc(w.nodes[2].late, func(p parcel) bool {
			m, err := decodeMessage(p.encoded)
			return err == nil && (m.GetType() == pb.MsgVoteResp || m.GetType() == pb.MsgPreVoteResp)
		})
	}
	heard := g.elect.lastHeard
	w.nodes[0].read("a")
	w.until("the leader was heard again", func() bool { return w.nodes[2].group.elect.lastHeard > heard && !w.nodes[2].busy })
	w.now += 100 * time.Millisecond
	for _, kind := range []pb.MessageType{pb.MsgPreVote, pb.MsgVote} {
		if asked(kind, "") {
			t.Errorf("%s was answered 100ms after the leader was heard", kind)
		}
	}
	w.nodes[2].crash()
	w.nodes[2].restart()
	w.until("no turn is under way", func() bool { return !w.nodes[2].busy })
	w.now += 100 * time.Millisecond
	if asked(pb.MsgVote, "") {
		t.Errorf("a vote was given 100ms after the start")
	}
	// The leader itself asked for a transfer.
	if !asked(pb.MsgVote, campaignTransfer) {
		t.Errorf("the replica that the leader chose gets no vote")
	}
}

// A restarted follower does not depose a live leader. Otherwise every restart would cost each tablet of the node an
// election.
func TestARestartDoesNotDisturbTheLeader(t *testing.T) {
	for seed := uint64(1); seed <= 40; seed++ {
		w := grown(t, seed, 3, 3)
		w.targets = nil
		w.pass(time.Duration(w.rng.IntN(1000)) * time.Millisecond)
		term := w.leader().group.Term()
		w.nodes[1+seed%2].crash()
		w.pass(time.Duration(w.rng.IntN(1000)) * time.Millisecond)
		w.nodes[1+seed%2].restart()
		w.pass(5 * time.Second)
		if l := w.leader(); l == nil || l.at != 0 || l.group.Term() != term {
			t.Errorf("seed %d: term %d after a follower's restart, it was %d", seed, l.group.Term(), term)
		}
	}
}

// A follower whose connection to the leader breaks and returns does not depose it either.
func TestABrokenConnectionDoesNotDisturbTheLeader(t *testing.T) {
	for seed := uint64(1); seed <= 40; seed++ {
		w := grown(t, seed, 3, 3)
		w.targets = nil
		w.pass(time.Duration(w.rng.IntN(1000)) * time.Millisecond)
		term := w.leader().group.Term()
		w.nodes[2].disconnected(0)
		w.pass(5 * time.Second)
		if l := w.leader(); l == nil || l.at != 0 || l.group.Term() != term {
			t.Errorf("seed %d: term %d after a connection broke, it was %d", seed, l.group.Term(), term)
		}
	}
}

// An isolated leader answers no reads after its lease, because another leader may have written since. Its waiting
// writes and reads end with request.Unknown once it learns of its successor, and a retry of the write is applied once.
func TestDeposedLeader(t *testing.T) {
	w := grown(t, 2, 3, 3)
	w.targets = nil
	c := w.newClient(0)
	c.expect(":1\r\n", "INCR", key("n"))
	old := w.nodes[0]
	w.isolate(0)
	w.pass(w.nodes[0].group.cfg.Timing.leaseDuration())
	read, write := &countingWaiter{}, &countingWaiter{}
	old.do(func() {
		if r := old.group.Read(w.now, readOf([]request.Command{words("GET", key("n"))}, read)); r != request.Accepted {
			t.Errorf("the read was refused: %v", r)
		}
		if r := old.group.Write(w.now, writeOf(statemachine.RequestID{Node: nodeID(50), Boot: 1, Number: 1, Low: 1},
			[]request.Command{words("INCR", key("n"))}, write), Fullness{}); r != request.Accepted {
			t.Errorf("the write was refused: %v", r)
		}
	})
	w.until("another leads", func() bool { l := w.leader(); return l != nil && l.at != 0 })
	c.guess = w.leader().at
	c.expect(":2\r\n", "INCR", key("n"))
	w.pass(5 * time.Second)
	if *read != (countingWaiter{}) || *write != (countingWaiter{}) {
		t.Fatalf("a leader without a majority answered: read %+v, write %+v", *read, *write)
	}
	w.heal()
	w.until("the old leader follows", func() bool { return !old.group.Leading() })
	if read.lost != 1 || write.lost != 1 || read.done+write.done > 0 {
		t.Fatalf("after it was deposed: read %+v, write %+v, want both lost once", *read, *write)
	}
	c.expect(bulk(2), "GET", key("n"))
	w.mustAgree()
}

// countingWaiter is a Waiter that counts its calls.
type countingWaiter struct {
	done, lost, spent int
	reply             string
}

func (w *countingWaiter) Ended(o request.Outcome, replies [][]byte) {
	switch o {
	case request.Done:
		w.done++
		w.reply = string(replies[0])
	case request.Unknown:
		w.lost++
	case request.Forgotten:
		w.spent++
	}
}

// A leader answers no reads before it has applied an entry of its own term. Until then it may not know of writes that
// its predecessor acknowledged.
func TestNoReadBeforeAnEntryOfTheOwnTerm(t *testing.T) {
	for seed := uint64(1); seed <= 10; seed++ {
		w := grown(t, seed, 3, 3)
		c := w.newClient(0)
		c.expect("+OK\r\n", "SET", key("a"), "old")
		w.pass(2 * time.Second)
		// Node 1 acknowledges the new value but does not know that it is committed.
		c.expect("+OK\r\n", "SET", key("a"), "new")
		w.nodes[0].crash()
		w.until("another is elected", func() bool {
			return slices.ContainsFunc(w.nodes, func(n *node) bool { return n.group != nil && n.group.Leading() })
		})
		for _, n := range w.nodes {
			if n.group == nil || !n.group.Leading() {
				continue
			}
			seen := &countingWaiter{}
			n.do(func() { n.group.Read(w.now, readOf([]request.Command{words("GET", key("a"))}, seen)) })
			w.until("the read is answered", func() bool { return seen.done+seen.lost > 0 })
			if seen.done == 1 && seen.reply != "$3\r\nnew\r\n" {
				t.Fatalf("seed %d: a new leader read %q", seed, seen.reply)
			}
		}
	}
}

// A tablet has grown from one voter, which restarts with an outdated descriptor. It must not commit entries alone:
// its log tells it that the group has grown.
func TestARestartDoesNotForgetTheGroup(t *testing.T) {
	for seed := uint64(1); seed <= 60; seed++ {
		w := born(t, seed, 3)
		w.until("the first leads", func() bool { return w.leader() != nil })
		c := w.newClient(0)
		c.expect(":1\r\n", "INCR", key("n"))
		w.targets = []int{0, 1, 2}
		w.pass(time.Duration(w.rng.IntN(120)) * time.Millisecond)
		w.nodes[0].crashKeeping(nil)
		w.pass(time.Duration(w.rng.IntN(400)) * time.Millisecond)
		w.nodes[0].restart()
		c.expect(":2\r\n", "INCR", key("n"))
		w.until("three voters", w.settled)
		c.expect(bulk(2), "GET", key("n"))
		w.mustAgree()
	}
}

// Votes and acknowledgements are on disk before they are sent. Otherwise a node that loses power could vote twice, or
// lose a write that a client was told is safe.
func TestPromisesAreOnDisk(t *testing.T) {
	for seed := uint64(1); seed <= 16; seed++ {
		w := grown(t, seed, 3, 3)
		c := w.newClient(0)
		c.ended = func(*operation) { c.begin("INCR", key("n")) }
		c.begin("INCR", key("n"))
		left := w.rng.IntN(30)
		checked := false
		w.promise = func(n *node, m *message) {
			vote := m.GetType() == pb.MsgVoteResp && !m.GetReject()
			ack := m.GetType() == pb.MsgAppResp && !m.GetReject() && seed%2 == 0
			if checked || !vote && !ack {
				return
			}
			left--
			if !vote && left > 0 {
				return
			}
			checked = true
			n.store = n.store.Crash(nil)
			if err := n.store.Groups(func(g kv.Group) error {
				switch {
				case g.Hard.Term < m.GetTerm():
					w.fatalf("node %d answered in term %d and has %d on disk", n.at, m.GetTerm(), g.Hard.Term)
				case vote && g.Hard.Vote != m.GetTo():
					w.fatalf("node %d gave its vote to %d and has %d on disk", n.at, m.GetTo(), g.Hard.Vote)
				case ack && g.Last < m.GetIndex():
					w.fatalf("node %d acknowledged entry %d, its log on disk ends at %d", n.at, m.GetIndex(), g.Last)
				}
				return nil
			}); err != nil {
				t.Fatal(err)
			}
			n.up, n.group = false, nil
		}
		w.pass(time.Second)
		if seed%2 == 1 {
			w.nodes[0].crash()
		}
		w.pass(time.Second)
		if !checked {
			t.Errorf("seed %d: nothing was promised", seed)
		}
	}
}

// An entry is never on disk without the commit index that came with it. After a restart, a replica must not
// campaign with a membership that its own log has replaced: two memberships could elect two leaders.
func TestCommitIsWrittenBeforeItIsApplied(t *testing.T) {
	for name, size := range map[string]int{"what one turn applies": 1, "more than one turn applies": maxApplyPerTurn / 8} {
		t.Run(name, func(t *testing.T) { commitIsWritten(t, size) })
	}
}

func commitIsWritten(t *testing.T, size int) {
	w := grown(t, 1, 3, 3)
	w.until("all are even", w.replicasEqual)
	n := w.nodes[2]
	g := n.group
	const entries = 12
	m := newMessage()
	m.kind, m.from, m.to, m.term = pb.MsgApp, 1, g.Replica(), g.Term()
	m.index, m.commit = g.log.last, g.log.last+entries
	m.logTerm, _ = g.log.Term(m.index)
	value := make([]byte, size)
	for i := range uint64(entries) {
		e := statemachine.Entry{Kind: statemachine.Write, ID: statemachine.RequestID{Node: nodeID(50), Boot: 1, Number: i}, MaxValue: 1 << 30}
		e.Commands = []request.Command{words("SET", key("a"), string(value))}
		data := e.Encode()
		m.Entries = append(m.Entries, newEntry(m.index+1+i, m.term, pb.EntryNormal, data))
	}
	if err := g.Step(w.now, nodeID(0), appendMessage(nil, &m.Message, m.ext)); err != nil {
		t.Fatal(err)
	}
	turn := Turn{Out: (*nodeOutbox)(n), Now: w.now}
	n.must(g.Ready(&turn))
	if g.log.hard.Commit <= g.Applied() {
		t.Fatal("nothing is to be applied: nothing is tested")
	}
	if op := turn.Write.Log[0]; len(op.Append) != entries || op.Hard == nil || op.Hard.Commit != m.commit {
		t.Errorf("%d entries are written with %+v; %d are committed", len(op.Append), op.Hard, m.commit)
	}
	p, err := n.store.Apply(&turn.Write, true)
	n.must(err)
	n.must(p.Wait())
	n.crashKeeping(nil)
	n.restart()
	if commit := n.group.log.hard.Commit; commit != m.commit {
		t.Errorf("after a restart %d are known to be committed, want %d", commit, m.commit)
	}
}

// A connection breaks and returns within one turn, and a message from the leader follows. The follower must know its
// leader again. Otherwise it would report the cluster as unhealthy and search for the leader with each request.
func TestALeaderThatIsBackAtOnceIsKnown(t *testing.T) {
	w := grown(t, 1, 3, 3)
	w.targets = nil
	w.pass(3 * time.Second)
	leader, n := w.leader(), w.nodes[1]
	kind, from, to, term := pb.MsgHeartbeat, leader.group.Replica(), n.group.Replica(), leader.group.Term()
	beat := appendMessage(nil, &pb.Message{Type: &kind, From: &from, To: &to, Term: &term}, extension{})
	n.do(func() {
		if !n.group.NodeLost(n.mono(), leader.id, n.rank()) {
			t.Fatal("the loss of its leader's node does not concern the follower")
		}
		if err := n.group.Step(n.mono(), leader.id, beat); err != nil {
			t.Fatal(err)
		}
	})
	c := w.newClient(0)
	c.guess = 0
	for range 40 {
		c.do("INCR", key("n"))
		w.pass(50 * time.Millisecond)
	}
	if l, ok := n.group.Leader(); !ok || l != leader.id {
		t.Errorf("after 40 writes the follower knows no leader: %v", n)
	}
}

// A follower is told to lead in the midst of its turn. It has applied and truncated entries that the library
// does not consider applied yet. The library reads these entries, and would panic if they were gone.
func TestALeaderIsMadeInTheMidstOfATurn(t *testing.T) {
	w := grown(t, 1, 3, 3)
	w.pass(3 * time.Second)
	leader, n := w.nodes[0].group, w.nodes[1]
	g := n.group
	g.retention.truncateAt = 1
	from, to, term, last, next, logTerm := leader.Replica(), g.Replica(), g.Term(), g.log.last, g.log.last+1, g.Term()
	turn := Turn{Out: (*nodeOutbox)(n), Now: n.mono()}
	step := func(m *pb.Message) {
		m.From, m.To, m.Term = &from, &to, &term
		if err := g.Step(n.mono(), w.nodes[0].id, appendMessage(nil, m, extension{})); err != nil {
			t.Fatal(err)
		}
	}
	app, now := pb.MsgApp, pb.MsgTimeoutNow
	step(&pb.Message{Type: &app, Index: &last, LogTerm: &logTerm, Commit: &next, Entries: []*pb.Entry{newEntry(next, term, pb.EntryNormal, nil)}})
	n.must(g.Ready(&turn))
	_, err := n.store.Apply(&turn.Write, false)
	n.must(err)
	turn.Applied() // the next turn applies the entry
	turn.Reset(n.mono())
	n.must(g.Ready(&turn))
	if _, err := turn.Apply(); err != nil || g.Applied() != next {
		t.Fatalf("applied up to %d, want %d: %v", g.Applied(), next, err)
	}
	step(&pb.Message{Type: &now})
	turn.Applied()
}
