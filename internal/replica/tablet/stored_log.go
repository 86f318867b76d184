package tablet

import (
	"errors"
	"fmt"

	"github.com/quorddb/quord/internal/storage/kv"
	pb "go.etcd.io/raft/v3/raftpb"
)

// A repair takes a replica back to its snapshot, and the log may have grown by gigabytes since. Such committed entries stay on disk, and
// the replica reads maxApplyPerTurn of them for each Ready. Only Open begins this state. Until its end:
//
//   - The replica takes new entries, because a majority may need it, but only half as fast as it applies old ones. So it catches up.
//   - It votes, but does not campaign. The library would first read all these entries, and the new leader would serve nothing until it
//     has applied them.
//
// If one of the entries is unreadable, the replica is stuck. It may miss a change of the members, so it does not campaign before its repair.

// maxBlanks is the number of entries that a replica with an unreadable log skips in one Ready.
const maxBlanks = 4096

// AppliesFromDisk reports whether the next entries that g applies are not in memory. It refuses to lead meanwhile.
func AppliesFromDisk(g *Group) bool { return g.log.tailStart() > passed(g) }

// refusesToLead reports whether g must not let the library campaign.
func refusesToLead(g *Group) bool { return g.corruption.lostLog || AppliesFromDisk(g) }

// passed returns the index of the last entry that g has applied, or has skipped because it is stuck.
func passed(g *Group) uint64 {
	if g.corruption.stuck && !g.fastPath.on {
		return max(g.head.applied.Index, g.raft.BasicStatus().Applied)
	}
	return g.head.applied.Index
}

// loadTail loads the entries after applied into memory. If the committed ones exceed a page (readPage), it keeps only the last of these. The
// replica cannot be used if an entry that loadTail reads is damaged.
func (l *raftLog) loadTail(applied uint64) error {
	for next := applied + 1; next <= l.last; {
		entries, err := l.readPage(next, l.last+1)
		if err != nil {
			return fmt.Errorf("%w beyond entry %d: %w", errLog, next-1, err)
		}
		if next += uint64(len(entries)); next < l.hard.Commit {
			next = l.hard.Commit
			continue
		}
		l.tail = append(l.tail, entries...)
		for _, e := range entries {
			l.added(e)
		}
	}
	return nil
}

// readPage returns the entries [lo, hi) from the store, or the first ones with at least maxUnapplied bytes. It fails if one of them is
// damaged, whereas a single read may just end before that one.
func (l *raftLog) readPage(lo, hi uint64) (page []*pb.Entry, err error) {
	for size := 0; lo < hi && size < maxUnapplied; {
		entries, err := l.read(lo, hi, uint64(maxUnapplied-size))
		if err != nil {
			return nil, err
		}
		for _, e := range entries {
			size += len(e.GetData()) + entryOverhead
		}
		page, lo = append(page, entries...), lo+uint64(len(entries))
	}
	return page, nil
}

// readAhead reads the committed entries of the next Ready if they are not in memory. The library would panic if its own read failed.
func readAhead(g *Group) error {
	l, from := g.log, passed(g)+1
	if from > l.tailStart() {
		return nil
	}
	if !g.corruption.lostLog {
		var err error
		l.ahead, err = l.read(from, l.tailStart()+1, maxApplyPerTurn)
		if errors.Is(err, kv.ErrCorrupt) {
			g.corruptCount++
			g.corruption.note(fmt.Errorf("%w beyond entry %d: %w", errLog, from-1, err))
			g.corruption.stuck, g.corruption.lostLog = true, true
			g.Abandon()
		} else if err != nil {
			return fmt.Errorf("tablet %d: read the log beyond entry %d: %w", g.cfg.Tablet, from-1, err)
		}
	}
	if g.corruption.lostLog { // the library cannot stop applying, so it gets blank entries, which the stuck replica skips
		for i := range min(l.tailStart()+1-from, maxBlanks) {
			l.ahead = append(l.ahead, newEntry(from+i, 0, pb.EntryNormal, nil))
		}
	}
	l.ahead = limit(l.ahead, maxApplyPerTurn)
	l.makeRoom()
	return nil
}

// makeRoom drops committed entries from a full tail, half as many bytes as ahead has. Then inflow lets new ones in. Earlier turns have
// written all entries of tail to the store.
func (l *raftLog) makeRoom() {
	l.credit = min(l.credit, 0)
	for _, e := range l.ahead {
		l.credit += (len(e.GetData()) + entryOverhead) / 2
	}
	drop := 0
	for l.credit > 0 && l.bytes > maxUnapplied && l.tail[drop].GetIndex() <= l.hard.Commit {
		size := len(l.tail[drop].GetData())
		l.bytes, l.credit = l.bytes-size, l.credit-size-entryOverhead
		drop++
	}
	l.dropFirst(drop)
}
