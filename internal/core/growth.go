package core

import (
	"fmt"
	"slices"
	"time"

	"github.com/quorddb/quord/internal/base/admin"
	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/base/ident"
	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/cluster/growth"
	"github.com/quorddb/quord/internal/cluster/registry"
	"github.com/quorddb/quord/internal/cluster/wire"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/replica/tablet"
	"github.com/quorddb/quord/internal/serving/disks"
)

// Package growth decides which tablets are split. This file gathers the facts for it, and begins the splits.

// Growth determines when the leader of a tablet splits it.
type Growth = growth.Limits

// Pipelines measures the long pipelines, which may keep a tablet whole.
type Pipelines = growth.Pipelines

const (
	growEvery = 2 * time.Second
	// splitWait is how long new replicas of a tablet wait for its split, after the last change of the placement. A split counts
	// the keys first, so each full GiB adds as much again.
	splitWait = time.Minute
	// oversizedAgain is the pause after a split that would not have helped, because nearly all data is in one slot.
	oversizedAgain = time.Hour
	// growAgain is the pause after a split that failed for good, for example because of too many large results.
	growAgain = time.Minute
)

// growthFacts is what this node knew of the cluster at the last call of tickGrowth.
type growthFacts struct {
	census  growth.Census
	cluster growth.Cluster
	disks   []nodeDisk // of the nodes that count, the emptiest one first
	scale   disks.Scale
}

// nodeDisk is the used part of a node's disk, in percent.
type nodeDisk struct {
	node  ident.NodeID
	used  int
	space wire.Disk
}

// tickGrowth begins to split the tablets led here that need it. Beyond maxSplits, they wait for a later call.
func (c *Core) tickGrowth() {
	if c.closing || c.now.Mono < c.growAt || c.members.Registry() == nil {
		return
	}
	c.growAt = c.now.Mono + growEvery
	c.growth.gather(c)
	c.learner.tick(c)
	for _, p := range c.tablets {
		measureSpanning(c, p)
		if !p.led || p.splitting != nil || c.now.Mono < p.growAfter {
			continue
		}
		slots := p.group.Slots()
		p.oversized = slots.End-slots.First == 1 && c.cfg.Growth.TooLarge(&c.growth.cluster, p.group.Sizes().Bytes.Total())
		p.decision = c.growth.decide(c, p)
		if p.decision.Splits() && c.startSplit(p) == request.Accepted {
			p.splitting.need = p.decision.Need
		}
	}
}

// gather reads the registry and the latest status of each member.
func (f *growthFacts) gather(c *Core) {
	reg := c.members.Registry()
	all := growth.Cluster{
		Replicas: reg.Settings().Replicas, Tablets: len(c.tablets), Never: reg.Settings().NeverSplit, Coordinator: c.Rules().Coordinator,
		LowerLimits: !reg.Settings().Has(format.CommandMemory), SmallTablets: !reg.Settings().Has(format.LargeTablets),
		Diverts: reg.Settings().Has(format.FullDisks),
	}
	f.disks, f.scale = f.disks[:0], disks.Scale{}
	moving, own := len(c.transfers.out) > 0, reportDisk(c)
	for _, m := range reg.Members() {
		if m.State != registry.Up && m.State != registry.Joining {
			continue
		}
		all.Nodes++
		lanes, idle, disk, space := c.processors.Lanes, c.processors.Idle, c.disk.used(c.cfg.DiskSize), own
		pipelined := c.cfg.Pipelines.Rate()
		if m.ID != c.self {
			s := c.statusOf(m.ID)
			lanes, idle, disk, space = int(s.Lanes), float64(s.Idle)/100, s.Growth.DiskUsed, s.Disk
			moving, pipelined = moving || s.Moving > 0, s.Growth.Pipelined
		}
		all.Lanes, all.Idle, all.Pipelined = all.Lanes+lanes, max(all.Idle, idle), all.Pipelined+pipelined
		if disk > 0 {
			f.disks = append(f.disks, nodeDisk{m.ID, int(disk), space})
			f.scale.Add(space)
		}
	}
	slices.SortStableFunc(f.disks, func(a, b nodeDisk) int { return a.used - b.used })
	if moving {
		f.census.Prolong(c.now.Mono, c.cfg.Growth.Probation)
	}
	all.Grown = f.census.Count(c.now.Mono, all.Nodes)
	f.cluster = all
}

// decide returns the decision about a tablet led here.
func (f *growthFacts) decide(c *Core, p *tabletState) growth.Decision {
	slots := p.group.Slots()
	t := growth.Tablet{
		Slots: int(slots.End - slots.First), Bytes: p.group.Sizes().Bytes.Total(),
		Spanned: hasSpanned(c, p), Huge: p.use.Huge(c.now.Mono), Recent: p.use.Recent(), Rate: p.usage.reads + p.usage.writes,
	}
	if since := p.usage.busySince; since > 0 && c.processors.Worker+c.processors.Sessions >= growth.MostBusy {
		t.Busy, t.Strain = c.now.Mono-since, p.usage.strain
	}
	if since := p.usage.loadedSince; since > 0 {
		t.Loaded = c.now.Mono - since
	}
	if t.Bytes > c.cfg.Growth.CrowdedBytes {
		t.FullestDisk, t.EmptiestDisk = f.disksOf(p.group.Descriptor())
		t.Unwieldy = !p.moving() && f.unwieldy(p.group.Descriptor(), t.Bytes)
	}
	return c.cfg.Growth.Decide(&f.cluster, &t)
}

// disksOf returns how full the fullest disk with a replica is, and the emptiest one without.
func (f *growthFacts) disksOf(d *tablet.Descriptor) (fullest, emptiest int) {
	for _, disk := range f.disks {
		if _, holds := d.Find(disk.node); holds {
			fullest = disk.used
		} else if emptiest == 0 {
			emptiest = disk.used
		}
	}
	return fullest, emptiest
}

// unwieldy reports whether a tablet has a replica on a full disk, and is too large for the room on each disk without one.
func (f *growthFacts) unwieldy(d *tablet.Descriptor, bytes int64) (full bool) {
	for _, disk := range f.disks {
		if _, holds := d.Find(disk.node); holds {
			full = full || disks.IsFull(disk.space)
		} else if disks.Room(disk.space) >= f.scale.Needs(bytes) {
			return false
		}
	}
	return full
}

// splitsFirst reports whether a tablet led here is split before it gets new replicas, because otherwise more data would be copied, and
// part of it twice. A tablet that lacks a voter does not wait for that. want is the number of its targets.
func (c *Core) splitsFirst(p *tabletState, want int) bool {
	d, wait := p.group.Descriptor(), splitWait*time.Duration(1+p.group.Sizes().Bytes.Total()>>30)
	if p == c.system || c.now.Mono > c.balance.changedAt+wait || len(d.Replicas) > d.CountVoters() || d.CountVoters() < want ||
		p.group.MissingVoters(c.members.Live) > 0 {
		return false
	}
	return p.splitting != nil || !p.oversized && c.now.Mono >= p.growAfter && c.growth.decide(c, p).Splits()
}

// uneven reports whether a split by size would not help: nearly all data would stay in one half, and that has the slot of exactly one keyspace
// or family. Otherwise such a tablet would be split again and again, until it has only this slot. Several of them are separated.
func (s *splitting) uneven() bool {
	all, upper := s.group.Sizes().Bytes.Total(), s.group.UpperBytes(s.count)
	if s.need != growth.Size || min(upper, all-upper) >= all/16 {
		return false
	}
	heavy, high := s.slots.Halves()
	if upper > all-upper {
		heavy = high
	}
	l := s.group.Layout()
	keyspaces := slices.Clone(l.AllKept())
	for _, prefix := range l.Learned().Prefixes() {
		keyspaces = append(keyspaces, slot.Keyspace{Prefix: prefix})
	}
	kept := map[uint16]bool{}
	for _, k := range keyspaces {
		if heavy.Contains(k.Slot()) {
			kept[k.Slot()] = true
		}
	}
	return len(kept) == 1
}

// A tablet that stays whole may leave nodes without data. Its leader tells the reason in its status, so every node can explain it.

// reportGrowth returns this node's part of the status: its disk, and the widest tablet that stays whole. One that spanning commands
// hinder comes first.
func reportGrowth(c *Core) wire.Growth {
	out := wire.Growth{DiskUsed: c.disk.used(c.cfg.DiskSize), Families: c.learner.report, Pipelined: c.cfg.Pipelines.Rate()}
	best := 0
	for _, p := range c.tablets {
		if !p.led || p.splitting != nil || p.decision.Why() == "" {
			continue
		}
		rank := int(p.group.Slots().End - p.group.Slots().First)
		if p.decision.Hindered() {
			rank += 1 << 16
		}
		if rank > best {
			best, out.Need, out.Veto, out.Tablet = rank, uint8(p.decision.Need), uint8(p.decision.Veto), p.id
		}
	}
	return out
}

func decisionOf(g *wire.Growth) growth.Decision {
	return growth.Decision{Need: growth.Need(g.Need), Veto: growth.Veto(g.Veto)}
}

// emptyNodes collects the nodes that hold no replica of any tablet, and the reason.
type emptyNodes struct {
	nodes []ident.NodeID
	whole wire.Growth
}

// add takes the status of a connected member.
func (e *emptyNodes) add(m *registry.Member, s *wire.NodeStatus) {
	if m.State == registry.Up && s.Revision > 0 && s.Holds == 0 {
		e.nodes = append(e.nodes, m.ID)
	}
	if e.whole.Need == 0 {
		e.whole = s.Growth
	}
}

// describe returns nil if all nodes hold data, or may be about to get some.
func (e *emptyNodes) describe(c *Core, s *admin.Status) *admin.EmptyNodes {
	if len(e.nodes) == 0 || !s.Healthy || s.Tablets.Splitting > 0 {
		return nil
	}
	verb, why := "holds", "the cluster has too few tablets"
	if len(e.nodes) > 1 {
		verb = "hold"
	}
	if reason := decisionOf(&e.whole).Why(); reason != "" {
		why = fmt.Sprintf("tablet %d stays whole, because %s", e.whole.Tablet, reason)
	}
	remedy := fmt.Sprintf("`quord split %d` spreads the data", e.whole.Tablet)
	givenUp := c.members.Registry().GivenUp()
	if !slices.ContainsFunc(e.nodes, func(id ident.NodeID) bool { return givenUp[id] == 0 }) { // the halves of a split would avoid them too
		why, remedy = "the tablets were given to other nodes", "`quord set weight` brings them back"
	}
	out := &admin.EmptyNodes{
		Why: fmt.Sprintf("%s %s no data: %s. Such a node serves connections, and replaces a lost one. %s", c.advice.List(e.nodes), verb, why, remedy),
	}
	for _, id := range e.nodes {
		out.Nodes = append(out.Nodes, id.String())
	}
	return out
}
