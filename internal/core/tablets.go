package core

import (
	"fmt"

	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/cluster/registry"
	"github.com/quorddb/quord/internal/replica/statemachine"
	"github.com/quorddb/quord/internal/replica/tablet"
	"github.com/quorddb/quord/internal/serving/localread"
)

// Splits create new tablets while the cluster runs. The log of a tablet alone decides about its split; all that a node
// knows about other tablets may be late, but never wrong. A node learns of a new tablet from
//   - its own replica, when that applies the split,
//   - the registry, in which the leaders record their tablets,
//   - a request that ended with request.Moved, and any message about the tablet.
//
// The placement is computed from the tablets in the registry, so that all nodes agree on it.

// Slots returns the tablets that this node knows and their slots, or nil while it is in no cluster. Any goroutine may call
// it.
func (c *Core) Slots() *slot.Map { return c.slots.Load() }

// tablet returns the state of a tablet, or nil if this node knows no such tablet.
func (c *Core) tablet(t uint32) *tabletState {
	if t == System {
		return c.system
	}
	if slots := c.Slots(); slots != nil {
		if i, ok := slots.Index(t); ok {
			return c.tablets[i]
		}
	}
	return nil
}

// namedTablet is like tablet for a number in a message of another member. This node may not have heard of the split that
// created the tablet. It returns nil if the number cannot be that of a tablet.
func (c *Core) namedTablet(t uint32) *tabletState {
	if c.Slots() != nil && t < slot.Count {
		c.learnTablets(uint16(t))
	}
	return c.tablet(t)
}

// learnTablets records that a tablet begins at each of the given slots.
func (c *Core) learnTablets(first ...uint16) {
	if slots := c.Slots(); slots != nil {
		c.setTablets(slots.With(first...))
	}
}

// setTablets replaces the known tablets by those of slots, which has at least the same.
func (c *Core) setTablets(slots *slot.Map) {
	old := c.Slots()
	if slots == old {
		return
	}
	all := make([]*tabletState, slots.Len())
	reads := make([]*localread.Tablet, slots.Len())
	for i := range all {
		r := slots.At(i)
		p := c.tablet(r.Tablet())
		if p == nil {
			p = &tabletState{id: r.Tablet()}
			if old == nil {
				p.reads = localread.NewTablet()
				c.router.Add(p.id)
			} else {
				parent := old.Tablet(r.First)
				p.reads = c.tablet(parent).reads.Split()
				c.router.Split(parent, p.id)
			}
		}
		all[i], reads[i] = p, p.reads
	}
	c.tablets = all
	c.local.SetTablets(slots, reads)
	c.slots.Store(slots)
}

// all returns all tablets and the system group.
func (c *Core) all() []*tabletState {
	return append(c.tablets[:len(c.tablets):len(c.tablets)], c.system)
}

// machine returns a new state machine for a tablet. The state of a replica names its slots; until it has one, this
// node's own knowledge is used.
func (c *Core) machine(t uint32) statemachine.Machine {
	if t == System {
		return &registryMachine{core: c}
	}
	return statemachine.NewData(c.Slots().Range(t))
}

// tickTablets learns the tablets in the registry, and adds the ones that this node leads.
func (c *Core) tickTablets() {
	c.learnLayout(c.members.Registry().Layout())
	recorded := c.members.Registry().Slots()
	if recorded.Equal(c.Slots()) {
		return
	}
	c.learnTablets(recorded.First()...)
	if c.recording {
		return
	}
	var missing []uint16
	for _, p := range c.tablets {
		if p.group == nil || !p.group.Serving() {
			continue
		}
		own := p.group.Slots()
		for _, first := range []uint16{own.First, own.End} {
			if first < slot.Count && !recorded.Begins(first) {
				missing = append(missing, first)
			}
		}
	}
	if len(missing) > 0 {
		c.recording = true
		c.Change(registry.Command{AddTablets: &registry.AddTablets{First: missing}}, func(error) { c.recording = false })
	}
}

// A node never has two replicas with a slot in common, because they would write the same keys. While it has a replica of
// the undivided tablet, it refuses one of the new tablet, and afterwards a snapshot of the tablet from before the split.

// storedSlots returns the slots whose keys in the store belong to this node's replica of a tablet.
func (c *Core) storedSlots(p *tabletState) slot.Range {
	switch {
	case p.incoming != nil && p.incoming.installing:
		return p.incoming.slots
	case p.group != nil:
		return p.group.Slots()
	case p.corrupt != nil:
		return c.damagedSlots(p)
	}
	return slot.Range{}
}

// damagedSlots is like storedSlots for a replica that cannot be opened. If its head cannot be read, all slots may be its
// own from its first one to those of the next replica.
func (c *Core) damagedSlots(p *tabletState) slot.Range {
	if m, err := tablet.StoredMachine(c.store, p.id, c.machine(p.id)); err == nil {
		return statemachine.SlotsOf(m)
	}
	r := slot.All
	if p.id > 0 {
		r.First = uint16(p.id)
		r.End = r.First + r.First&-r.First
	}
	for _, next := range c.tablets {
		if next.id > p.id && next.id < uint32(r.End) && (next.corrupt != nil || !c.storedSlots(next).Empty()) {
			r.End = uint16(next.id)
		}
	}
	return r
}

// firstSlot returns the range with only the first slot of a tablet; it is empty for the system group.
func (p *tabletState) firstSlot() slot.Range {
	if p.id == System {
		return slot.Range{}
	}
	return slot.Range{First: uint16(p.id), End: uint16(p.id) + 1}
}

// overlapping returns a tablet other than p of which this node has a replica with one of the given slots, or nil.
func (c *Core) overlapping(p *tabletState, slots slot.Range) *tabletState {
	if slots.Empty() {
		return nil
	}
	shares := func(o *tabletState) bool { return o != nil && o != p && c.storedSlots(o).Overlaps(slots) }
	// A tablet that begins earlier and has one of the slots has all of them, so its first slot is that of the range without
	// some of the last bits.
	for first := slots.First; first > 0; {
		first &= first - 1
		if o := c.tablet(uint32(first)); shares(o) {
			return o
		}
	}
	i, _ := c.Slots().Index(c.Slots().Tablet(slots.First))
	for _, o := range c.tablets[i:] {
		if o.id >= uint32(slots.End) {
			break
		}
		if shares(o) {
			return o
		}
	}
	return nil
}

// groupName returns the name of a tablet's group in messages.
func groupName(t uint32) string {
	if t == System {
		return "the system group, which records the members,"
	}
	return fmt.Sprintf("tablet %d", t)
}

// Replica returns this node's replica of a tablet or of the system group, or nil. Checkers, such as those of the simulator, must not modify it.
func (c *Core) Replica(t uint32) *tablet.Group {
	if p := c.tablet(t); p != nil {
		return p.group
	}
	return nil
}
