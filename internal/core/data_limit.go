package core

import (
	"errors"
	"strconv"
	"time"

	"github.com/quorddb/quord/internal/base/admin"
	"github.com/quorddb/quord/internal/cluster/membership"
	"github.com/quorddb/quord/internal/cluster/registry"
	"github.com/quorddb/quord/internal/redis/eviction"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/replica/tablet"
	"github.com/quorddb/quord/internal/storage/kv"
)

// CONFIG SET maxmemory limits the data of the cluster. Replicas count once. A node knows the size of the tablets that it
// leads, and that of the others from the status of their leaders. While there is a limit, a node sends its status not only
// once a second, but also soon after its part of the data has changed by a few percent.
//
// Beyond the limit, each leader evicts keys from its tablets, in proportion to their part of the data. The evictions are in
// the log, like all other changes. If the policy allows no eviction, writes that may need space are refused.

// dataLimit is the limit and this node's work to keep it.
type dataLimit struct {
	registry *registry.Registry // its parameters are in force
	bytes    int64              // 0 means no limit
	evicts   bool
	full     bool // the last value for Config.OutOfMemory
	by       eviction.Settings
	accesses eviction.Tracker

	own      membership.DataSize // in the tablets led here
	reported int64               // own.Bytes in the last status
	step     int64               // by how much own.Bytes may differ from that
	// moved is the size of the tablets that this node has led for a short time only. The last status of their former
	// leaders may still include them.
	moved      membership.DataSize
	movedUntil time.Duration
	// freed is how many bytes evictions have freed here since the last status; round counts these.
	freed   int64
	round   uint64
	evicted uint64 // keys, since the start of the node
}

// tabletData is the part of a tablet in dataLimit.
type tabletData struct {
	counted bool // this node leads
	size    membership.DataSize
	freed   int64 // since the beginning of round
	round   uint64
	seen    int64 // the result of Group.Freed that freed includes
}

// staleStatus is how long the status of a former leader may include a tablet.
const staleStatus = 2 * time.Second

// adoptLimit adopts the limit in a new registry.
func (c *Core) adoptLimit(r *registry.Registry) {
	l := &c.limit
	parameters := r.Parameters()
	bytes, _ := strconv.ParseInt(parameters["maxmemory"], 10, 64) // 0 without the parameter
	begins := l.bytes == 0 && bytes > 0
	l.step = bytes / int64(unreported*len(r.Members()))
	l.registry, l.bytes, l.by = r, bytes, eviction.SettingsOf(parameters)
	l.evicts = l.by.Order != eviction.Never && parameters[admin.RestoreParameter] == "" // a restore fails instead
	l.accesses.Configure(l.by, c.now.Wall)
	if begins {
		l.own = membership.DataSize{}
		for _, p := range c.tablets {
			p.data = tabletData{}
			c.measure(p)
		}
		l.moved = membership.DataSize{}
	}
	c.evictAll()
	l.noteFull(c.stored(), c.cfg.OutOfMemory)
}

// measure updates the size of a tablet after it may have changed.
func (c *Core) measure(p *tabletState) {
	l, d := &c.limit, &p.data
	if l.bytes == 0 || p.id == System {
		return
	}
	if !p.led || p.group == nil {
		if d.counted {
			c.members.StatusToAllSoon() // the new leader reports the same data
		}
		l.own = l.own.Plus(d.size, -1)
		*d = tabletData{}
		return
	}
	s := p.group.Sizes()
	size := membership.DataSize{Bytes: s.Bytes.Total(), Expiring: s.Expiring.Total(), Tablets: 1}
	if !d.counted {
		*d = tabletData{counted: true, seen: p.group.Freed()}
		l.moved, l.movedUntil = l.moved.Plus(size, 1), c.now.Mono+staleStatus
	}
	l.own = l.own.Plus(d.size, -1).Plus(size, 1)
	if d.round != l.round {
		d.round, d.freed = l.round, 0
	}
	freed := p.group.Freed() - d.seen
	d.size, d.seen, d.freed, l.freed = size, p.group.Freed(), d.freed+freed, l.freed+freed
	crossed := l.noteFull(c.stored(), c.cfg.OutOfMemory)
	if change := l.own.Bytes - l.reported; crossed || max(change, -change) > l.step {
		c.members.StatusToAllSoon()
	}
}

// noteFull tells Config.OutOfMemory if the data of the cluster has crossed the limit, and reports whether it has.
func (l *dataLimit) noteFull(all membership.DataSize, tell func(bool)) (crossed bool) {
	full := l.bytes > 0 && all.Bytes > l.bytes && (!l.evicts || l.by.Volatile && all.Expiring == 0)
	crossed, l.full = full != l.full, full
	if crossed && tell != nil {
		tell(full)
	}
	return crossed
}

// unreported is the part of the limit by which the data of all nodes together may change without another status.
const unreported = 16

// reportData notes that a status is on its way to the other nodes.
func (c *Core) reportData() {
	l := &c.limit
	l.reported, l.freed = l.own.Bytes, 0
	l.round++
	c.evictAll()
}

// stored returns how much data the cluster has.
func (c *Core) stored() membership.DataSize {
	l, others := &c.limit, c.members.Stored()
	if c.now.Mono < l.movedUntil {
		others = others.Plus(l.moved, -1)
	} else {
		l.moved = membership.DataSize{}
	}
	return l.own.Plus(membership.DataSize{Bytes: max(others.Bytes, 0), Expiring: max(others.Expiring, 0), Tablets: max(others.Tablets, 0)}, 1)
}

// evict proposes to evict keys from a tablet if the cluster has too much data. Each eviction leads to another turn of the
// group, and so to the next call.
func (c *Core) evict(p *tabletState) {
	l, d := &c.limit, &p.data
	if l.bytes == 0 || !l.evicts || !d.counted {
		return
	}
	all := c.stored()
	over := all.Bytes - l.bytes
	if over <= 0 || all.Tablets > int64(len(c.tablets)) { // a new leader may report a tablet before the former one has withdrawn it
		return
	}
	part := float64(d.size.Bytes) / float64(max(all.Bytes, 1))
	if l.by.Volatile {
		part = float64(d.size.Expiring) / float64(max(all.Expiring, 1))
	}
	// The other leaders evict at the same time, and their status does not show it yet. So the part of this tablet is that of
	// the excess at the last status, with the growth since.
	wanted := part*float64(over+l.freed) - float64(d.freed)
	if wanted <= 0 {
		return
	}
	keys := wanted * float64(p.group.Keys()) / float64(max(d.size.Bytes, 1))
	err := p.group.Evict(c.now.Mono, l.by, 1+int(min(keys, maxEvicted)))
	if errors.Is(err, kv.ErrCorrupt) {
		p.group.NoteCorruption(err)
	} else if err != nil {
		c.fail(err)
	}
}

// maxEvicted bounds the number of keys that a group is asked to evict.
const maxEvicted = 1 << 20

// evictAll begins evictions in all tablets led here. It is called with each status, because a tablet without writes also has
// to give up keys when others grow.
func (c *Core) evictAll() {
	if c.limit.bytes == 0 {
		return
	}
	for _, p := range c.tablets {
		if c.evict(p); p.data.counted && p.group.HasWork() {
			c.touch(p)
		}
	}
}

// checkLimit returns the outcome for a write that increases the data.
func (c *Core) checkLimit() request.Outcome {
	l, all := &c.limit, c.stored()
	over := all.Bytes - l.bytes
	switch {
	case over <= 0:
		return request.Accepted
	case !l.evicts && c.sweepSoon():
		return request.Busy // until it is known whether the expired keys make enough room
	case !l.evicts || l.by.Volatile && all.Expiring == 0:
		return request.OutOfMemory
	case over > l.bytes/tolerated:
		return request.Busy // until the evictions have caught up
	}
	return request.Accepted
}

// sweepSoon makes the tablets led here delete their expired keys without waiting for the next tick. It reports whether they may
// have any.
func (c *Core) sweepSoon() (expired bool) {
	for _, p := range c.tablets {
		if p.led && p.group.HasExpired(c.now.Mono) {
			c.ticks.set(p, min(p.tickAt, c.now.Mono+tablet.SweepAgain))
			expired = true
		}
	}
	return expired
}

// tolerated is the part of the limit by which the data may exceed it while keys are being evicted.
const tolerated = 4
