package tablet

import (
	"time"

	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/replica/statemachine"
	"github.com/quorddb/quord/internal/storage/kv"
)

// LongReader evaluates a read that may take long, instead of the group.
type LongReader interface {
	// Due is called when the state is recent enough for the read. The reader evaluates the read then or later. If the evaluation finds
	// expired data, Due is called again after its deletion.
	Due(*LongRead)
}

// LongRead is the evaluation of a read that may take long. The goroutine of the group calls Begin, then any goroutine calls Run, and
// then that of the group calls End.
//
// The read has the same result as one that the group evaluates during Begin: it sees a snapshot of that moment.
type LongRead struct {
	group    *Group
	read     read
	machine  statemachine.Machine
	snapshot kv.Snapshot
	sizes    statemachine.Sizes
	evaluation
	// See pinned_read.go.
	pinned  bool
	release func()
}

// Begin prepares the read in a class. It returns false if it has ended the read instead.
func (r *LongRead) Begin(now time.Duration, class statemachine.ReadClass) bool {
	g := r.group
	if r.pinned {
		r.context.Class, r.context.TooSlow = class, false
		return true
	}
	if !g.mayEvaluate(&r.read) {
		return false
	}
	snapshot, err := g.cfg.Store.Snapshot()
	if err != nil {
		r.read.waiter.Ended(request.Unknown, nil)
		return false
	}
	r.machine, r.snapshot, r.sizes, r.evaluation = g.cfg.Machine, snapshot, g.head.state.Sizes, g.newEvaluation(now, &r.read)
	r.context.State, r.context.Sizes, r.context.Class = snapshot, &r.sizes, class
	return true
}

// Run evaluates the read.
func (r *LongRead) Run() {
	r.run(r.machine, r.read.commands)
	if !r.pinned {
		_ = r.snapshot.Close() // the replies are valid nevertheless
	}
}

// TooSlow reports after Run that the read needs a slower class. The caller then calls Begin again instead of End.
func (r *LongRead) TooSlow() bool { return r.context.TooSlow }

// End answers the read, unless it has to wait for the deletion of expired data. The group may have work afterwards.
func (r *LongRead) End(now time.Duration) {
	r.Release()
	r.group.endRead(now, r.read, &r.evaluation)
}
