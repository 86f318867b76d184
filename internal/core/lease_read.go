package core

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/replica/statemachine"
	"github.com/quorddb/quord/internal/replica/tablet"
	"github.com/quorddb/quord/internal/storage/kv"
)

// leaseRead publishes a tablet's read lease, so that any goroutine can read the tablet from the local store. Until the
// lease expires, the store holds every acknowledged write, and no other replica can acknowledge a new one. The lease
// of the only voter has no end. A change of leadership or membership that this node knows of revokes the lease
// before it takes effect.
//
// A reader takes the time after the request has arrived and compares it with the expiry. Then it reads the store. The
// result is linearizable even if the read itself runs long after the expiry. But by then the replica may have been
// dropped and its data deleted, so the reader also compares the generation before and after.
type leaseRead struct {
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
	// databases is the statemachine.DatabaseOrder of the state.
	databases atomic.Int64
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

// leaseReads holds the published leases of all tablets.
type leaseReads struct {
	slots   *slot.Map
	tablets []*leaseRead // by index in slots
}

func (l *leaseReads) find(t uint32) *leaseRead {
	if l != nil {
		if i, ok := l.slots.Index(t); ok {
			return l.tablets[i]
		}
	}
	return nil
}

// publishLease publishes the read lease of a tablet's replica, or revokes it if there is none. It is called before any
// message of the replica leaves this node, and before any of its writes is answered. The published lease expires when
// it should be renewed, so that the next read goes to the worker.
func (c *Core) publishLease(p *tabletState) {
	l, now := p.reads, c.now.Mono
	if l == nil {
		return
	}
	_, until := p.group.Lease(now)
	if until <= now {
		replace(&l.expiry, 0)
		until = 0
	}
	replace(&l.databases, int64(p.group.Databases()))
	replace(&l.crossSlot, p.group.CrossSlot())
	replace(&l.majority, int64(p.group.Descriptor().LeastMajority()))
	replace(&l.offset, p.group.Micros(now)-now.Microseconds())
	replace(&l.recorded, p.group.Recorded())
	replace(&l.expiry, int64(until))
	l.publish(p.group)
	if until > 0 {
		l.lead(now)
	}
}

// publishSlots makes reads use the slots that a replica has now, after nextGeneration.
func (c *Core) publishSlots(p *tabletState) {
	if p.reads == nil || !p.group.Initialized() {
		return
	}
	slots := p.group.Slots()
	p.reads.machine.Store(statemachine.NewData(slots).WithLayout(p.group.Layout()))
	c.learnTablets(slots.First, slots.End)
	c.learnLayout(p.group.Layout())
}

// replace stores a value only if it differs, so that the readers' processors can keep it in their caches.
func replace(a *atomic.Int64, v int64) {
	if a.Load() != v {
		a.Store(v)
	}
}

// nextGeneration revokes the read lease and starts a new generation. The tablet's stored data may be deleted or exchanged
// afterwards.
func (c *Core) nextGeneration(p *tabletState) {
	if p.reads != nil {
		replace(&p.reads.expiry, 0)
		p.reads.withdraw()
		p.reads.generation.Add(1)
	}
}

// localRead is a read under way in TryRead.
type localRead struct {
	core       *Core
	lease      *leaseRead
	generation uint64 // of the lease when the read began
	machine    *statemachine.Data
	at         time.Duration

	view    kv.View
	reading statemachine.ReadContext
	count   uint64 // number of reads with this object
}

// localReads holds unused objects. They refer to nothing, because that could keep old data of the store in memory.
var localReads = sync.Pool{New: func() any { return new(localRead) }}

func (l *localRead) release() {
	*l = localRead{count: l.count}
	localReads.Put(l)
}

// TryRead evaluates a read on the calling goroutine if the read lease or the level of the request permits it, and reports whether
// it did. mono must be a time after the request arrived, on the clock of Now.
//
// The whole request reads one version of the store. It sees each Write, and so each log entry, either completely or not
// at all. No later request sees an older version. If writes disturb the read twice, TryRead repeats it on a snapshot, which costs more.
func (c *Core) TryRead(mono time.Duration, r *request.Request) bool {
	g := c.leaseReads.Load().find(r.Tablet)
	if g == nil {
		return false
	}
	lives := g.generation.Load()
	leased := mono < time.Duration(g.expiry.Load())
	if !leased && !g.permits(r.Level, mono) || int64(r.Level.Replicas) > g.majority.Load() { // others have to answer, too
		return false
	}
	machine := g.machine.Load()
	if r.TabletEnd != machine.Slots().End {
		return false // one of the two has not heard of a split
	}
	if layout := machine.Layout(); layout != nil && (r.Layout < layout.Version || layout.Changing) || !leased && r.Layout > layout.Number() {
		return false // the worker, or the leader, finds out whether the keys have another slot
	}
	l := localReads.Get().(*localRead)
	defer l.release()
	l.core, l.lease, l.generation, l.machine, l.at = c, g, lives, machine, mono
	l.count++
	l.view = kv.View{Store: c.store, Version: c.store.Version()}
	ok, disturbed := l.read(&l.view, r)
	if disturbed {
		l.view.Version = c.store.Version()
		ok, disturbed = l.read(&l.view, r)
	}
	if !disturbed {
		return ok
	}
	snapshot, err := c.store.Snapshot()
	if err != nil {
		return false
	}
	defer snapshot.Close()
	ok, _ = l.read(snapshot, r) // nothing disturbs a snapshot
	return ok
}

// read evaluates the commands in a state. disturbed reports that a write has changed the state meanwhile.
func (l *localRead) read(state kv.Reader, r *request.Request) (ok, disturbed bool) {
	g := l.lease
	l.reading = statemachine.ReadContext{
		State: state, Time: (l.at.Microseconds() + g.offset.Load()) / 1000, Recorded: g.recorded.Load(), MaxValue: l.core.cfg.MaxValue,
		Databases: statemachine.DatabaseOrder(g.databases.Load()), Lend: true,
		Lookups: g.lookups,
		Seed:    uint64(l.at) ^ l.count<<40,
	}
	replies, expired := l.machine.Read(&l.reading, r.Commands, r.Replies)
	switch {
	case l.reading.StaleVersion:
		return false, true
	case l.reading.NeedsSizes, // the worker knows them
		len(expired) > 0, l.reading.Corruption != nil, // the worker has to log the expiry first, or to start a repair
		l.reading.Long, // the worker has a few long values copied at a time; here all sessions would do so at once
		l.reading.CrossSlot && l.reading.Time-g.crossSlot.Load() >= tablet.CrossSlotEvery.Milliseconds(), // the worker has to record it
		g.generation.Load() != l.generation: // the data may have been deleted or exchanged during the read
		return false, false
	}
	r.Replies, r.Values, r.Failure = replies, l.reading.Values, nil
	return true, false
}
