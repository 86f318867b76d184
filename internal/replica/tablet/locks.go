package tablet

import (
	"time"

	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/replica/statemachine"
	"github.com/quorddb/quord/internal/replica/txn"
	"github.com/quorddb/quord/internal/storage/kv"
)

// locking is the part of a Group that concerns transactions over several tablets. Package participant uses it.
type locking struct {
	reserved txn.Reserve
	// reads wait until the locks are no longer by.
	reads []read
	by    *txn.Locks
	// overdue are locks for which reads have waited long enough.
	overdue *txn.Locks
	// latest are the locks after the last entry, and since is the tablet time of the entry that has brought them.
	latest *txn.Locks
	since  int64
	// unlocked is that of EntryEvents.
	unlocked uint64
	// finishing is the batch of the latest Finish that this replica has proposed while it had locks, and finishAt its position.
	finishing txn.ID
	finishAt  kv.Position
	// awaited is set from when a read, a Cut or another entry needs the tablet without locks, until a reservation finds it so.
	awaited bool
	// share is the latest one that this replica has evaluated.
	share evaluatedShare
}

// evaluatedShare holds the lookups of a share, which count once its batch is committed.
type evaluatedShare struct {
	batch txn.ID
	hits  statemachine.Hits
}

// Locks returns the keys that a prepared batch of transactions has locked as of the last applied entry, or nil.
func (g *Group) Locks() *txn.Locks { return g.head.state.Locks() }

// Finished returns the highest serial number of a batch that the tablet has finished.
func (g *Group) Finished() uint64 { return g.head.state.Finished() }

// LastIndex returns about the index of the last entry that this replica has proposed or received.
func (g *Group) LastIndex() uint64 { return g.lastIndex() }

// Reserve tells the leader of a reservation. Until its release, the leader proposes no split and no layout. If the whole tablet is
// reserved, it proposes only what Write is given.
func (g *Group) Reserve(r txn.Reserve) {
	g.locking.reserved = r
	if r != txn.Release && g.Locks() == nil {
		g.locking.awaited = false
	}
}

// noteFinish notes a write that has just been proposed, if it may end the locks.
func (g *Group) noteFinish(commands []request.Command) {
	if g.Locks() == nil {
		return
	}
	f, ok := statemachine.IsFinish(commands)
	if !ok {
		return
	}
	g.locking.finishing, g.locking.finishAt = f.Batch, kv.Position{Index: g.lastIndex(), Term: g.term}
	if f.Committed && f.Batch == g.locking.share.batch {
		g.cfg.Lookups.AddOfWrites(g.locking.share.hits)
		g.locking.share = evaluatedShare{}
	}
}

// MayRelock reports whether the leader may propose the next Prepare although the tablet has locks. That is so if their Finish is the only
// entry in its log that is not applied, and if nothing waits for a moment without locks.
func (g *Group) MayRelock() bool {
	l, next := &g.locking, kv.Position{Index: g.Applied() + 1, Term: g.term}
	finishes := g.Locks() != nil && l.finishing == g.Locks().Batch && l.finishAt == next
	return finishes && g.lastIndex() == next.Index && !l.awaited
}

// yieldsToTransaction reports whether an entry has to wait until the tablet is neither reserved nor locked.
func (g *Group) yieldsToTransaction(k statemachine.Kind) bool {
	if k == statemachine.Split || k == statemachine.SetLayout || k == statemachine.SetTime {
		return g.locking.reserved != txn.Release || g.Locks() != nil
	}
	return k != statemachine.Write && g.locking.reserved == txn.Whole
}

// Fetch reads data for the coordinator of transactions from the applied state. Damaged deletions are an error, unless this is the only
// replica: that answers without them, and notes the damage. The caller must pass a damage error to NoteCorruption.
func (g *Group) Fetch(now time.Duration, f *txn.Fetch) (txn.Answer, error) {
	r := g.readContext(now)
	r.Locks = nil
	a, err := g.applier.Fetch(&r, f)
	a.Applied = g.Applied()
	if err == nil && r.Corruption != nil {
		if !g.OnlyReplica() {
			return txn.Answer{}, r.Corruption
		}
		g.NoteCorruption(r.Corruption)
	}
	return a, err
}

// EvaluateShare calls that of the Applier on the applied state. The caller must pass a damage error to NoteCorruption.
func (g *Group) EvaluateShare(now time.Duration, batch txn.ID, s *txn.Share, commands []txn.Shared) (*txn.Prepare, txn.Result, error) {
	r := g.readContext(now)
	p, result, err := g.applier.EvaluateShare(&r, s, commands)
	if p != nil {
		g.locking.share = evaluatedShare{batch, statemachine.Hits{Found: r.Found, Missed: r.Missed}}
	}
	return p, result, err
}

// awaitUnlock lets a read wait that has met locks. Only the leader knows when it ends.
func (g *Group) awaitUnlock(rd read, met *txn.Locks) {
	l := &g.locking
	l.awaited = true
	switch {
	case !g.leading:
		rd.waiter.Ended(request.NotLeader, nil)
	case met != g.Locks(): // another goroutine has evaluated the read
		g.reads.addAt(0, rd)
	case met == l.overdue || len(l.reads) >= maxWaiting || rd.merged:
		rd.waiter.Ended(request.Locked, nil)
	default:
		g.releaseLockedReads()
		l.reads, l.by = append(l.reads, rd), met
	}
}

// releaseLockedReads makes the reads due whose locks have gone.
func (g *Group) releaseLockedReads() {
	l := &g.locking
	if len(l.reads) == 0 || l.by == g.Locks() {
		return
	}
	g.reads.addAt(0, l.reads...)
	l.reads = nil
}

// RefuseLockedReads ends the reads that wait for the present locks with request.Locked, and those that meet them later.
func (g *Group) RefuseLockedReads() {
	g.locking.overdue = g.Locks()
	g.endLockedReads(request.Locked)
}

func (g *Group) endLockedReads(o request.Outcome) {
	list := g.locking.reads
	g.locking.reads = nil
	for _, rd := range list {
		rd.waiter.Ended(o, nil)
	}
}
