package tablet

import (
	"cmp"
	"time"

	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/base/ident"
	"github.com/quorddb/quord/internal/redis/hint"
	"github.com/quorddb/quord/internal/redis/quota"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/replica/statemachine"
)

// Waiter receives the outcome of an accepted write or read, exactly once. It is called from Applied, or from the call
// that ends the wait.
type Waiter interface {
	// Ended reports request.Done with one reply for each command, request.Unknown, request.Forgotten, request.Moved if the
	// tablet no longer has all keys (see Group.Slots), request.LayoutChanging or request.Locked. A read at a replica that
	// does not lead may also end with request.NotLeader.
	Ended(o request.Outcome, replies [][]byte)
}

// LookupCounter is a Waiter that is told of the hits and misses of the reads that its write encloses. The call precedes Ended, and comes
// from the goroutine that applies the entry.
type LookupCounter interface {
	CountLookups(found, missed uint64)
}

type waitKey struct {
	node   ident.NodeID
	boot   uint64
	number uint64
}

func (k waitKey) compare(o waitKey) int {
	return cmp.Or(k.node.Compare(o.node), cmp.Compare(k.boot, o.boot), cmp.Compare(k.number, o.number))
}

// Fullness tells a write where there is no room for more data. Its entry carries that to all replicas.
type Fullness struct {
	All       bool
	Keyspaces *quota.Marks // may be nil
}

// Write proposes the commands of one write, which it copies. If it returns request.Accepted, the waiter receives the outcome. Otherwise
// nothing was proposed, and the outcome tells why.
func (g *Group) Write(now time.Duration, r *Request, full Fullness) request.Outcome {
	e := entryOf(g, now, r, full)
	return g.write(now, &e, r.Waiter)
}

// entryOf returns the entry for a write, without the fields of completeEntry.
func entryOf(g *Group, now time.Duration, r *Request, full Fullness) statemachine.Entry {
	e := statemachine.Entry{Kind: statemachine.Write, ID: r.ID, Time: g.clock.Now(now), Commands: r.Commands, Full: full.All, Publishing: r.Publishing, Seed: r.seed}
	if g.Format().Has(format.KeyspaceLimits) {
		e.Keyspaces = full.Keyspaces
	}
	if g.Format().Has(format.ScriptInfo) {
		e.Info = g.cfg.Long.InfoFor(r.Commands)
	}
	return e
}

// completeEntry sets the limits of an entry, and its seed unless it has one.
func completeEntry(g *Group, e *statemachine.Entry) {
	if e.Seed == 0 {
		e.Seed = g.cfg.Random.Uint64()
	}
	e.MaxValue = uint64(g.cfg.MaxValue)
	if g.Format().Has(format.ScriptTimeLimit) {
		e.ScriptLimit = g.cfg.Long.ScriptLimit()
	}
	if g.Format().Has(format.CommandMemory) {
		e.Memory = g.cfg.Long.Memory()
	}
}

// write proposes an entry whose kind, id, time and commands are set. It is otherwise like Write.
func (g *Group) write(now time.Duration, e *statemachine.Entry, w Waiter) request.Outcome {
	switch {
	case !g.leading:
		return request.NotLeader
	case len(g.waiting) >= maxWaiting:
		return request.QueueFull
	case g.corruption.stuck:
		return request.Damaged
	case g.Splitting() && statemachine.ConcernsAllSlots(e.Commands):
		return request.Splitting
	}
	if o := g.checkFormat(e.Commands); o != request.Accepted {
		return o
	}
	key := waitKey{e.ID.Node, e.ID.Boot, e.ID.Number}
	if _, ok := g.waiting[key]; ok {
		// This is a retry of a write that was already proposed in this term. The entry's outcome goes to the new
		// waiter; the earlier attempt has given up.
		g.waiting[key] = w
		return request.Accepted
	}
	if g.mustCheckWrites() {
		if err := g.applier.FindCorruption(e); err != nil {
			g.NoteCorruption(err)
			return request.Damaged // until the learners are removed, or can be used to repair this replica
		}
	}
	completeEntry(g, e)
	o := g.propose(e)
	if o != request.Accepted {
		return o
	}
	if hint.IsMerge(e.Commands) {
		g.clock.merges.note(now)
	}
	g.noteFinish(e.Commands)
	g.touch(now)
	g.waiting[key] = w
	return request.Accepted
}

// Expire proposes to delete expired keys. It has no waiter; a caller that depends on the deletion checks again.
func (g *Group) Expire(now time.Duration, keys statemachine.KeyList) request.Outcome {
	if !g.Serving() {
		return request.NotLeader
	}
	g.touch(now)
	return g.propose(&statemachine.Entry{Kind: statemachine.Expiry, Time: g.clock.Now(now), Commands: keys})
}

func (g *Group) propose(e *statemachine.Entry) request.Outcome {
	if g.yieldsToTransaction(e.Kind) {
		g.locking.awaited = true
		return request.Locked
	}
	if g.holdsBack(e) {
		return request.BackupCut
	}
	e.TimeSets, e.Layout = g.clock.timeSets, g.Layout().Number()
	data := e.Encode()
	var err error
	switch {
	case g.fastPath.on:
		err = g.fastPath.propose(g.lastIndex()+1, g.term, data)
	case e.Kind == statemachine.Split:
		err = g.proposeNow(data) // Splitting must know of it at once
	default:
		err = g.addProposal(data)
	}
	if err == nil {
		g.work.proposed++
		return request.Accepted
	}
	if !g.leading {
		return request.NotLeader
	}
	if g.handover.begun {
		return request.LeaderChanging
	}
	return request.QueueFull // too much is uncommitted
}

// explain adds the reason to the outcome of an entry that has just been applied.
func (g *Group) explain(o request.Outcome) request.Outcome {
	switch {
	case o.Kind() != request.Busy:
		return o
	case g.Locks() != nil:
		return request.Locked
	}
	return request.LayoutChanging
}

// lastIndex returns the index of the last entry, including proposals that raft has not returned yet. It may be too
// low by an entry that raft proposed itself. A read that then still finds its expired key waits again.
func (g *Group) lastIndex() uint64 { return g.log.last + g.work.proposed }
