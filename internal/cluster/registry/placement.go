package registry

import (
	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/cluster/placement"
)

// Placement returns the targets of all tablets among the members that keep accepts; nil accepts all.
func (r *Registry) Placement(keep func(*Member) bool) (*placement.Map, error) {
	return placement.NewMap(r.Tokens(keep), r.slots, r.settings.Replicas, r.Zone, r.Together()...)
}

// Together returns the slots that the placement evens out: one for each keyspace and family that is kept together. It returns none
// before format 3, because nodes of earlier releases would compute other targets.
func (r *Registry) Together() (slots []uint16) {
	if !r.settings.Has(format.MovedKeys) {
		return nil
	}
	for _, k := range r.layout.AllKept() {
		slots = append(slots, k.Slot())
	}
	for _, prefix := range r.layout.Learned().Prefixes() {
		slots = append(slots, slot.Keyspace{Prefix: prefix}.Slot())
	}
	return slots
}
