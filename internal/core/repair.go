package core

import (
	"errors"
	"maps"
	"math"
	"slices"
	"time"

	"github.com/quorddb/quord/internal/base/ident"
	"github.com/quorddb/quord/internal/cluster/wire"
	"github.com/quorddb/quord/internal/replica/statemachine"
	"github.com/quorddb/quord/internal/replica/tablet"
	"github.com/quorddb/quord/internal/storage/kv"
)

// A replica that finds damage in its stored data (see package tablet) is repaired with a snapshot of another replica,
// leader or follower. It asks the other replicas in turn until one sends a suitable snapshot. Meanwhile it hands over
// leadership. A replica that is too damaged to be opened is repaired in the same way, but until then it serves no
// requests, does not vote and stores no entries.

// repair is the repair of one replica.
type repair struct {
	tablet   *tabletState
	since    time.Duration // when the damage was found
	askedAt  time.Duration // when a snapshot was last requested
	requests int           // number of requests so far
	// handedOverAt is when this replica, being unable to apply its log, last asked a damaged replica to lead.
	handedOverAt time.Duration
	recheck      recheck
}

// repairs holds all repairs under way.
type repairs struct {
	at     time.Duration // time of the next step
	active map[uint32]*repair
	// corruptFound counts detected damage, diverged the replicas that differed from a majority, repaired the repaired ones.
	corruptFound, diverged, repaired uint64
	// lostAtStart counts the writes that an only replica could not apply again after a crash (tablet.Replayed).
	lostAtStart uint64
}

// repairStepEvery is the interval at which repairs and transfers are checked.
const repairStepEvery = 250 * time.Millisecond

// repairEvery is the interval at which another replica is asked for a snapshot while none arrives.
const repairEvery = time.Second

// handOverEvery is the interval at which a replica that cannot apply its log may ask a damaged replica to lead.
const handOverEvery = 10 * time.Second

// noteCorruption starts the repair of a replica that has found damage, or that differs from a majority.
func (c *Core) noteCorruption(p *tabletState) {
	if n := p.group.CorruptCount(); n != p.corruptCount {
		c.repairs.corruptFound += n - p.corruptCount
		p.corruptCount = n
		if p.group.Corruption() == nil {
			c.log.Warn("stored data is damaged", "tablet", p.id)
		}
	}
	if err := p.group.Corruption(); err != nil && c.repairs.active[p.id] == nil {
		what := "stored data is damaged: the replica is mended from another one"
		if errors.Is(err, tablet.ErrDiverged) {
			c.repairs.diverged++
			what = "the replica differs from a majority: it is mended from another one"
		}
		c.log.Warn(what, "tablet", p.id, "error", err)
		c.startRepair(p)
	}
	if disputed := p.group.Disputed(); disputed != p.disputed {
		p.disputed = disputed
		c.members.StatusSoon()
		if disputed {
			c.log.Warn("the replicas differ, and no majority tells which one is right: add a node", "tablet", p.id)
		}
	}
}

// startRepair starts the repair of a replica.
func (c *Core) startRepair(p *tabletState) {
	if c.repairs.active == nil {
		c.repairs.active = map[uint32]*repair{}
	}
	c.repairs.active[p.id] = &repair{tablet: p, since: c.now.Mono}
	c.handOver(p)
}

// handOver asks another replica to lead in place of a damaged one. It normally asks only undamaged ones, or two damaged
// replicas would pass leadership back and forth. A replica that cannot apply its log may ask a damaged one, but only
// every handOverEvery.
func (c *Core) handOver(p *tabletState) {
	g := p.group
	if g == nil || !g.Leading() {
		return
	}
	able := c.canLeadTablet(p)
	if m := c.repairs.active[p.id]; g.Stuck() && m != nil && (m.handedOverAt == 0 || c.now.Mono >= m.handedOverAt+handOverEvery) {
		able, m.handedOverAt = c.members.CanLead, c.now.Mono
	}
	if g.HandOver(c.now.Mono, able) {
		c.tickHandover(p)
		c.touch(p)
	}
}

// declineLeadership keeps the leader from handing over to a replica that receives its repair, or still applies its log from disk. The
// replica would pass the leadership on, or refuse it. A request for a repair says that; no replica can fulfil this one.
func (p *tabletState) declineLeadership(c *Core) {
	unable := p.incoming != nil && p.group.Corruption() != nil || tablet.AppliesFromDisk(p.group)
	if !unable || c.now.Mono < p.declineAt {
		return
	}
	p.declineAt = c.now.Mono + repairEvery
	for _, r := range p.group.Descriptor().Replicas {
		if r.Node != c.self {
			c.out.Add(r.Node, false, &wire.RepairRequest{Tablet: p.id, Index: math.MaxUint64})
		}
	}
}

// quarantine keeps a stored replica out of service because it is too damaged to be opened.
func (c *Core) quarantine(p *tabletState, err error, stored kv.Group) {
	c.repairs.corruptFound++
	c.log.Warn("a stored replica is damaged and out of service until it is mended from another one", "tablet", p.id, "error", err)
	p.corrupt = tablet.NewCorruptReplica(err, c.store, stored)
	c.startRepair(p)
}

// tickRepairs requests snapshots for damaged replicas.
func (c *Core) tickRepairs() {
	for _, t := range slices.Sorted(maps.Keys(c.repairs.active)) {
		m := c.repairs.active[t]
		p := m.tablet
		ask := wire.RepairRequest{Tablet: t}
		switch {
		case p.corrupt != nil:
			ask.Index = p.corrupt.Log().Start.Index
		case p.incoming != nil && p.incoming.installing:
			continue
		case p.group == nil || p.group.Corruption() == nil:
			delete(c.repairs.active, t)
			continue
		default:
			c.handOver(p)
			p.declineLeadership(c) // also while the tablet is quiescent
			ask.Index = p.group.Applied()
			var coming kv.Position
			if p.incoming != nil {
				coming = p.incoming.snapshot.Position()
			}
			p.group.AwaitRepair(coming)
		}
		if p.incoming == nil && c.now.Mono >= m.askedAt+repairEvery {
			if to := c.nextRepairSource(m); !to.IsZero() {
				m.askedAt = c.now.Mono
				c.out.Add(to, false, &ask)
			}
		}
		m.recheck.step(c, p)
	}
}

// nextRepairSource returns the next node to ask for a snapshot, starting with the leader.
func (c *Core) nextRepairSource(m *repair) ident.NodeID {
	nodes := c.members.Others()
	if g := m.tablet.group; g != nil {
		nodes = slices.DeleteFunc(nodes, func(id ident.NodeID) bool { _, holds := g.Descriptor().Find(id); return !holds })
	}
	leader, _ := c.router.Leader(m.tablet.id)
	if i := slices.Index(nodes, leader); i > 0 {
		nodes[0], nodes[i] = nodes[i], nodes[0]
	}
	if len(nodes) == 0 {
		return ident.NodeID{}
	}
	m.requests++
	return nodes[(m.requests-1)%len(nodes)]
}

// handleRepairRequest handles another node's request for a snapshot to repair its replica.
func (c *Core) handleRepairRequest(from ident.NodeID, m *wire.RepairRequest) {
	p := c.namedTablet(m.Tablet)
	if p == nil {
		return
	}
	p.noteCorruptNode(from, c.now.Mono)
	if p.group == nil || !p.group.CanRepair(m.Index) {
		return
	}
	d := p.group.Descriptor()
	r, ok := d.Find(from)
	if !ok {
		c.sendDescriptor(from, p)
		return
	}
	if c.transfers.maySend(p, maxLongAsked) && !c.transfers.isSending(p, r.ID) {
		c.sendSnapshot(p, r, true)
	}
}

// noteCorruptNode records that a node's replica is damaged. The entry expires unless the node repeats its request,
// which reaches each replica in turn every repairEvery.
func (p *tabletState) noteCorruptNode(n ident.NodeID, now time.Duration) {
	if p.corruptNodes == nil {
		p.corruptNodes = map[ident.NodeID]time.Duration{}
	}
	maps.DeleteFunc(p.corruptNodes, func(_ ident.NodeID, until time.Duration) bool { return until <= now })
	round := 3
	if p.group != nil {
		round = max(round, len(p.group.Descriptor().Replicas))
	}
	p.corruptNodes[n] = now + time.Duration(round)*repairEvery
}

// canLeadTablet returns a function that reports whether a node may be asked to lead a tablet. It excludes nodes with a
// damaged replica.
func (c *Core) canLeadTablet(p *tabletState) func(ident.NodeID) bool {
	if len(p.corruptNodes) == 0 {
		return c.members.CanLead
	}
	return func(n ident.NodeID) bool {
		if !c.members.CanLead(n) {
			return false
		}
		r, ok := p.group.Descriptor().Find(n)
		return !ok || r.Role == tablet.Learner || c.now.Mono >= p.corruptNodes[n] && !c.transfers.isSending(p, r.ID)
	}
}

// wantsSnapshot reports whether this node's replica can use a snapshot at this position.
func (p *tabletState) wantsSnapshot(at kv.Position) bool {
	if p.corrupt != nil {
		return p.corrupt.RepairedBy(at)
	}
	return p.group != nil && p.group.NeedsSnapshot(at)
}

// snapshotReceiver returns this node's replica in the form that a snapshot needs.
func (p *tabletState) snapshotReceiver() tablet.SnapshotReceiver {
	if p.corrupt != nil {
		return p.corrupt
	}
	return p.group
}

// endRepair records that a replica has been repaired.
func (c *Core) endRepair(p *tabletState) {
	if m := c.repairs.active[p.id]; m != nil {
		delete(c.repairs.active, p.id)
		p.repairedAt = c.now.Mono
		c.repairs.repaired++
		c.log.Info("a damaged replica is mended", "tablet", p.id, "after", c.now.Mono-m.since)
	}
}

// deleteCorrupt deletes the remains of a damaged replica that its group has removed.
func (c *Core) deleteCorrupt(p *tabletState, d *tablet.Descriptor) {
	c.log.Info("a damaged replica was removed by its group", "tablet", p.id)
	p.retired, p.corrupt = d.NextID-1, nil
	delete(c.repairs.active, p.id)
	c.cancelIncoming(p)
	c.turn.add(tablet.Erase(c.store, p.id, statemachine.NewData(c.damagedSlots(p)), p.retired))
}
