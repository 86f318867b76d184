package tablet

import (
	"cmp"
	"time"

	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/base/ident"
	"github.com/quorddb/quord/internal/redis/hint"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/replica/statemachine"
)

// Waiter receives the outcome of an accepted write or read, exactly once. It is called from Applied, or from the call
// that ends the wait.
type Waiter interface {
	// Ended reports request.Done with one reply for each command, request.Unknown, request.Forgotten, request.Moved if the
	// tablet no longer has all keys (see Group.Slots), or request.Busy if its layout has changed meanwhile. A read at a replica that
	// does not lead may also end with request.NotLeader.
	Ended(o request.Outcome, replies [][]byte)
}

type waitKey struct {
	node   ident.NodeID
	boot   uint64
	number uint64
}

func (k waitKey) compare(o waitKey) int {
	return cmp.Or(k.node.Compare(o.node), cmp.Compare(k.boot, o.boot), cmp.Compare(k.number, o.number))
}

// Write proposes the commands of one write. If it returns request.Accepted, w receives the outcome. Otherwise nothing
// was proposed: this replica does not lead, or it is busy, because leadership is being transferred, too many requests
// wait, too many proposals are uncommitted, damaged data blocks the write, or it concerns all slots during a split; or the
// tablet's format lacks a command (see checkFormat). Write copies the commands.
func (g *Group) Write(now time.Duration, id statemachine.RequestID, commands []request.Command, w Waiter) request.Outcome {
	return g.write(now, &statemachine.Entry{Kind: statemachine.Write, ID: id, Time: g.clock.Now(now), Commands: commands}, w)
}

// write proposes an entry whose kind, id, time and commands are set. It is otherwise like Write.
func (g *Group) write(now time.Duration, e *statemachine.Entry, w Waiter) request.Outcome {
	if !g.leading {
		return request.NotLeader
	}
	if len(g.waiting) >= maxWaiting || g.corruption.stuck || g.Splitting() && statemachine.ConcernsAllSlots(e.Commands) {
		return request.Busy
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
			return request.Busy // until the learners are removed, or can be used to repair this replica
		}
	}
	e.Seed, e.MaxValue, e.Full = g.cfg.Random.Uint64(), uint64(g.cfg.MaxValue), g.Full
	if g.Format().Has(format.ScriptTimeLimit) {
		e.ScriptLimit = g.cfg.Long.ScriptLimit()
	}
	if g.Format().Has(format.CommandMemory) {
		e.Memory = g.cfg.Long.Memory()
	}
	if g.FullKeyspaces != nil && e.Kind == statemachine.Write && g.Format().Has(format.KeyspaceLimits) {
		e.Keyspaces = g.FullKeyspaces
	}
	o := g.propose(e)
	if o != request.Accepted {
		return o
	}
	if hint.IsMerge(e.Commands) {
		g.clock.merges.note(now)
	}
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
	if g.yieldsToTransaction(e.Kind) || g.holdsBack(e) {
		return request.Busy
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
	return request.Busy // raft.ErrProposalDropped: leadership is being transferred, or too much is uncommitted
}

// lastIndex returns the index of the last entry, including proposals that raft has not returned yet. It may be too
// low by an entry that raft proposed itself. A read that then still finds its expired key waits again.
func (g *Group) lastIndex() uint64 { return g.log.last + g.work.proposed }
