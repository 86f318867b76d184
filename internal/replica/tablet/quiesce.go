package tablet

import (
	"math"
	"time"

	"github.com/quorddb/quord/internal/base/ident"
	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"
	"go.etcd.io/raft/v3/tracker"
)

type progress = tracker.Progress

// Never is the next tick of a quiescent group.
const Never = time.Duration(math.MaxInt64)

// quiescence is the quiescence of an idle group, which neither ticks nor sends messages.
//
// A leader quiesces when its group was idle for a heartbeat interval and all replicas on connected nodes have the
// whole log. Its last heartbeat announces this. A follower that has all entries named by that heartbeat quiesces too.
// From then on, connections replace heartbeats: a follower that loses the connection to the leader's node campaigns
// (NodeLost), and a replica wakes when a connection returns (NodeBack).
//
// Every request and every message wakes the group. A follower that was not woken by its leader asks the leader for a
// heartbeat, and treats a missing response like any other silence. A lost message therefore costs time but no safety.
type quiescence struct {
	on            bool
	active        bool          // on a leader: there was activity since its last heartbeat
	announcing    bool          // on a leader: the next heartbeats are the last ones
	needHeartbeat bool          // on a follower: it must ask the leader for a heartbeat
	wokeAt        time.Duration // on a follower: when it woke; silence counts from here at the earliest
}

// Quiescent reports whether the group is quiescent.
func (g *Group) Quiescent() bool { return g.quiesce.on }

// touch records activity in the group and wakes it.
func (g *Group) touch(now time.Duration) {
	g.quiesce.active = true
	if g.quiesce.on && g.leading {
		g.elect.heartbeatAt = now + g.cfg.Timing.Heartbeat // the messages of this activity replace a heartbeat
	}
	g.quiesce.on = false
}

// Unquiesce ends the quiescence because the replicas may no longer agree. A leader sends a heartbeat, a follower asks
// for one.
func (g *Group) Unquiesce(now time.Duration) {
	g.quiesce.active = true
	if !g.quiesce.on {
		return
	}
	g.quiesce.on = false
	if g.leading {
		g.elect.heartbeatAt = now
	} else {
		g.quiesce.wokeAt, g.quiesce.needHeartbeat = now, true
	}
}

// canQuiesce reports whether a leader may quiesce after its next heartbeat.
func (g *Group) canQuiesce(live func(ident.NodeID) bool) bool {
	applied := g.head.applied.Index
	if g.quiesce.active || !g.Serving() || g.head.descriptor.Changing() || applied != g.log.last || g.work.proposed > 0 ||
		len(g.waiting) > 0 || g.reads.len() > 0 || g.retention.needSnapshot || g.retention.transferIndex > 0 || g.handover.to != 0 {
		return false
	}
	even := true
	g.raft.WithProgress(func(id uint64, _ raft.ProgressType, pr progress) {
		if r, ok := g.head.descriptor.Replica(id); id != g.replica && ok && live(r.Node) && pr.Match != applied {
			even = false
		}
	})
	return even
}

// maybeQuiesce quiesces a leader that is sending its last heartbeats, unless there was activity since.
func (g *Group) maybeQuiesce() {
	if g.quiesce.announcing {
		g.quiesce.announcing, g.quiesce.on = false, g.leading && !g.quiesce.active
	}
}

// stepQuiesce begins or ends the quiescence after a message.
func (g *Group) stepQuiesce(now time.Duration, m *message) {
	switch {
	case m.kind == pb.MsgHeartbeat && m.ext.quiesce:
		g.quiesce.on = m.from == g.leader && m.term == g.term && m.commit == g.log.last
	case m.kind == pb.MsgHeartbeatResp && !m.ext.quiesce && !g.raft.HasReady():
		// The response to the last heartbeat, from a replica that lacks nothing, does not wake the group.
	case m.from == g.leader:
		g.quiesce.on = false
	default:
		g.Unquiesce(now)
	}
}

// requestHeartbeat asks the leader for a heartbeat if this follower has woken up.
func (g *Group) requestHeartbeat(t *Turn) {
	if !g.quiesce.needHeartbeat {
		return
	}
	g.quiesce.needHeartbeat = false
	to, ok := g.node(g.leader)
	if !ok || g.leading || g.leader == 0 {
		return
	}
	m := newMessage()
	m.kind, m.from, m.to, m.term = pb.MsgHeartbeatResp, g.replica, g.leader, g.term
	t.scratch = appendMessage(t.scratch[:0], &m.Message, extension{quiesce: true})
	t.Out.Raft(to, g.cfg.Tablet, false, t.scratch)
}
