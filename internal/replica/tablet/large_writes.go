package tablet

import (
	"cmp"
	"errors"
	"fmt"
	"sync/atomic"

	pb "go.etcd.io/raft/v3/raftpb"

	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/replica/statemachine"
	"github.com/quorddb/quord/internal/storage/kv"
)

// A node has the memory for one command, however many lanes it has. So only one lane of a turn applies large writes: the first one that meets
// any. Another lane that meets one drops the group's changes that are not in the store, as a crash would, and leaves their entries to a later
// turn. It cannot just wait, because the changes of the first lane stay in memory until all lanes have returned.

// allowanceOf returns the bound for the writes of a group, or nil if there is none. All lanes together get half the memory of a command.
func (l *lane) allowanceOf(g *Group) *statemachine.Allowance {
	if _, hasKeys := g.cfg.Machine.(*statemachine.Data); !hasKeys || l.lanes < 2 {
		return nil
	}
	memory := cmp.Or(int(g.cfg.Long.Memory())<<20, eval.DefaultMemory)
	l.allowance = statemachine.Allowance{Bytes: memory / 2 / l.lanes, Claim: l.claim}
	return &l.allowance
}

// newLane returns a lane that competes for large writes with the other lanes of the turn.
func (t *Turn) newLane() *lane {
	if t.large == nil {
		t.large = new(atomic.Pointer[lane])
	}
	l, large := &lane{}, t.large
	l.claim = func() bool { return large.CompareAndSwap(nil, l) || large.Load() == l }
	return l
}

// repeatable reports whether a replica can apply an entry again after it has dropped its changes.
func repeatable(e *pb.Entry) bool {
	return e.GetType() == pb.EntryNormal && (len(e.GetData()) == 0 || statemachine.IsOrdinary(e.GetData()))
}

// beforeEntries holds all that repeatable entries change in a group and its lane, besides the head and the pending changes.
type beforeEntries struct {
	applying               []*pb.Entry
	retention              retention
	lastCut                *Cut
	events                 int
	corruptCount           uint64
	freed                  int64
	done, expired, evicted int
}

func (g *Group) beforeEntries(l *lane) beforeEntries {
	return beforeEntries{g.work.applying, g.retention, g.cut.last, len(g.events), g.corruptCount, g.freed, len(l.done), l.expired, l.evicted}
}

// postpone takes the group back to its stored state, after statemachine.ErrPostponed.
func (g *Group) postpone(l *lane, b *beforeEntries) error {
	_, err := g.applier.Flush(nil)
	if err == nil || errors.Is(err, kv.ErrCorrupt) { // the entries will meet the damage again
		err = g.restoreHead()
	}
	if err != nil {
		return fmt.Errorf("tablet %d: postpone a large write: %w", g.cfg.Tablet, err)
	}
	for _, f := range l.done[b.done:] {
		g.waiting[f.key] = f.waiter
	}
	clear(l.done[b.done:])
	l.done, l.expired, l.evicted = l.done[:b.done], b.expired, b.evicted
	g.retention, g.cut.last, g.events, g.corruptCount, g.freed = b.retention, b.lastCut, g.events[:b.events], b.corruptCount, b.freed
	g.work.applying, g.work.postponed = b.applying, true
	return nil
}
