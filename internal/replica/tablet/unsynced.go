package tablet

import (
	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"
)

// Further turns may run before the Write of a turn is on disk. For the library, an entry is in the log as soon as its turn has ended. Only
// promises need the disk: those to other replicas (needsSync), and those of a replica to itself, which are its own vote and its own
// acknowledgement as a leader. So a leader may commit an entry before it has synced it, but only if a majority of the others has.
//
// Two kinds of Ready hold their group, which then takes no other one until the fsync:
//
//   - A new term or vote. Otherwise a candidate could lead with the votes of the others, forget the term in a crash, and lead it again with
//     other entries.
//   - Entries on the fast path, which are committed by the fsync.
//
// Nothing but the fsync can keep such entries from being committed, so they may be evaluated during it (Turn.Anticipate).

// promise is something that a replica learns when a Write is on disk.
type promise struct {
	group   *Group
	message *pb.Message // from the replica to itself; nil ends its hold
}

// promises holds the promises that wait for an fsync. Their number is bounded by that of the turns between two fsyncs.
type promises struct {
	next, syncing []promise
	kept          []*Group // the result of Persisted
}

// hold keeps the group from taking another Ready until the turn is on disk.
func (g *Group) hold(t *Turn) {
	g.work.held, g.elect.heldAt = true, t.Now
	t.promises.next = append(t.promises.next, promise{group: g})
}

// sendResponses distributes the responses that the library wants delivered after a write of the log.
func (g *Group) sendResponses(t *Turn, responses []*pb.Message) {
	for i, m := range responses {
		switch {
		case m.GetTo() != g.replica:
			g.send(t, responses[i:i+1])
		case raft.IsLocalMsgTarget(m.GetFrom()):
			g.work.ending = append(g.work.ending, m)
		default:
			t.promises.next = append(t.promises.next, promise{g, m})
		}
	}
}

// Held reports whether the replica's turn ends only with its fsync.
func (g *Group) Held() bool { return g.work.held }

// BeginSync reports that an fsync of all turns so far begins. Persisted must follow before the next call.
func (t *Turn) BeginSync() {
	p := &t.promises
	p.syncing, p.next = p.next, p.syncing
}

// Anticipate lets the next Apply evaluate the entries on the fast path that this turn has written, and reports whether there are any. If so,
// the caller must wait for their fsync after that Apply. Until then it must neither write State nor use the groups, which are ahead of the
// disk; requests may time out. Anticipate does nothing if the turn has other entries to apply or reads to answer, because these would wait too.
// It leaves out a group whose entries wait for a fetch.
func (t *Turn) Anticipate() (some bool) {
	for _, g := range t.Groups {
		if len(g.work.applying) > 0 || len(g.fastPath.durable) > 0 || g.reads.due(g.head.applied.Index) {
			return false
		}
	}
	for _, g := range t.Groups {
		if w := &g.work; g.fastPath.on && len(g.fastPath.writing) > 0 && g.fetches.ready == g.log.last {
			w.applying = g.fastPath.anticipate()
			w.committed, some = len(w.applying), true
			g.log.hard.Commit = w.applying[w.committed-1].GetIndex()
		}
	}
	return some
}

// Persisted records that the turns before BeginSync are on disk. It returns the groups that have waited for that, perhaps more than once.
// The result is valid until the next call.
func (t *Turn) Persisted() []*Group {
	p := &t.promises
	clear(p.kept)
	p.kept = p.kept[:0]
	for _, due := range p.syncing {
		g := due.group
		if due.message != nil {
			_ = g.raft.Step(due.message) // fails only if the replica has been removed since
		} else {
			g.work.held = false
			g.endTurn(t.Now)
		}
		p.kept = append(p.kept, g)
	}
	clear(p.syncing)
	p.syncing = p.syncing[:0]
	return p.kept
}
