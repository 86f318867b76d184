package tablet

import (
	"time"

	pb "go.etcd.io/raft/v3/raftpb"

	"github.com/quorddb/quord/internal/base/ident"
	"github.com/quorddb/quord/internal/cluster/links"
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

// longAppends holds the last long append to each follower. While the library probes a follower, it sends its append again after each
// response to a heartbeat. Heartbeats pass a long append, so its repetitions would fill a slow link.
type longAppends map[uint64]longAppend

type longAppend struct {
	term, index uint64
	until       time.Duration // when its answer is overdue; 0 until it was seen to wait for the link
}

// answerAfter is how long a follower may take to answer a long append that has crossed the link, apart from the distance.
const answerAfter = 300 * time.Millisecond

// note records a message that is sent, if it is a long append.
func (l *longAppends) note(m *pb.Message, size int) {
	if size < links.LongMessage || m.GetType() != pb.MsgApp {
		return
	}
	if _, known := (*l)[m.GetTo()]; *l == nil || !known && len(*l) >= maxReplicas {
		*l = longAppends{}
	}
	(*l)[m.GetTo()] = longAppend{term: m.GetTerm(), index: m.GetIndex()}
}

// repeats reports whether a message repeats a long append that is still under way to a node.
func (l longAppends) repeats(g *Group, t *Turn, to ident.NodeID, m *pb.Message) bool {
	last, ok := l[m.GetTo()]
	if !ok || len(m.GetEntries()) == 0 || last.term != m.GetTerm() || last.index != m.GetIndex() {
		return false
	}
	if t.Out.LongAppendWaits(to, g.cfg.Tablet) {
		last.until = t.Now + g.cfg.Links.Wait(answerAfter, 2)
		l[m.GetTo()] = last
	}
	return t.Now < last.until
}
