package core

import (
	"cmp"
	"container/heap"
	"time"

	"github.com/quorddb/quord/internal/replica/tablet"
)

// tickQueue is a heap of tablets by the time of their group's next tick. A quiescent group has no tick, so an idle node
// does not touch its thousands of groups.
type tickQueue []*tabletState

// Len implements heap.Interface.
func (a tickQueue) Len() int { return len(a) }

// Less implements heap.Interface. Ties are broken by tablet number, so that simulations are reproducible.
func (a tickQueue) Less(i, j int) bool {
	return cmp.Or(cmp.Compare(a[i].tickAt, a[j].tickAt), cmp.Compare(a[i].id, a[j].id)) < 0
}

// Swap implements heap.Interface.
func (a tickQueue) Swap(i, j int) {
	a[i], a[j] = a[j], a[i]
	a[i].tickIndex, a[j].tickIndex = i+1, j+1
}

// Push implements heap.Interface.
func (a *tickQueue) Push(x any) {
	p := x.(*tabletState)
	*a = append(*a, p)
	p.tickIndex = len(*a)
}

// Pop implements heap.Interface.
func (a *tickQueue) Pop() any {
	last := len(*a) - 1
	p := (*a)[last]
	(*a)[last] = nil
	*a = (*a)[:last]
	p.tickIndex = 0
	return p
}

// set schedules the next tick of a tablet's group. tablet.Never cancels it.
func (a *tickQueue) set(p *tabletState, at time.Duration) {
	p.tickAt = at
	switch {
	case at == tablet.Never && p.tickIndex > 0:
		heap.Remove(a, p.tickIndex-1)
	case at == tablet.Never:
	case p.tickIndex > 0:
		heap.Fix(a, p.tickIndex-1)
	default:
		heap.Push(a, p)
	}
}

// next returns the time of the earliest tick.
func (a tickQueue) next() time.Duration {
	if len(a) == 0 {
		return tablet.Never
	}
	return a[0].tickAt
}

// tickGroups ticks all groups that are due.
func (c *Core) tickGroups() {
	for c.fatal == nil && c.ticks.next() <= c.now.Mono {
		c.tickGroup(c.ticks[0])
	}
}

// tickGroup ticks a group and schedules its next tick. On a leader it also corrects the tablet's time and deletes
// expired keys. A replica without a leader checks whether it still exists.
func (c *Core) tickGroup(p *tabletState) {
	g := p.group
	next := max(g.Tick(c.now.Mono, c.node.Rank(g), c.members.Live), c.now.Mono+1)
	p.quiescent = g.Quiescent()
	if g.Leading() {
		next = min(next, c.observeClocks(p))
		if p.id != System {
			next = min(next, g.RefreshRecorded(c.now.Mono))
		}
		more, err := g.Sweep(c.now.Mono)
		if c.endSweep(p, err); c.fatal != nil {
			return
		}
		next = min(next, g.SweepAt(c.now.Mono))
		if more {
			next = c.now.Mono + tablet.SweepAgain
		}
	} else if _, led := g.Leader(); !led && c.now.Mono > p.removalCheckedAt+removalCheckAfter {
		if p.removalCheckedAt > 0 {
			c.checkRemoval(p)
		}
		p.removalCheckedAt = c.now.Mono
	} else if led {
		p.removalCheckedAt, p.removalChecks = 0, 0
	}
	c.ticks.set(p, next)
	c.touch(p)
}

// tickHandover moves the next tick of a group forward if a transfer of its leadership needs that.
func (c *Core) tickHandover(p *tabletState) {
	if at := p.group.HandoverAt(); at < p.tickAt {
		c.ticks.set(p, at)
	}
}
