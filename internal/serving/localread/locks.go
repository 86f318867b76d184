package localread

import (
	"github.com/quorddb/quord/internal/replica/tablet"
	"github.com/quorddb/quord/internal/replica/txn"
)

// publishedLocks are the locks of a replica for readers. Each change publishes a new value. So a reader that loads the same pointer before
// and after its read has seen a state with these locks.
type publishedLocks struct {
	locks *txn.Locks
	// changing is set from before a change of the locks is visible until Publish.
	changing bool
}

// LocksChange keeps readers away if the locks of a replica differ from the published ones. It is called before the state with these locks is
// written. It does nothing if l is nil.
func (l *Tablet) LocksChange(g *tablet.Group) {
	if l != nil && l.locks.Load().locks != g.Locks() {
		l.locks.Store(&publishedLocks{changing: true})
	}
}

func (l *Tablet) publishLocks(g *tablet.Group) {
	if p := l.locks.Load(); p.changing || p.locks != g.Locks() {
		l.locks.Store(&publishedLocks{locks: g.Locks()})
	}
}
