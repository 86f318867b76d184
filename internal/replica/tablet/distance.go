package tablet

import (
	"time"

	pb "go.etcd.io/raft/v3/raftpb"
)

// A far follower always lacks the entries of the last round trip, however fast it is. So a leader compares its followers with the commit
// index of a while ago.

// nearWithin is the round trip up to which the present commit index counts.
const nearWithin = 2 * time.Millisecond

// earlierCommit holds two samples of a leader's commit index. The older one is at least two round trips old.
type earlierCommit struct {
	older, newer uint64
	newerAt      time.Duration
}

// note takes a sample if one is due.
func (e *earlierCommit) note(g *Group, now time.Duration) {
	if now >= e.newerAt+g.cfg.Links.Wait(0, 2) {
		e.older, e.newer, e.newerAt = e.newer, g.log.hard.Commit, now
	}
}

// expectedIndex returns the index that a follower has acknowledged by now, unless it is behind.
func (g *Group) expectedIndex() uint64 {
	if g.cfg.Links.Longest() <= nearWithin || !g.leading {
		return g.log.hard.Commit
	}
	return min(g.earlier.older, g.log.hard.Commit)
}

// silence and stagger return the fields of Timing for the present distances.
func (g *Group) silence() time.Duration { return g.cfg.Links.Wait(g.cfg.Timing.Silence, 2) }
func (g *Group) stagger() time.Duration { return g.cfg.Links.Wait(g.cfg.Timing.Stagger, 1) }

// IsAppend reports whether an encoded raft message is an append, with or without entries.
func IsAppend(b []byte) bool { return len(b) > 0 && pb.MessageType(b[0]) == pb.MsgApp }
