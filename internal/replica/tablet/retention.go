package tablet

import (
	"slices"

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

// before returns a position with at least the given number of bytes after it, or 0 if none is known. It forgets the marks
// before this position.
func (r *retention) before(size uint64) uint64 {
	after := slices.IndexFunc(r.marks, func(m mark) bool { return r.bytes-m.bytes < size })
	if after <= 0 { // the latest mark is always nearer
		return 0
	}
	r.marks = slices.Delete(r.marks, 0, after-1)
	return r.marks[0].index
}

// lagEntries returns how many entries are kept for a follower that lags. Beyond half the number of keys, a snapshot costs less. The limit
// in bytes is lagBytes.
func (g *Group) lagEntries() uint64 {
	return max(4*g.retention.truncateAt, uint64(max(g.head.state.Sizes.Keys.Total(), 0))/2)
}

// truncate truncates the log when enough entries are applied. It keeps lagEntries for followers that lag, all entries that a
// snapshot transfer needs, and afterwards those that its receiver needs to catch up (catchUp).
func (g *Group) truncate(l *lane) {
	applied := g.head.applied
	if applied.Index-g.log.start.Index < g.retention.truncateAt && g.retention.applied < truncateBytes {
		return
	}
	tail := g.tail()
	if tail > 0 && !g.retention.mark(applied.Index) {
		return
	}
	to := applied
	if g.leading && !g.fastPath.on {
		lowest := applied.Index
		g.raft.WithProgress(func(_ uint64, _ raft.ProgressType, pr progress) { lowest = min(lowest, pr.Match) })
		if applied.Index-lowest < g.lagEntries() && g.retention.applied < lagBytes {
			to.Index = lowest
		}
		if lowest < applied.Index {
			tail *= lagging
		}
		if len(g.retention.rounds) > 0 {
			to.Index = g.advanceRounds(to.Index)
		}
	}
	if tail > 0 {
		to.Index = min(to.Index, g.retention.before(tail))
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
	if to.Index <= g.log.start.Index {
		return
	}
	term, err := g.log.Term(to.Index)
	if err != nil {
		return // unreadable; the next turn tries again
	}
	to.Term = term
	l.state.Log = append(l.state.Log, kv.LogOp{Group: g.cfg.Tablet, Truncate: &to})
	g.log.truncate(to)
	g.retention.applied = 0
}
