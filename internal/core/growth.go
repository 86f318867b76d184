package core

import (
	"slices"
	"time"

	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/redis/request"
)

// A new cluster has one tablet, because each further one costs CPU time for every write. The leaders split the tablets as the
// cluster grows. Each of them decides about its own tablets, without asking any other node.

// Growth determines when the leader of a tablet splits it.
type Growth struct {
	// MaxBytes is the largest size of a tablet, without its other replicas. It also bounds the size of snapshots. 0 means
	// no bound.
	MaxBytes int64
	// PerNode is how many tablets there are at least for each node, once the cluster has more nodes than replicas of a
	// tablet. Without them, some nodes would have nothing to do. 0 means any number.
	PerNode int
	// Busy is how long a tablet takes most of a processor before it is split by load. 0 means that load splits none. Load
	// alone never makes more tablets than all nodes have lanes, and only while a processor is idle: each tablet costs CPU time
	// for every write, and tablets are never merged.
	Busy time.Duration
}

const (
	growEvery = 2 * time.Second
	// splitWait is how long new replicas of a tablet wait for its split, after the last change of the placement.
	splitWait = time.Minute
	// oversizedAgain is the pause after a split that would not have helped, because nearly all data is in one slot.
	oversizedAgain = time.Hour
	// growAgain is the pause after a split that failed for good, for example because of too many large results.
	growAgain = time.Minute
	// mostBusy is the part of one processor from which a tablet counts as busy. The worker of a node applies the entries of
	// a tablet one after the other, so they cannot take more than one processor. Reads under a lease do not count: they run on
	// the goroutines of the clients, and so on all processors.
	mostBusy = 0.7
	// mostIdle is how much of a processor must be idle on some node for a split by load.
	mostIdle = 0.5
)

// tickGrowth begins to split the tablets led here that have become too large, unless they stay whole (whole.go).
// Beyond maxSplits, they wait for a later call.
func (c *Core) tickGrowth() {
	if c.closing || c.now.Mono < c.growAt {
		return
	}
	c.growAt = c.now.Mono + growEvery
	byLoad := c.splitsByLoad()
	for _, p := range c.tablets {
		measureCrossSlot(c, p)
		if !p.led || p.splitting != nil || c.now.Mono < p.growAfter {
			continue
		}
		slots := p.group.Slots()
		tooBig, tooMany := c.tooLarge(p)
		large := tooMany || tooBig
		p.oversized = tooBig && slots.End-slots.First == 1
		if s := p.usage.busySince; byLoad && s > 0 && c.now.Mono-s >= c.cfg.Growth.Busy {
			large = slots.End-slots.First > 1
		}
		p.keptWhole = ""
		if large {
			p.keptWhole = staysWhole(c, p)
		}
		if large && p.keptWhole == "" && c.startSplit(p) == request.Accepted {
			p.splitting.bySize = tooBig && !tooMany
		}
	}
}

// tooLarge reports whether a tablet led here has too much data, and whether it has too many slots, so that there are too few tablets for
// all nodes.
func (c *Core) tooLarge(p *tabletState) (tooBig, tooMany bool) {
	slots, most := p.group.Slots(), c.cfg.Growth.MaxBytes
	return most > 0 && p.group.Sizes().Bytes.Total() > most, int(slots.End-slots.First) > c.mostSlots()
}

// splitsFirst reports whether a tablet led here is split before it gets new replicas, because otherwise more data would be copied, and
// part of it twice. A tablet that lacks a voter does not wait for that. want is the number of its targets.
func (c *Core) splitsFirst(p *tabletState, want int) bool {
	d := p.group.Descriptor()
	if p == c.system || c.now.Mono > c.balance.changedAt+splitWait || len(d.Replicas) > d.CountVoters() || d.CountVoters() < want ||
		p.group.MissingVoters(c.members.Live) > 0 {
		return false
	}
	tooBig, tooMany := c.tooLarge(p)
	return p.splitting != nil || (tooBig || tooMany) && !p.oversized && c.now.Mono >= p.growAfter && staysWhole(c, p) == ""
}

// uneven reports whether a split by size would not help: the tablet has the slot of a keyspace that is kept together, and nearly all
// data would stay in one half. Otherwise such a tablet would be split again and again, until it has only this slot.
func (s *splitting) uneven() bool {
	l := s.group.Layout()
	if !s.bySize || l == nil || !slices.ContainsFunc(l.Kept, func(k slot.Keyspace) bool { return s.slots.Contains(k.Slot()) }) {
		return false
	}
	order := s.count.Order()
	all, upper := s.group.Sizes().Bytes.Total(), order.Bytes.Total()
	return min(upper, all-upper) < all/16
}

// splitsByLoad reports whether this node is busy, and more tablets would let the cluster use more of its processors.
func (c *Core) splitsByLoad() bool {
	if c.cfg.Growth.Busy == 0 || c.processors.Worker < mostBusy {
		return false
	}
	lanes, idle := 0, 0.0
	for _, m := range c.members.Registry().Members() {
		if m.ID == c.self {
			lanes, idle = lanes+c.processors.Lanes, max(idle, c.processors.Idle)
		} else if n, ok := c.members.Node(m.ID); ok {
			lanes, idle = lanes+int(n.Status.Lanes), max(idle, float64(n.Status.Idle)/100)
		}
	}
	return len(c.tablets) < lanes && idle >= mostIdle
}

// mostSlots returns how many slots a tablet may have, so that there are enough tablets for all nodes.
func (c *Core) mostSlots() int {
	nodes, reg := c.balance.counted, c.members.Registry()
	if nodes <= reg.Settings().Replicas || c.cfg.Growth.PerNode == 0 {
		return slot.Count
	}
	return max(slot.Count/(nodes*c.cfg.Growth.PerNode), 1)
}
