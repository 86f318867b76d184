package participant

import (
	"slices"

	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/replica/statemachine"
	"github.com/quorddb/quord/internal/replica/tablet"
	"github.com/quorddb/quord/internal/replica/txn"
)

// A fetch with a share waits and reserves like any other. Then the leader evaluates its commands and proposes their Prepare in one step,
// so no entry with a later time comes between the two. As always, the Prepare validates what was read.
//
// The replies must come from the evaluation whose changes the tablet has stored, and a second evaluation may give other ones. So a fetch
// stays first in its queue until its Prepare has ended. A repeated one then finds the locks of its batch, also at the next leader, and is
// refused. The coordinator repeats the batch under a new id.

// preparation is a Prepare that the leader has proposed for a share. It implements tablet.Waiter.
type preparation struct {
	all    *Participant
	waiter tablet.Waiter
	result txn.Result
	after  uint64 // the last log index before the proposal
	ended  bool
}

// mayFollowFinish reports whether a fetch can go on although the tablet still has locks; see the package comment.
func (t *tabletState) mayFollowFinish(f *fetch) bool {
	locked := func(c txn.Shared) bool { return t.locks.HasHash(c.Hash) }
	return f.Share != nil && t.group.MayRelock() && len(t.writes) == 0 && !slices.ContainsFunc(f.commands, locked)
}

// prepare evaluates the share of a fetch, and reports whether the fetch has ended. late is set if its batch is prepared or over.
func (p *Participant) prepare(t *tabletState, f *fetch, late bool) bool {
	g := t.group
	var m *txn.Prepare
	var err error
	result := txn.Result{Finished: g.Finished()}
	if !late && p.host.Room(g.Tablet()) == request.Accepted { // without room, a central batch decides which commands fail
		m, result, err = g.EvaluateShare(p.node.Now, f.Batch, f.Share, f.commands)
	}
	if err != nil {
		p.fail(g, f, err)
		return true
	}
	if m == nil {
		f.waiter.Ended(request.Done, [][]byte{result.Append(nil)})
		return true
	}
	m.Batch = f.Batch
	f.preparation = &preparation{all: p, waiter: f.waiter, result: result, after: g.LastIndex()}
	o := p.host.Write(g.Tablet(), tablet.Request{
		ID:       statemachine.RequestID{Boot: ^t.term, Number: f.Batch.Serial}, // no other leader and no Commit has this id
		Commands: txn.Commands(txn.PrepareCommand, m.Append(nil)), Known: request.Known{Layout: request.AnyLayout}, Waiter: f.preparation,
	})
	if o != request.Accepted {
		f.preparation.Ended(o, nil)
	} else {
		p.host.Wrote(g.Tablet(), countWrites(f.commands))
	}
	return f.preparation.ended
}

func countWrites(commands []txn.Shared) (n int) {
	for i := range commands {
		if commands[i].Command.Spec.IsWrite() {
			n++
		}
	}
	return n
}

// Ended implements tablet.Waiter.
func (w *preparation) Ended(o request.Outcome, replies [][]byte) {
	w.ended, w.all.work = true, true
	if o != request.Done {
		w.waiter.Ended(o, nil)
		return
	}
	if index, _ := txn.Number(replies[0]); index > w.after { // otherwise this Prepare has not brought the locks
		w.result.Index = index
	}
	w.waiter.Ended(o, [][]byte{w.result.Append(nil)})
}
