package tablet

import (
	"sort"

	"github.com/quorddb/quord/internal/storage/kv"
	"go.etcd.io/raft/v3"
)

// retention decides which applied entries stay in the log: those for followers that lag, and those that a snapshot
// transfer and its receiver need.
type retention struct {
	truncateAt   uint64 // truncateThreshold, except in tests
	applied      int    // bytes of entries applied since the last truncation
	bytes        uint64 // bytes of all entries applied since this replica was opened
	needSnapshot bool   // raft needs a snapshot for a follower
	marks        []mark // of a large tablet: positions in the log, markEvery apart, oldest first
	floor        floor
	// opened is the applied index when this replica was opened. storedEntry is about the size of an entry before it, or 0 if not known yet.
	opened, storedEntry uint64

	transferIndex uint64 // the log is kept after this index for a snapshot transfer; 0: no transfer
	transferBytes uint64 // value of bytes when the transfer began
	rounds        []catchUp
}

// mark is a position in the log, with the value of retention.bytes when it was applied.
type mark struct{ index, bytes uint64 }

// Limits for the log of a large tablet, which would take long to copy. Its replicas keep the latest applied entries, even if
// no follower is known to lack them. So when the leader dies, a new one can send them to the others, and later to the old
// one.
const (
	tailShare = 16      // the entries take up to this part of the tablet's size,
	maxTail   = 8 << 20 // and up to so many bytes
	lagging   = 4       // or so many times as much at a leader with a follower that lags
	markEvery = 256 << 10
)

// tail returns how many bytes of applied entries are kept. It is 0 for a small tablet.
func (g *Group) tail() uint64 {
	n := uint64(max(g.head.state.Sizes.Bytes.Total(), 0)) / tailShare
	if n < truncateBytes || g.fastPath.on {
		return 0
	}
	return min(n, maxTail)
}

// mark notes the position that was just applied. It returns false if the latest mark is recent enough.
func (r *retention) mark(index uint64) bool {
	if n := len(r.marks); n > 0 && r.bytes-r.marks[n-1].bytes < markEvery {
		return false
	}
	r.marks = append(r.marks, mark{index, r.bytes})
	return true
}

// before returns a position with at least the given number of bytes after it, or 0 if none is known.
func (r *retention) before(size uint64) uint64 {
	after := sort.Search(len(r.marks), func(i int) bool { return r.bytes-r.marks[i].bytes < size })
	switch {
	case after > 0:
		return r.marks[after-1].index
	case r.storedEntry > 0 && r.bytes < size:
		return r.opened - min((size-r.bytes)/r.storedEntry+1, r.opened)
	case r.bytes >= size:
		return r.opened
	}
	return 0
}

// lagEntries returns how many entries are kept for a follower that lags. Beyond half the number of keys, a snapshot costs less. The limit
// in bytes is lagBytes. The entries that are on their way to a far follower come on top.
func (g *Group) lagEntries() uint64 {
	return max(4*g.retention.truncateAt, uint64(max(g.head.state.Sizes.Keys.Total(), 0))/2) + g.log.hard.Commit - g.expectedIndex()
}

// truncate truncates the log when enough entries are applied.
func (g *Group) truncate(l *lane) {
	r, applied := &g.retention, g.head.applied.Index
	due := applied-g.log.start.Index >= r.truncateAt || r.applied >= truncateBytes
	if g.tail() > 0 {
		due = r.mark(applied) && due
	}
	if due || r.floor.surplus {
		l.state.Log = g.appendTruncation(l.state.Log)
	}
}

// truncationPoint returns the index up to which the log is no longer needed, at least its start. It keeps lagEntries for followers that lag,
// the KeptLog, all entries that a snapshot transfer needs, and afterwards those that its receiver needs to catch up.
// It also advances the rounds of these receivers (catchUp).
func (g *Group) truncationPoint() uint64 {
	applied, tail := g.head.applied, g.tail()
	to := applied
	if g.leading && !g.fastPath.on {
		lowest := applied.Index
		g.raft.WithProgress(func(_ uint64, _ raft.ProgressType, pr progress) { lowest = min(lowest, pr.Match) })
		near := tail == 0 || KeptLogOf(g).bytesAfter(max(lowest, g.log.start.Index)) < lagBytes // the log may be from before a restart
		if near && applied.Index-lowest < g.lagEntries() && g.retention.applied < lagBytes {
			to.Index = lowest
		}
		if lowest < applied.Index && !g.diskLow() {
			tail *= lagging
		}
		if len(g.retention.rounds) > 0 {
			to.Index = g.advanceRounds(to.Index)
		}
	}
	if tail > 0 {
		to.Index = KeptLogOf(g).limit(min(to.Index, g.retention.before(tail)))
	}
	if g.retention.transferIndex > 0 {
		to.Index = min(to.Index, g.retention.transferIndex)
	}
	if g.corruption.retainIndex > 0 {
		to.Index = min(to.Index, g.corruption.retainIndex)
	}
	if !g.fastPath.on && !g.replaying {
		// The library learns only at the end of the turn that these entries are applied. Until then a message may
		// make it read them.
		to.Index = min(to.Index, g.raft.BasicStatus().Applied)
	}
	return max(to.Index, g.log.start.Index)
}

// appendTruncation truncates the log as far as possible, and appends that change to ops.
func (g *Group) appendTruncation(ops []kv.LogOp) []kv.LogOp {
	r, index := &g.retention, g.truncationPoint()
	r.floor.surplus, r.floor.idle = false, false
	if index == g.log.start.Index {
		return ops
	}
	term, err := g.log.Term(index)
	if err != nil {
		return ops // unreadable; the next turn tries again
	}
	to := kv.Position{Index: index, Term: term}
	g.log.truncate(to)
	r.applied = 0
	for len(r.marks) > 0 && r.marks[0].index < index {
		r.marks = r.marks[1:]
	}
	return append(ops, kv.LogOp{Group: g.cfg.Tablet, Truncate: &to})
}
