// Package localread lets any goroutine read a tablet from this node's store, without a lock and without the worker.
//
// The worker publishes the state of each replica in a Tablet. Reader.TryRead evaluates a read if that state permits it: under the
// leader's read lease (lease.go), or at the levels session and stale on any replica (replica.go). All other reads go to the worker.
//
// This is the path of most GETs, so it uses concrete types and allocates nothing.
//
// Concurrency: Any goroutine may call Reader.TryRead, Reader.HasReplica, Demand.Note and Tablet.Permits. Only the worker calls the other
// methods.
package localread

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/redis/eviction"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/replica/statemachine"
	"github.com/quorddb/quord/internal/replica/tablet"
	"github.com/quorddb/quord/internal/storage/kv"
)

// Reader evaluates reads on the goroutines of clients. It refuses all reads until SetTablets is called.
type Reader struct {
	Store kv.Store
	// MaxValue bounds the size of a value, in bytes.
	MaxValue int
	// Accesses notes which keys are read; it may be nil.
	Accesses *eviction.Tracker
	// Long learns the lengths of the long strings that are read. It may be nil.
	Long *statemachine.LongValues
	// Slow calls read, which has turned out to need a slower class than statemachine.Quick. It may wait for other reads of the class. If
	// it is nil, as in a simulation, there are no classes, and readers share no strings.
	Slow func(class statemachine.ReadClass, read func())

	// Strings is used only with Slow.
	Strings statemachine.SharedStrings
	// Demand tells whether clients want to read followers.
	Demand Demand

	tablets atomic.Pointer[leaseReads] // nil once the node has stopped
	stopped bool
}

// SetTablets publishes the tablets that the node knows, in the order of slots. It retains the list.
func (rd *Reader) SetTablets(slots *slot.Map, tablets []*Tablet) {
	if !rd.stopped {
		rd.tablets.Store(&leaseReads{slots, tablets})
	}
}

// Stop makes TryRead refuse all reads from now on.
func (rd *Reader) Stop() {
	rd.stopped = true
	rd.tablets.Store(nil)
}

// HasReplica reports whether this node has a replica of a tablet that may be read.
func (rd *Reader) HasReplica(t uint32) bool {
	g := rd.tablets.Load().find(t)
	return g != nil && g.applied.Load() > 0
}

// Sharing returns the access to Strings for a read of a tablet's present data.
func (rd *Reader) Sharing(t uint32, g *Tablet) statemachine.Sharing {
	return rd.sharing(t, g.generation.Load())
}

func (rd *Reader) sharing(t uint32, generation uint64) statemachine.Sharing {
	if rd.Slow == nil {
		return statemachine.Sharing{}
	}
	return statemachine.Sharing{Strings: &rd.Strings, Tablet: t, Generation: generation}
}

// leaseReads holds the published leases of all tablets.
type leaseReads struct {
	slots   *slot.Map
	tablets []*Tablet // by index in slots
}

func (l *leaseReads) find(t uint32) *Tablet {
	if l != nil {
		if i, ok := l.slots.Index(t); ok {
			return l.tablets[i]
		}
	}
	return nil
}

// localRead is a read under way in TryRead.
type localRead struct {
	reader     *Reader
	lease      *Tablet
	generation uint64 // of the lease when the read began
	machine    *statemachine.Data
	locks      *publishedLocks
	applied    uint64 // by the leader before the read; 0 without a lease
	at         time.Duration

	class   statemachine.ReadClass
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
// it did. mono must be a time after the request arrived, on the worker's monotonic clock.
//
// The whole request reads one version of the store. It sees each Write, and so each log entry, either completely or not
// at all. No later request sees an older version. If writes disturb the read twice, TryRead repeats it on a snapshot, which costs more.
func (rd *Reader) TryRead(mono time.Duration, r *request.Request) bool {
	g := rd.tablets.Load().find(r.Tablet)
	if g == nil {
		return false
	}
	lives := g.generation.Load()
	applied := g.applied.Load() // before the lease: a former leader may apply an entry before the new one
	leased := mono < time.Duration(g.expiry.Load())
	if !leased && !g.Permits(r.Level, mono) || int64(r.Level.Replicas) > g.majority.Load() { // others have to answer, too
		return false
	}
	machine := g.machine.Load()
	if r.TabletEnd != machine.Slots().End {
		return false // one of the two has not heard of a split
	}
	if layout := machine.Layout(); layout != nil && (r.Layout < layout.Version || statemachine.Moves(layout, r.Commands)) || !leased && r.Layout > layout.Number() {
		return false // the worker, or the leader, finds out whether the keys have another slot
	}
	locks := g.locks.Load()
	if locks.changing {
		return false
	}
	rd.fetch(g, machine, r.Commands)
	l := localReads.Get().(*localRead)
	defer l.release()
	l.locks = locks
	if leased {
		l.applied = uint64(applied)
	}
	l.reader, l.lease, l.generation, l.machine, l.at = rd, g, lives, machine, mono
	l.count++
	if rd.Slow != nil {
		l.class = statemachine.Quick
	}
	l.view = kv.View{Store: rd.Store, Version: rd.Store.Version()}
	ok, disturbed := l.read(&l.view, r)
	if disturbed {
		l.view.Version = rd.Store.Version()
		ok, disturbed = l.read(&l.view, r)
	}
	if disturbed {
		ok = l.readSnapshot(r)
	}
	if l.reading.TooSlow {
		return l.readSlowly(r)
	}
	return ok
}

// fetch reads the cold keys of commands side by side, if there are several.
func (rd *Reader) fetch(g *Tablet, machine *statemachine.Data, commands []request.Command) {
	if len(commands) == 1 && len(commands[0].Args) <= 2 || kv.ColdFetcher(rd.Store) == nil {
		return
	}
	keys := statemachine.NewColdKeys(rd.Store, machine, &statemachine.ReadContext{Databases: statemachine.DatabaseOrder(g.databases.Load())})
	if keys == nil {
		return
	}
	if keys.AddRecords(commands); keys.Len() > 1 {
		keys.Fetch()
	}
}

// readSlowly repeats a read in slower classes until one suffices.
func (l *localRead) readSlowly(r *request.Request) (ok bool) {
	for l.reading.TooSlow {
		l.class, l.reading.TooSlow = l.class.Next(), false
		l.reader.Slow(l.class, func() { ok = l.readSnapshot(r) })
	}
	return ok
}

// readSnapshot evaluates the commands in a snapshot, which nothing disturbs.
func (l *localRead) readSnapshot(r *request.Request) bool {
	snapshot, err := l.reader.Store.Snapshot()
	if err != nil {
		return false
	}
	defer snapshot.Close()
	ok, _ := l.read(snapshot, r)
	return ok
}

// read evaluates the commands in a state. disturbed reports that a write has changed the state meanwhile.
func (l *localRead) read(state kv.Reader, r *request.Request) (ok, disturbed bool) {
	g := l.lease
	l.reading = statemachine.ReadContext{
		State: state, Time: (l.at.Microseconds() + g.offset.Load()) / 1000, Recorded: g.recorded.Load(), MaxValue: l.reader.MaxValue,
		Databases: statemachine.DatabaseOrder(g.databases.Load()), Swaps: g.swaps.Load(), Micros: g.micros.Load(), Lend: true,
		Locks: l.locks.locks, Lookups: g.lookups, Known: l.reader.Long, Class: l.class, Accesses: l.reader.Accesses.Accesses(),
		Seed: uint64(l.at) ^ l.count<<40, Applied: l.applied, Format: format.Number(g.format.Load()),
	}
	l.reading.Shared = l.reader.sharing(r.Tablet, l.generation)
	replies, expired := l.machine.Read(&l.reading, r.Commands, r.Replies)
	switch {
	case l.reading.StaleVersion:
		return false, true
	case l.reading.TooSlow,
		l.reading.NeedsSizes,                        // the worker knows them
		l.reading.Locked, g.locks.Load() != l.locks, // the read has to wait at the leader
		len(expired) > 0, l.reading.Corruption != nil, // the worker has to log the expiry first, or to start a repair
		l.reading.Long, // the worker has a few long values copied at a time; here all sessions would do so at once
		l.reading.CrossSlot && l.reading.Time-g.crossSlot.Load() >= tablet.CrossSlotEvery.Milliseconds(), // the worker has to record it
		g.generation.Load() != l.generation: // the data may have been deleted or exchanged during the read
		return false, false
	}
	r.Replies, r.Values, r.Failure = replies, l.reading.Values, nil
	return true, false
}
