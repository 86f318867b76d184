package tablet

import (
	"cmp"
	"slices"

	"go.etcd.io/raft/v3"
)

// catchUp tracks a replica that has installed a snapshot and now reads the entries written since from the log. As in
// Ongaro's dissertation (4.2.1) this takes several rounds: a round ends when the replica has all entries that were
// applied when the round began, and the next round covers the entries written during it.
//
// The leader keeps the log of a round as long as fewer bytes are written during the round than the round covers. This
// bounds the log to twice its size at the end of the transfer. A replica that takes longer is slower than the writes
// and would never catch up.
type catchUp struct {
	replica uint64
	from    uint64 // the log is kept after this index
	end     uint64 // the last entry of the round
	size    uint64 // bytes of the entries between from and end; began: Group.bytes at the beginning of the round
	began   uint64
}

// catchUp begins the first round of a replica that has installed a snapshot at index.
func (g *Group) catchUp(replica, index uint64) {
	if g.retention.transferIndex == 0 || g.retention.transferIndex > index {
		return // the log was not kept for this replica
	}
	g.endRounds(replica)
	g.retention.rounds = append(g.retention.rounds, catchUp{replica, index, g.head.applied.Index, g.retention.bytes - g.retention.transferBytes, g.retention.bytes})
}

func (g *Group) endRounds(replica uint64) {
	g.retention.rounds = slices.DeleteFunc(g.retention.rounds, func(c catchUp) bool { return c.replica == replica })
}

// advanceRounds advances the rounds and returns the index up to which the log may be truncated, at most to.
func (g *Group) advanceRounds(to uint64) uint64 {
	g.retention.rounds = slices.DeleteFunc(g.retention.rounds, func(c catchUp) bool {
		_, there := g.head.descriptor.Replica(c.replica)
		return !there
	})
	over := func(c *catchUp, match uint64) bool {
		written := g.retention.bytes - c.began
		if match < c.end {
			if written > max(c.size, lagBytes) || match < g.log.start.Index {
				return true
			}
			to = min(to, c.from)
			return false
		}
		if g.head.applied.Index-c.end < g.lagEntries() && written < lagBytes {
			to = min(to, match) // from now on this is an ordinary follower
			return true
		}
		c.from, c.end, c.size, c.began = c.end, g.head.applied.Index, written, g.retention.bytes
		to = min(to, c.from)
		return false
	}
	g.raft.WithProgress(func(id uint64, _ raft.ProgressType, pr progress) {
		if i := slices.IndexFunc(g.retention.rounds, func(c catchUp) bool { return c.replica == id }); i >= 0 && over(&g.retention.rounds[i], pr.Match) {
			g.endRounds(id)
		}
	})
	return to
}

// StoredBy returns how many voters have the log on disk up to an index, as far as this leader knows, less one for the leader. Its own sync
// may end after those of the others.
func (g *Group) StoredBy(index uint64) (n int) {
	if g.fastPath.on || !g.leading {
		return 0
	}
	d := &g.head.descriptor
	g.raft.WithProgress(func(id uint64, _ raft.ProgressType, pr progress) {
		if r, ok := d.Replica(id); ok && r.Role == Voter && pr.Match >= index {
			n++
		}
	})
	return max(n-1, 0)
}

// Stored appends to dst, for each voter including this leader, the index up to which it has the log on disk, as far as this
// leader knows: the highest one first. It appends nothing if this replica does not lead.
func (g *Group) Stored(dst []uint64) []uint64 {
	switch {
	case g.fastPath.on:
		return append(dst, g.head.applied.Index)
	case !g.leading || g.raft.BasicStatus().RaftState != raft.StateLeader: // the library has forgotten the progress of the replicas
		return dst
	}
	before, d := len(dst), &g.head.descriptor
	g.raft.WithProgress(func(id uint64, _ raft.ProgressType, pr progress) {
		if r, ok := d.Replica(id); ok && (r.Role == Voter || r.Role == Incoming) {
			dst = append(dst, pr.Match)
		}
	})
	slices.SortFunc(dst[before:], func(a, b uint64) int { return cmp.Compare(b, a) })
	return dst
}
