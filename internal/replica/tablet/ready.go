package tablet

import (
	"time"

	"github.com/quorddb/quord/internal/storage/kv"
	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"
)

// work is the part of a turn that concerns one group.
type work struct {
	applying  []*pb.Entry   // committed entries of the last Ready that are not applied yet
	committed int           // number of all its committed entries
	ending    []*pb.Message // tell the library that the Ready is written and applied
	inTurn    bool          // it is not written and applied yet
	held      bool          // it ends only with its fsync; see hold
	postponed bool          // applying has a large write; see large_writes.go
	waited    int           // number of turns since one of applying was applied
	priority  int           // see Turn.order
	proposed  uint64        // entries proposed since the last turn
	headBytes int           // size of the last encoded head
}

// Ready adds the group's work to the turn. After an error this replica cannot continue, because its log or its state
// is unreadable.
func (g *Group) Ready(t *Turn) error {
	if g.work.inTurn { // an earlier turn has left committed entries, or holds the group
		t.Groups = append(t.Groups, g)
		return nil
	}
	if g.fastPath.leaving {
		if err := g.leaveFastPath(t.Now); err != nil {
			return err
		}
	}
	if err := g.inflow.release(g, t.Now); err != nil {
		return err
	}
	g.inflow.released = 0
	if g.retention.floor.idle {
		t.Write.Log = g.appendTruncation(t.Write.Log)
	}
	g.proposeAll()
	if g.needsReadIndex() {
		g.lease.renew = false
		context := g.reads.startBatch()
		if g.fastPath.on {
			g.fastPath.readIndex(context, g.head.applied.Index)
		} else {
			g.raft.ReadIndex(context)
		}
	}
	g.requestHeartbeat(t)
	g.notices.send(g, t)
	g.fetchAhead() // entries may have to stop waiting
	if !g.hasReady() {
		if g.reads.due(g.head.applied.Index) {
			t.Groups = append(t.Groups, g)
		}
		return nil
	}
	if err := readAhead(g); err != nil {
		return err
	}
	rd := g.takeReady()
	g.log.ahead = nil
	g.work.applying, g.work.committed, g.work.inTurn, g.work.proposed = rd.CommittedEntries, len(rd.CommittedEntries), true, uint64(len(g.proposals.entries))
	t.Groups = append(t.Groups, g)
	g.updateLeadership(t.Now, &rd)
	if g.leading && g.led[0] != g.term {
		copy(g.led[1:], g.led[:])
		g.led[0] = g.term
	}
	g.maybeQuiesce()
	g.send(t, rd.Messages)
	g.persist(t, &rd)
	for _, rs := range rd.ReadStates {
		g.reads.confirm(rs.RequestCtx, rs.Index)
	}
	for _, e := range rd.CommittedEntries {
		t.Bytes += len(e.GetData()) + entryOverhead
	}
	if g.log.corrupt {
		g.dropCorruptLog(t)
	}
	g.fetchAhead()
	return nil
}

func (g *Group) takeReady() raft.Ready {
	if !g.fastPath.on {
		return g.raft.Ready()
	}
	rd := g.fastPath.ready(g.fetches.ready)
	if n := len(rd.CommittedEntries); n > 0 {
		g.log.hard.Commit = rd.CommittedEntries[n-1].GetIndex()
	}
	return rd
}

func (g *Group) send(t *Turn, messages []*pb.Message) {
	for _, m := range messages {
		if !isRemote(m.GetType()) {
			g.sendResponses(t, m.GetResponses())
			continue
		}
		to, ok := g.node(m.GetTo())
		if !ok {
			continue
		}
		if m.GetType() == pb.MsgApp && len(m.GetEntries()) == 0 && g.idleAppend(m) {
			continue
		}
		if g.long.repeats(g, t, to, m) {
			continue
		}
		g.limitCommit(m)
		t.scratch = appendMessage(t.scratch[:0], m, g.extensionOf(t.Now, m))
		g.long.note(m, len(t.scratch))
		t.Out.Raft(to, g.cfg.Tablet, needsSync(m.GetType()), t.scratch)
	}
}

// limitCommit keeps a follower from applying an entry before this leader has. Otherwise a client could read its effect at the follower, or from
// a quorum, and then the older state here, because this leader's lease is valid. During a change of the voters or a split, the next step
// waits for the commit index; the leader answers quorum reads then. A leader that cannot apply its log has no lease.
func (g *Group) limitCommit(m *pb.Message) {
	if m.GetCommit() <= g.head.applied.Index || g.head.descriptor.Joint || g.Splitting() || g.corruption.stuck {
		return
	}
	if t := m.GetType(); t == pb.MsgApp || t == pb.MsgHeartbeat {
		applied := g.head.applied.Index // here, because it is allocated
		m.Commit = &applied
	}
}

// idleAppend reports whether an append without entries carries only a commit index, which the next entry or heartbeat
// carries too. Such an append is not sent, except to learners, in joint configurations and during a split, where the next
// step waits for the commit index. Followers with readers get notices instead.
func (g *Group) idleAppend(m *pb.Message) bool {
	if g.head.descriptor.Joint || g.Splitting() {
		return false
	}
	if r, ok := g.head.descriptor.Replica(m.GetTo()); !ok || r.Role != Voter {
		return false
	}
	idle := false
	g.raft.WithProgress(func(id uint64, _ raft.ProgressType, pr progress) {
		if id == m.GetTo() {
			idle = m.GetIndex() <= pr.Match
		}
	})
	return idle
}

func (g *Group) persist(t *Turn, rd *raft.Ready) {
	op := kv.LogOp{Group: g.cfg.Tablet}
	write := false
	if hs := rd.HardState; hs != nil && !raft.IsEmptyHardState(hs) {
		hard := kv.HardState{Term: hs.GetTerm(), Vote: hs.GetVote(), Commit: hs.GetCommit()}
		// A commit index that advances alone is not written: a restarted replica learns it again.
		if hard.Term != g.log.hard.Term || hard.Vote != g.log.hard.Vote {
			op.Hard, write, t.Sync = &hard, true, true
			g.hold(t)
		}
		g.log.hard = hard
	}
	if len(rd.Entries) > 0 {
		from := len(t.entries)
		for _, e := range rd.Entries {
			t.Bytes += len(e.GetData()) + entryOverhead
			t.entries = append(t.entries, kv.Entry{Index: e.GetIndex(), Term: e.GetTerm(), Type: uint8(e.GetType()), Data: e.GetData()})
		}
		op.Append = t.entries[from:len(t.entries):len(t.entries)]
		g.fetches.replace(rd.Entries[0].GetIndex())
		g.log.append(rd.Entries)
		write, t.Sync = true, true
		if g.fastPath.on {
			g.hold(t)
		}
		// No entry may be on disk without the commit index that came with it, which is at least the index that its leader had
		// applied. Otherwise a restarted replica might campaign with an outdated membership and ask removed replicas for votes
		// (transition.go). The index is not needed if the head on disk will include it, or if no other replica can commit
		// (fastPath). During a membership change it is always written, in case the head is damaged.
		if !g.fastPath.on && (g.log.hard.Commit > g.head.applied.Index || g.head.descriptor.Changing()) {
			hard := g.log.hard
			op.Hard = &hard
		}
	}
	if write {
		t.Write.Log = append(t.Write.Log, op)
	}
}

// endTurn lets the group take its next Ready, unless the last one has committed entries left or holds the group.
func (g *Group) endTurn(now time.Duration) {
	w := &g.work
	if !w.inTurn || len(w.applying) > 0 || w.held {
		return
	}
	w.inTurn = false
	if g.fastPath.on {
		g.fastPath.advance()
		return
	}
	for _, m := range w.ending {
		if m.GetType() == pb.MsgStorageAppendResp {
			g.fetches.appended = m
			g.reportAppended()
		} else {
			_ = g.raft.Step(m) // the library accepts its own messages
		}
	}
	clear(w.ending)
	w.ending = w.ending[:0]
	g.proposals.refused = false // fewer bytes may be uncommitted
	g.endTransition(now)
	g.enterFastPath(now)
}
