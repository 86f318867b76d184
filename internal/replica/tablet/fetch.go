package tablet

import (
	"slices"

	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"

	"github.com/quorddb/quord/internal/replica/statemachine"
	"github.com/quorddb/quord/internal/storage/kv"
)

// While the store is cold, a replica fetches the keys of an entry as soon as it has appended it, and applies the entry only after that
// fetch (ADR 70). So the reads overlap with each other, with the sync and with the replication, and the worker does not wait for them.
//
// The library hands out a committed entry only after it has heard that the entry is in the log. A replica tells it so when the fetch has
// ended. Until then the library goes on with appends, heartbeats and votes, as it would beside a slow writer of the log, and it never
// takes a waiting entry for applied. The promises to other replicas, and the leader's own acknowledgement, depend only on the sync.

// Fetcher runs the fetches of a node's replicas.
type Fetcher interface {
	// Start fetches keys on other goroutines, and reports whether it does. If so, it calls done later, unless the group is no longer in
	// use. The fetch may have failed, or may still hang.
	Start(g *Group, keys *statemachine.ColdKeys, done func()) bool
	// Wait fetches keys at once. Lanes call it.
	Wait(keys *statemachine.ColdKeys)
}

const (
	// fetchKeys is the number of keys from which on a fetch takes no further entry.
	fetchKeys = 128
	// maxFetches bounds the fetches of one replica whose entries still wait. So it bounds the data that is read ahead.
	maxFetches = 8
)

// fetches tracks which entries of the log wait for a fetch.
type fetches struct {
	// The entries up to ready do not wait. Those up to begun belong to one of under, and later ones wait for a fetch of their own.
	ready, begun uint64
	under        []*fetch // in the order of the log
	// The keys of the entries after skipped, up to examined, were looked at when they were appended. Other entries get a fetch when they
	// are applied, and the last one of these is waitedFor.
	skipped, examined, waitedFor uint64
	// appended tells the library that the log has all entries up to some index. It is nil when the library has heard all of that.
	appended *pb.Message
}

// fetch is the fetch for some consecutive entries.
type fetch struct {
	last  uint64
	ended bool
}

// ColdKeys returns an empty list for keys of the tablet, or nil if nothing is worth fetching.
func (g *Group) ColdKeys() *statemachine.ColdKeys {
	if g.cfg.Fetcher == nil || kv.ColdFetcher(g.cfg.Store) == nil {
		return nil
	}
	s := &g.head.state
	return statemachine.NewColdKeys(g.cfg.Store, g.cfg.Machine, &statemachine.ReadContext{
		Time: s.Time, MaxValue: g.cfg.MaxValue, Databases: s.Databases, Format: g.Format(),
	})
}

// AwaitsDisk reports whether committed entries wait for their fetch.
func (g *Group) AwaitsDisk() bool {
	f := &g.fetches
	if g.fastPath.on {
		return g.fastPath.awaits(f.ready)
	}
	return f.ready < min(g.log.hard.Commit, g.log.last)
}

// entriesMayWait reports whether entries may wait for a fetch. In a joint configuration and during a split, followers learn of a commit
// before the leader has applied it (limitCommit), so the leader must not stay behind them.
func (g *Group) entriesMayWait() bool {
	return !g.corruption.stuck && !AppliesFromDisk(g) && !(g.leading && (g.head.descriptor.Joint || g.Splitting()))
}

// replace notes that the log has new entries from an index on.
func (f *fetches) replace(first uint64) {
	f.ready, f.skipped, f.examined = min(f.ready, first-1), min(f.skipped, first-1), min(f.examined, first-1)
	if first <= f.begun {
		f.begun, f.under = f.ready, nil
	}
}

// fetchAhead begins the fetches that have room, and lets the entries go on whose fetches have ended.
func (g *Group) fetchAhead() {
	f := &g.fetches
	if f.ready < g.log.last && !g.entriesMayWait() {
		f.ready, f.begun, f.under = g.log.last, g.log.last, nil
	}
	for f.ready < g.log.last {
		if len(f.under) > 0 && f.under[0].ended {
			f.ready = f.under[0].last
			f.under = slices.Delete(f.under, 0, 1)
			continue
		}
		if f.begun == g.log.last || len(f.under) >= maxFetches {
			break
		}
		g.beginFetch()
	}
	g.reportAppended()
}

// beginFetch begins the fetch for the next entries. If they need none, they wait only for the entries before them.
func (g *Group) beginFetch() {
	f, keys := &g.fetches, g.ColdKeys()
	if keys == nil || f.begun < g.log.tailStart() {
		f.begun = g.log.last
	} else {
		if f.examined != f.begun {
			f.skipped = f.begun
		}
		f.begun += uint64(addEntries(keys, g.log.tail[f.begun-g.log.tailStart():]))
		f.examined = f.begun
	}
	if keys != nil && keys.Len() > 0 {
		next := &fetch{last: f.begun}
		if g.cfg.Fetcher.Start(g, keys, func() { next.ended = true; g.fetchAhead() }) {
			f.under = append(f.under, next)
			return
		}
	}
	if n := len(f.under); n > 0 {
		f.under[n-1].last = f.begun
	} else {
		f.ready = f.begun
	}
}

// addEntries adds the keys of the first entries, at least one, and returns the number of these.
func addEntries(keys *statemachine.ColdKeys, entries []*pb.Entry) (n int) {
	for ; n < len(entries) && keys.Len() < fetchKeys; n++ {
		if e := entries[n]; e.GetType() == pb.EntryNormal && len(e.GetData()) > 0 {
			keys.AddEntry(e.GetData())
		}
	}
	return n
}

// reportAppended tells the library that those entries are in the log which no longer wait.
func (g *Group) reportAppended() {
	f := &g.fetches
	m := f.appended
	switch {
	case m == nil:
		return
	case m.GetIndex() <= f.ready:
		f.appended = nil
	case f.ready <= g.log.tailStart():
		return
	default:
		part := newMessage() // the library ignores it if the term has changed since
		part.kind, part.from, part.to, part.term = pb.MsgStorageAppendResp, raft.LocalAppendThread, g.replica, m.GetTerm()
		part.index, part.logTerm = f.ready, g.log.tail[f.ready-g.log.tailStart()-1].GetTerm()
		m = &part.Message
	}
	_ = g.raft.Step(m) // the library accepts its own messages
}

// behind reports whether the replica has so many entries to fetch that further ones should stay at the leader.
func (f *fetches) behind(l *raftLog) bool {
	return len(f.under) > 0 && (f.begun < l.last || l.bytes > maxUnapplied)
}

// fetchNow fetches the keys of the next entries to apply, unless that was done before. The worker waits for it. This is for the entries
// that could not wait, such as those of a replay.
func (g *Group) fetchNow() {
	f, next := &g.fetches, g.work.applying
	if index := next[0].GetIndex(); f.skipped < index && index <= f.examined || index <= f.waitedFor {
		return
	}
	if keys := g.ColdKeys(); keys != nil {
		f.waitedFor = next[addEntries(keys, next)-1].GetIndex()
		g.cfg.Fetcher.Wait(keys)
	}
}
