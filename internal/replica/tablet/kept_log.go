package tablet

import (
	"sort"

	"go.etcd.io/raft/v3"

	"github.com/quorddb/quord/internal/base/ident"
)

// A copy of a large tablet takes minutes. So its replicas keep the entries that a voter lacks, on disk, until these take a quarter of the
// tablet's size. All replicas do that, because another one may lead when the voter returns.
//
// Only the leader knows what the voters have. It computes the floor of the log, the index up to which they have it, and package lag
// brings that to the followers. A replica truncates no entry after the floor that it knows, and begins with the start of its log. So a lost
// message, a restart or a split make it keep more, not less. A wrong floor costs a copy or disk space, never data.
//
// The floor is not stored, and a crash undoes truncations. So the log that a replica finds on disk may begin long before the real floor.
// At the bound, the replica therefore drops only the oldest entries. Once all entries from before its start are dropped, it gives up the log.

const (
	// keptShare is the part of a tablet's size that the entries after the floor may take.
	keptShare = 4
	// sampledEntries is the number of entries from which a replica estimates the size of the log that it has found on disk. It leaves
	// out the largest of them, because one rare large entry would make it give up the log.
	sampledEntries = 64
)

// floor is a replica's knowledge of the entries that the voters have.
type floor struct {
	index uint64
	// found is the end of the log when this replica was opened.
	found uint64
	// inherited is the floor when this replica became the leader of term. A voter that has not answered since is assumed to have that much.
	inherited, term uint64
	// size is the largest size of the tablet since a voter began to lag. So a split does not halve the log that is kept.
	size uint64
	// surplus is set when much of the log is no longer needed. The next applied entry truncates it, or the next turn if idle is set, too.
	surplus, idle bool
}

// KeptLog is the log that a replica keeps for voters that lag.
type KeptLog struct{ g *Group }

// KeptLogOf returns the kept log of a replica.
func KeptLogOf(g *Group) KeptLog { return KeptLog{g} }

// Wanted reports whether the tablet is large enough to keep one, and has other replicas.
func (k KeptLog) Wanted() bool { return k.g.tail() > 0 }

// Bytes returns about the size of the applied entries in the log.
func (k KeptLog) Bytes() uint64 { return k.bytesAfter(k.g.log.start.Index) }

// Unapplied returns about the size of the committed entries that the replica still has to apply from its disk, as after a repair. Its
// leader does not know of them.
func (k KeptLog) Unapplied() uint64 {
	g := k.g
	applied := g.head.applied.Index
	if !AppliesFromDisk(g) || applied <= g.retention.opened {
		return 0
	}
	return (g.log.hard.Commit - applied) * (g.retention.bytes / (applied - g.retention.opened))
}

// Lag describes what another replica lacks.
type Lag struct {
	Node ident.NodeID
	// Bytes is about the size of the missing entries. If Copy is set, the log no longer has them, and Bytes is the tablet's size.
	Bytes uint64
	Copy  bool
}

// Leads reports whether this replica knows what the others have. The library forgets that when it steps down, before the next turn.
func (k KeptLog) Leads() bool {
	return k.g.Serving() && k.g.raft.BasicStatus().RaftState == raft.StateLeader
}

// Survey computes the floor at a replica that Leads, and returns it with the lags of the others.
func (k KeptLog) Survey() (index uint64, lags []Lag) {
	g, f := k.g, &k.g.retention.floor
	if f.term != g.term {
		f.inherited, f.term = f.index, g.term
	}
	f.index = g.head.applied.Index
	g.raft.WithProgress(func(id uint64, _ raft.ProgressType, pr progress) {
		r, known := g.head.descriptor.Replica(id)
		if !known {
			return
		}
		has := pr.Match
		if has == 0 && r.Role.Votes() {
			has = k.assumed(f.inherited)
		}
		if has == 0 && !r.Role.Votes() || has < g.log.start.Index {
			lags = append(lags, Lag{Node: r.Node, Bytes: uint64(g.head.state.Sizes.Bytes.Total()), Copy: true})
			return
		}
		if r.Role.Votes() {
			f.index = min(f.index, has)
		}
		if id != g.replica {
			lags = append(lags, Lag{Node: r.Node, Bytes: k.bytesAfter(has)})
		}
	})
	return f.index, lags
}

// Hear takes the result of Survey at another node, if that one leads. A leader that has restarted may name an index before this log.
func (k KeptLog) Hear(from ident.NodeID, index uint64) {
	if leader, ok := k.g.Leader(); ok && leader == from && index >= k.g.log.start.Index {
		k.g.retention.floor.index = index
	}
}

// Trim has the entries removed that are no longer kept, even if nobody writes to the tablet. The caller repeats it a few times a second.
// It returns true if the replica needs a turn for that.
func (k KeptLog) Trim() bool {
	g, f := k.g, &k.g.retention.floor
	if g.corruption.stuck || g.corruption.err != nil {
		return false
	}
	waited := f.surplus
	f.surplus = k.Bytes() > k.bytesAfter(g.truncationPoint())+truncateBytes
	if !f.surplus || !waited {
		return false
	}
	if g.cfg.Withheld != nil {
		if withheld, _ := g.cfg.Withheld(g.cfg.Tablet); withheld > fewWithheld {
			// A truncation outside apply makes the store write the withheld changes first, which delays clients.
			if k.Bytes() > 2*lagging*maxTail || g.diskLow() { // a low disk refuses the write that would truncate
				g.cfg.CheckpointSoon()
			}
			return false
		}
	}
	f.idle = true
	return true
}

func (g *Group) diskLow() bool { return g.cfg.DiskLow != nil && g.cfg.DiskLow() }

// assumed returns a floor, or the start of the log if that has passed the floor and is still among the entries found on disk.
func (k KeptLog) assumed(floor uint64) uint64 {
	return max(floor, min(k.g.log.start.Index, k.g.retention.floor.found))
}

// limit returns the index up to which the log may be truncated, at most to.
func (k KeptLog) limit(to uint64) uint64 {
	g, f := k.g, &k.g.retention.floor
	size, from := uint64(g.head.state.Sizes.Bytes.Total()), k.assumed(f.index)
	if from >= to || from < g.log.start.Index {
		f.size = size
		return to
	}
	f.size = max(f.size, size)
	fits := func(index uint64) bool { return k.bytesAfter(index) <= min(f.size/keptShare, size) }
	last := min(max(from, f.found), to)
	if !fits(last) || g.diskLow() {
		return to
	}
	return from + uint64(sort.Search(int(last-from), func(i int) bool { return fits(from + uint64(i)) }))
}

// bytesAfter returns about the size of the applied entries after an index of the log.
func (k KeptLog) bytesAfter(index uint64) uint64 {
	r := &k.g.retention
	switch {
	case index >= k.g.head.applied.Index:
		return 0
	case index < r.opened:
		return r.bytes + (r.opened-index)*k.storedEntryBytes()
	}
	i := sort.Search(len(r.marks), func(i int) bool { return r.marks[i].index >= index })
	if i == len(r.marks) {
		return 0
	}
	return r.bytes - r.marks[i].bytes
}

// storedEntryBytes returns about the mean size of the entries that were applied before the replica was opened. The log must have some.
func (k KeptLog) storedEntryBytes() uint64 {
	r, l := &k.g.retention, k.g.log
	if r.storedEntry > 0 {
		return r.storedEntry
	}
	count, sum, largest := r.opened-l.start.Index, 0, 0
	samples := min(count, sampledEntries)
	for i := range samples {
		at := l.start.Index + 1 + i*count/samples
		if entries, err := l.store.Entries(l.group, at, at+1, 0); err == nil { // damage is handled when a follower needs the entry
			size := len(entries[0].Data)
			sum, largest = sum+size, max(largest, size)
		}
	}
	if samples < count {
		sum, samples = sum-largest, samples-1
	}
	r.storedEntry = uint64(sum)/samples + entryOverhead
	return r.storedEntry
}
