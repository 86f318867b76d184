package core

import (
	"strconv"
	"time"

	"github.com/quorddb/quord/internal/base/admin"
	"github.com/quorddb/quord/internal/cluster/membership"
	"github.com/quorddb/quord/internal/cluster/registry"
	"github.com/quorddb/quord/internal/redis/eviction"
	"github.com/quorddb/quord/internal/redis/quota"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/replica/tablet"
	"github.com/quorddb/quord/internal/serving/limits"
)

// CONFIG SET maxmemory limits the data of the cluster. Replicas count once. A node knows the size of the tablets that it
// leads, and that of the others from the status of their leaders. While there is a limit, a node sends its status not only
// once a second, but also soon after its part of the data has changed by a few percent.
//
// Beyond the limit, the leaders evict the coldest keys of the cluster. The evictions are in the log, like all other changes. If the
// policy allows no eviction, writes that may need space are refused. Package limits makes the evictions, and keeps the limits of keyspaces.

// dataLimit is the limit and this node's work to keep it.
type dataLimit struct {
	registry *registry.Registry // its parameters are in force
	bytes    int64              // 0 means no limit
	excess   int64              // by which a restore lets the data exceed it
	evicts   bool
	full     bool // the last value for Config.OutOfMemory
	by       eviction.Settings
	accesses eviction.Tracker
	keeper   *limits.Keeper

	own      membership.DataSize // in the tablets led here
	reported int64               // own.Bytes in the last status
	step     int64               // by how much own.Bytes may differ from that
	// moved is the size of the tablets that this node has led for a short time only. The last status of their former
	// leaders may still include them.
	moved      membership.DataSize
	movedUntil time.Duration
	evicted    uint64 // keys, since the start of the node
}

// tabletData is the part of a tablet in dataLimit.
type tabletData struct {
	counted bool // this node leads
	size    membership.DataSize
}

// staleStatus is how long the status of a former leader may include a tablet.
const staleStatus = 2 * time.Second

func newKeeper(c *Core) *limits.Keeper {
	return limits.New(limits.Config{
		Store: c.store, Random: c.rand, Accesses: &c.limit.accesses, Background: c.inBackground, Fetch: c.fetches.Run, Fail: c.fail,
		Touch: func(t uint32) { c.touch(c.tablet(t)) },
		Stored: func() (quota.Size, bool) {
			all := c.stored() // a new leader may report a tablet before the former one has withdrawn it
			return quota.Size{Bytes: all.Bytes, Expiring: all.Expiring}, all.Tablets <= int64(len(c.tablets))
		},
		ReportWithin: c.members.StatusToAllWithin,
	})
}

// adoptLimit adopts the limit in a new registry.
func (c *Core) adoptLimit(r *registry.Registry) {
	l := &c.limit
	parameters := r.Parameters()
	bytes, _ := strconv.ParseInt(parameters["maxmemory"], 10, 64) // 0 without the parameter
	begins := l.bytes == 0 && bytes > 0
	l.step = bytes / int64(unreported*len(r.Members()))
	l.registry, l.bytes, l.by = r, bytes, eviction.SettingsOf(parameters)
	leeway := admin.BackupsOf(parameters).Leeway()
	l.evicts, l.excess = l.by.Order != eviction.Never && !leeway.Cluster.NoEviction, leeway.Cluster.Bytes
	s := limits.Settings{MaxMemory: bytes, Eviction: l.by, Keyspaces: r.Policies().Limits(), Leeway: leeway, Members: len(r.Members())}
	if l.keeper.Adopt(s, c.now.Wall) || begins {
		if begins {
			l.own = membership.DataSize{}
		}
		for _, p := range c.tablets {
			if begins {
				p.data = tabletData{}
			}
			c.measure(p)
		}
	}
	if begins {
		l.moved = membership.DataSize{}
	}
	l.noteFull(c.stored(), c.cfg.OutOfMemory)
}

// measure updates the size of a tablet after it may have changed.
func (c *Core) measure(p *tabletState) {
	l, d := &c.limit, &p.data
	if p.id == System {
		return
	}
	if l.keeper.Measure(p.id, p.group); l.bytes == 0 {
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
		*d = tabletData{counted: true}
		l.moved, l.movedUntil = l.moved.Plus(size, 1), c.now.Mono+staleStatus
	}
	l.own, d.size = l.own.Plus(d.size, -1).Plus(size, 1), size
	crossed := l.noteFull(c.stored(), c.cfg.OutOfMemory)
	if change := l.own.Bytes - l.reported; crossed || max(change, -change) > l.step {
		c.members.StatusToAllSoon()
	}
}

// noteFull tells Config.OutOfMemory if the data of the cluster has crossed the limit, and reports whether it has.
func (l *dataLimit) noteFull(all membership.DataSize, tell func(bool)) (crossed bool) {
	full := l.bytes > 0 && all.Bytes-l.bytes > l.excess && (!l.evicts || l.by.Volatile && all.Expiring == 0)
	crossed, l.full = full != l.full, full
	if crossed && tell != nil {
		tell(full)
	}
	return crossed
}

// unreported is the part of the limit by which the data of all nodes together may change without another status.
const unreported = 16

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

// checkLimit returns the outcome for a write that increases the data.
func (c *Core) checkLimit() request.Outcome {
	l, all := &c.limit, c.stored()
	over := all.Bytes - l.bytes
	switch {
	case over <= l.excess:
		return request.Accepted
	case !l.evicts && c.sweepSoon():
		return request.Expiring // until it is known whether the expired keys make enough room
	case !l.evicts || l.by.Volatile && all.Expiring == 0:
		return request.OutOfMemory
	case over > l.bytes/tolerated:
		return request.Evicting // until the evictions have caught up
	}
	return request.Accepted
}

// sweepSoon makes the tablets led here delete their expired keys without waiting for the next tick. It reports whether they may
// have any.
func (c *Core) sweepSoon() (expired bool) {
	for _, p := range c.tablets {
		if p.led && p.group.AskForRoom(c.now.Mono) {
			c.ticks.set(p, min(p.tickAt, c.now.Mono+tablet.SweepAgain))
			expired = true
		}
	}
	return expired
}

// tolerated is the part of the limit by which the data may exceed it while keys are being evicted.
const tolerated = 4
