package core

import (
	"time"

	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/redis/hint"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/serving/layouts"
)

// hearLayout is called with the version of the layout in which the coordinator has executed a request of this node's clients. If this node lacks
// it, the request may have used a key in a place that the node does not know. So the next session read of each tablet asks its leader.
// Once for each version suffices: a tablet that a key has left knows of that move.
func (c *Core) hearLayout(version uint64) {
	if version <= max(c.layoutHeard, c.Slots().Layout().Number()) {
		return
	}
	c.layoutHeard = version
	for _, p := range c.tablets {
		p.reads.Require(0, c.now.Mono)
	}
}

// learnLayout adopts a layout if it is newer than that which this node knows.
func (c *Core) learnLayout(l *slot.Layout) {
	slots := c.Slots()
	if slots == nil || l.Number() <= slots.Layout().Number() {
		return
	}
	c.slots.Store(slots.WithLayout(l))
	for _, p := range c.tablets {
		c.updateLayout(p)
	}
}

// proposeLayoutEvery is the interval at which a leader proposes the same layout again.
const proposeLayoutEvery = time.Second

// updateLayout proposes the layout that this node knows to a tablet with an older one, if this node leads it.
func (c *Core) updateLayout(p *tabletState) {
	if p.id == System || !p.led {
		return
	}
	l := c.Slots().Layout()
	if p.group.Layout().Number() >= l.Number() || p.layoutAt > 0 && c.now.Mono < p.layoutAt+proposeLayoutEvery {
		return
	}
	if p.group.SetLayout(c.now.Mono, l) == request.Accepted {
		p.layoutAt = c.now.Mono
		c.touch(p)
	}
}

// publishLayout makes reads use the layout that a replica has now, and tells this node of it. It is called before any request is
// answered that was executed with this layout.
func (c *Core) publishLayout(p *tabletState) {
	if p.reads == nil || !p.group.Initialized() || !p.reads.LayoutDiffers(p.group) {
		return
	}
	c.publishSlots(p)
	p.layoutAt = 0
	c.waits.EndTablet(p.id, request.Moved)
}

// checkLayout compares the layout of a tablet led here with the version that the sender of a request knows. It returns
// request.Accepted if the commands can be executed.
func (c *Core) checkLayout(p *tabletState, known uint64, commands []request.Command) request.Outcome {
	l := p.group.Layout()
	switch newest := c.Slots().Layout(); {
	case known < l.Number():
		return request.Moved
	case known > l.Number() && (string(commands[0].Args[0]) == layouts.Misplaced || string(commands[0].Args[0]) == layouts.Unmoved || hint.IsMerge(commands)):
		return request.LayoutChanging
	case l != nil && l.Changing && p.group.Moves(commands):
		return request.LayoutChanging
	case l.Number() < newest.Number() && differ(l, newest, commands): // a recovery has set the tablet back, or created it without data
		return request.LayoutChanging
	}
	return request.Accepted
}

// differ reports whether a key of the commands has different slots in two layouts, or may have had another one in between.
func differ(a, b *slot.Layout, commands []request.Command) bool {
	for _, cmd := range commands {
		if cmd.Spec != nil && !cmd.EachKey(func(db uint8, key []byte) bool {
			return b.MovesBegun() <= a.MovesBegun()+1 && a.Slot(db, key) == b.Slot(db, key) && !b.HasTwoPlaces(db, key) && (a.LedgerOf(key) == nil) == (b.LedgerOf(key) == nil)
		}) {
			return true
		}
	}
	return false
}
