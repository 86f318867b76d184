package localread

import (
	"sync/atomic"
	"time"

	"github.com/quorddb/quord/internal/replica/statemachine"
	"github.com/quorddb/quord/internal/replica/tablet"
)

// Tablet publishes a tablet's read lease, so that any goroutine can read the tablet from the local store. Until the
// lease expires, the store holds every acknowledged write, and no other replica can acknowledge a new one. The lease
// of the only voter has no end. A change of leadership or membership that this node knows of revokes the lease
// before it takes effect.
//
// A reader takes the time after the request has arrived and compares it with the expiry. Then it reads the store. The
// result is linearizable even if the read itself runs long after the expiry. But by then the replica may have been
// dropped and its data deleted, so the reader also compares the generation before and after.
type Tablet struct {
	replicaRead
	// machine has the slots of the replica, which change with a split.
	machine atomic.Pointer[statemachine.Data]
	// expiry is when the lease expires, on the monotonic clock, in nanoseconds; 0 means revoked.
	expiry atomic.Int64
	// offset is the tablet's time minus the monotonic clock, in microseconds. With milliseconds, rounding could give a
	// read an earlier time than the write before it, and so a longer TTL than was set.
	offset atomic.Int64
	// recorded is the tablet's time that the log has recorded, in milliseconds.
	recorded atomic.Int64
	// micros is the LatestMicros of the group.
	micros atomic.Int64
	// databases is the statemachine.DatabaseOrder of the state.
	databases atomic.Int64
	// format is the format.Number of the tablet.
	format atomic.Int64
	// swaps is the Swaps of the group.
	swaps atomic.Pointer[statemachine.Swaps]
	// locks is never nil.
	locks atomic.Pointer[publishedLocks]
	// crossSlot is the CrossSlot of the group.
	crossSlot atomic.Int64
	// majority is the least number of replicas that are a majority.
	majority atomic.Int64
	// generation is the generation of the local data. It increases before the data of a dropped replica is deleted, and
	// before databases are exchanged.
	generation atomic.Uint64
	// lookups counts the keys that all reads of the tablet look up on this node.
	lookups *statemachine.Lookups
}

// NewTablet returns the state of a tablet that the node knows since its start.
func NewTablet() *Tablet {
	l := &Tablet{lookups: new(statemachine.Lookups)}
	l.acknowledged.Store(unknown)
	l.locks.Store(new(publishedLocks))
	return l
}

// Split returns the state of a tablet that a split has created from this one.
func (l *Tablet) Split() *Tablet {
	part := &Tablet{lookups: new(statemachine.Lookups)}
	part.acknowledged.Store(l.acknowledged.Load())
	part.required.Store(l.required.Load())
	part.requiredAt = l.requiredAt
	part.locks.Store(new(publishedLocks))
	return part
}

// Lookups returns the counts of the keys that all reads of the tablet look up on this node.
func (l *Tablet) Lookups() *statemachine.Lookups { return l.lookups }

// Publish publishes the read lease of a tablet's replica, or revokes it if there is none. It is called before any
// message of the replica leaves this node, and before any of its writes is answered. The published lease expires when
// it should be renewed, so that the next read goes to the worker. It does nothing if l is nil.
func (l *Tablet) Publish(g *tablet.Group, now time.Duration) {
	if l == nil {
		return
	}
	_, until := g.Lease(now)
	if until <= now {
		replace(&l.expiry, 0)
		until = 0
	}
	l.publishLocks(g)
	replace(&l.databases, int64(g.Databases()))
	replace(&l.format, int64(g.Format()))
	if l.swaps.Load() != g.Swaps() {
		l.swaps.Store(g.Swaps())
	}
	replace(&l.crossSlot, g.CrossSlot())
	replace(&l.majority, int64(g.Descriptor().LeastMajority()))
	replace(&l.offset, g.Micros(now)-now.Microseconds())
	replace(&l.recorded, g.Recorded())
	replace(&l.micros, g.LatestMicros())
	replace(&l.expiry, int64(until))
	l.publish(g)
	if until > 0 {
		l.lead(now)
	}
}

// PublishSlots makes reads use the slots and the layout that a replica has now. New slots need NextGeneration first.
func (l *Tablet) PublishSlots(g *tablet.Group) {
	l.machine.Store(statemachine.NewData(g.Slots()).WithLayout(g.Layout()))
}

// LayoutDiffers reports whether reads use another layout than a replica has now.
func (l *Tablet) LayoutDiffers(g *tablet.Group) bool {
	m := l.machine.Load()
	return m != nil && m.Layout() != g.Layout()
}

// NextGeneration revokes the read lease and starts a new generation. The tablet's stored data may be deleted or exchanged
// afterwards. It does nothing if l is nil.
func (l *Tablet) NextGeneration() {
	if l != nil {
		replace(&l.expiry, 0)
		l.withdraw()
		l.generation.Add(1)
	}
}

// replace stores a value only if it differs, so that the readers' processors can keep it in their caches.
func replace(a *atomic.Int64, v int64) {
	if a.Load() != v {
		a.Store(v)
	}
}
