package tablet

import (
	"time"

	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/replica/statemachine"
	pb "go.etcd.io/raft/v3/raftpb"
)

// Position describes the state and the log of one replica, for a read that asks several (package quorum).
type Position struct {
	// Replica is the id of the replica, and Epoch that of its descriptor.
	Replica, Epoch uint64
	// Applied is the index of the last applied log entry.
	Applied uint64
	// Pending is the index of the last log entry after Applied that may change the replies; 0 if there is none.
	Pending uint64
}

// maxPending is the number of entries that Position examines. If more are not applied, or some are only on disk, it takes
// the last one for Pending.
const maxPending = 1024

// Position returns the position of this replica for reads of some keys. ok is false if the replica cannot answer them, because it
// has no state, or damaged data.
func (g *Group) Position(keys *statemachine.ReadSet) (p Position, ok bool) {
	if !g.Initialized() || g.corruption.stuck || g.corruption.err != nil {
		return Position{}, false
	}
	p = Position{Replica: g.replica, Epoch: g.head.descriptor.Epoch, Applied: g.head.applied.Index}
	if g.log.last > p.Applied+maxPending || AppliesFromDisk(g) {
		p.Pending = g.log.last
		return p, true
	}
	for i := len(g.log.tail) - 1; i >= 0 && g.log.tail[i].GetIndex() > p.Applied; i-- {
		if e := g.log.tail[i]; e.GetType() != pb.EntryNormal || keys.MayChange(e.GetData(), &g.reads.pending) {
			p.Pending = e.GetIndex()
			break
		}
	}
	return p, true
}

// ReadAt executes reads once this replica has applied the log up to an index, whether it leads or not. w receives request.NotLeader
// if only a leader can answer, because a key has expired, and request.Unknown if the leader changes before. The replica uses the commands until
// then.
func (g *Group) ReadAt(now time.Duration, index uint64, commands []request.Command, w Waiter) request.Outcome {
	if !g.Initialized() || g.corruption.stuck {
		return request.NotLeader
	}
	rd := g.newRead(&Request{Commands: commands, Waiter: w})
	if g.head.applied.Index >= index {
		g.serveRead(now, rd)
		return request.Accepted
	}
	switch {
	case index > g.lastIndex():
		return request.NotLeader // another replica has an entry that may be replaced
	case g.reads.len() >= maxWaiting:
		return request.QueueFull
	}
	g.reads.addAt(index, rd)
	return request.Accepted
}
