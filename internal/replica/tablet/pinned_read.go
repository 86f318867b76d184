package tablet

import (
	"time"

	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/replica/statemachine"
	"github.com/quorddb/quord/internal/storage/kv"
)

// A search is a LongRead that must see the same state as the indexes of its replica. So package indexing pins it to the snapshot with
// which it brings them up to date, and Begin takes no newer one.

// Inspector returns a reader of the tablet's present state, for use outside of commands.
func (g *Group) Inspector() statemachine.Inspector { return g.applier.Inspector() }

// Commands returns those of the read.
func (r *LongRead) Commands() []request.Command { return r.read.commands }

// AwaitBatch makes the read wait if a batch of transactions is prepared, since its clients may have their replies already. It then returns
// true, and Due is called again. A read waits for one batch only: the later ones began after it, and would starve it.
func (r *LongRead) AwaitBatch() bool {
	locks, waited := r.group.Locks(), r.read.awaitedBatch
	r.read.awaitedBatch = true
	if locks == nil || waited {
		return false
	}
	r.group.awaitUnlock(r.read, locks)
	return true
}

// Pin fixes the state of the read, which ignores locks. snapshot must show the present state. Pin returns false if it has ended the read
// instead.
func (r *LongRead) Pin(now time.Duration, snapshot kv.Reader) bool {
	g := r.group
	if !g.mayEvaluate(&r.read) {
		return false
	}
	r.pinned, r.machine, r.sizes, r.evaluation = true, g.cfg.Machine, g.head.state.Sizes, g.newEvaluation(now, &r.read)
	r.context.State, r.context.Sizes, r.context.Locks, r.context.Shared = snapshot, &r.sizes, nil, statemachine.Sharing{}
	if locks := g.Locks(); locks != nil && locks == g.locking.latest { // the batch may keep a key from expiring, and began after the read
		r.context.Time = min(r.context.Time, g.locking.since)
	}
	return true
}

// Attach gives a pinned read the indexes at its state. release is called when the read needs its snapshot no more.
func (r *LongRead) Attach(search statemachine.SearchFunc, release func()) {
	r.context.Search, r.release = search, release
}

// Release ends the use of a pinned snapshot. It may be called for any read, also repeatedly.
func (r *LongRead) Release() {
	if release := r.release; release != nil {
		r.release = nil
		release()
	}
}

// Answer ends the read with a reply that needs no evaluation, unless the tablet's slots or its layout have changed.
func (r *LongRead) Answer(reply []byte) {
	if r.group.mayEvaluate(&r.read) {
		r.read.waiter.Ended(request.Done, [][]byte{reply})
	}
}

// Refuse ends the read without a reply.
func (r *LongRead) Refuse(o request.Outcome) { r.read.waiter.Ended(o, nil) }
