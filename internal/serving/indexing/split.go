package indexing

import (
	"slices"

	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/redis/search/shard"
)

// bequest is the part of a shard that goes to the replica of a new tablet.
type bequest struct {
	heir    *Replica
	slots   slot.Range
	from    *part
	to      *index
	missing slotSet // the slots that the parent's index lacks
	// The results of the round.
	shard *shard.Shard
	view  *shard.View
}

// Inherit makes r, which a split has just created, an heir of parent. r begins no round until the parent has handed over its documents.
func (r *Replica) Inherit(parent *Replica) {
	if r == nil || parent == nil || len(r.indexes) == 0 {
		return
	}
	r.parent, r.inherited, parent.heirs = parent, r.slots, append(parent.heirs, r)
	for _, x := range r.indexes {
		x.inherits, x.missing = true, nil
	}
}

// leaveParent ends the wait for the parent. An index that has received no shard then lacks all slots.
func (r *Replica) leaveParent() {
	p := r.parent
	if p == nil {
		return
	}
	r.parent, p.heirs = nil, slices.DeleteFunc(p.heirs, func(heir *Replica) bool { return heir == r })
	for _, x := range r.indexes {
		if x.inherits {
			x.inherits, x.missing = false, allSlots
		}
	}
	r.service.enqueue(r)
}

// bequeath gives each heir the pending keys of its slots, and lets a round copy its documents.
func (r *Replica) bequeath(d *round) {
	d.heirs = slices.Clone(r.heirs)
	for _, heir := range d.heirs {
		heir.addPending(slices.DeleteFunc(slices.Clone(d.keys), func(at shard.Place) bool { return !heir.inherited.Contains(at.Slot) }))
		for _, p := range d.parts {
			if to := heir.find(p.index.definition.Name); to != nil && to.inherits && to.definition.Equal(p.index.definition) {
				d.bequests = append(d.bequests, &bequest{heir: heir, slots: heir.inherited, from: p, to: to, missing: slices.Clone(p.index.missing)})
			}
		}
	}
}

// divide copies each heir's documents into new shards, and removes them from the parent's.
func (d *round) divide() {
	for _, b := range d.bequests {
		b.shard = b.from.shard.Compact(b.slots.Contains)
		b.view = b.shard.View()
	}
	if len(d.heirs) > 0 {
		for _, p := range d.parts {
			p.shard = p.shard.Compact(d.slots.Contains)
		}
	}
}

// handOver gives the heirs the shards that a round has made for them.
func (r *Replica) handOver(d *round) {
	for _, b := range d.bequests {
		if x := b.to; b.heir.parent == r && b.heir.has(x) {
			x.content.shard, x.inherits, x.missing = b.shard, false, x.missing.with(b.missing)
			x.complete, x.strands = b.from.index.complete, b.from.index.strands
			r.service.setView(x, b.view, b.shard)
			b.heir.narrowed = true // its layout or its slots may have changed since
			if x.strands {
				b.heir.replace(x, b.heir.service.newIndex(x.definition, x.schema))
			}
		}
	}
	for _, heir := range d.heirs {
		if heir.parent == r {
			heir.leaveParent()
		}
	}
}
