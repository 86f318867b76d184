package registry

import (
	"slices"

	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/base/ident"
	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/cluster/placement"
)

// MaxAvoided bounds the members that one tablet avoids.
const MaxAvoided = 16

// Divert replaces the diversion of some slots. It needs format.FullDisks.
type Divert struct {
	Diversion placement.Diversion `json:"diversion"`
	// Revision is the one for which the diversion was planned. After any other change, the command is refused as ErrStale.
	Revision uint64 `json:"revision"`
}

// Place returns the targets of all tablets among the members that keep accepts; nil accepts all. The leaders are not evened out yet.
func (r *Registry) Place(keep func(*Member) bool) (*placement.Map, error) {
	m, err := placement.NewMap(r.Tokens(keep), r.slots, r.settings.Replicas, r.Domains())
	if err != nil {
		return nil, err
	}
	return m.Divert(r.diversions), nil
}

// Diversions returns all diversions in the order of their slots. The caller must not change them.
func (r *Registry) Diversions() []placement.Diversion { return r.diversions }

// Avoided returns the members that have given a tablet up. The caller must not change them.
func (r *Registry) Avoided(tablet uint32) []ident.NodeID {
	i, _ := slices.BinarySearchFunc(r.diversions, int(tablet)+1, func(d placement.Diversion, end int) int { return int(d.End) - end })
	if i == len(r.diversions) || uint32(r.diversions[i].First) > tablet {
		return nil
	}
	return r.diversions[i].Avoid
}

// GivenUp returns the number of tablets that each member has given up.
func (r *Registry) GivenUp() map[ident.NodeID]int {
	counts := map[ident.NodeID]int{}
	for t := range r.slots.Tablets() {
		for _, id := range r.Avoided(t) {
			counts[id]++
		}
	}
	return counts
}

func (r *Registry) divert(c *Divert) *Error {
	if c.Revision != r.revision {
		return refuse(ErrStale, "the diversion was planned at revision %d, the present one is %d", c.Revision, r.revision)
	}
	d := c.Diversion
	d.Avoid, d.Prefer = slices.Clone(d.Avoid), slices.Clone(d.Prefer)
	var before, after []placement.Diversion
	for _, old := range r.diversions {
		if part := old; old.First < d.First {
			part.End = min(old.End, d.First)
			before = append(before, part)
		}
		if part := old; old.End > d.End {
			part.First = max(old.First, d.End)
			after = append(after, part)
		}
	}
	all := append(append(before, d), after...)
	if refusal := r.checkDiversions(all); refusal != nil {
		return refusal
	}
	r.diversions = all
	r.revision++
	return nil
}

// checkDiversions refuses diversions that overlap, exceed a bound, or name other nodes than members.
func (r *Registry) checkDiversions(all []placement.Diversion) *Error {
	end := uint16(0)
	for _, d := range all {
		switch {
		case !r.settings.Has(format.FullDisks):
			return refuse(ErrFormat, "format %d: a diversion needs format %d", r.settings.Format, format.FullDisks.Since)
		case d.First < end || d.End <= d.First || d.End > slot.Count:
			return refuse(ErrInvalid, "a diversion of the slots from %d up to %d: want some from %d up to %d", d.First, d.End, end, slot.Count)
		case len(d.Avoid) == 0 || len(d.Avoid) > MaxAvoided || len(d.Prefer) > placement.MaxReplicas:
			return refuse(ErrInvalid, "a diversion from %d nodes to %d: want from 1 to %d, to at most %d", len(d.Avoid), len(d.Prefer), MaxAvoided, placement.MaxReplicas)
		}
		for _, id := range slices.Concat(d.Avoid, d.Prefer) {
			if _, refusal := r.memberIndex(id); refusal != nil {
				return refusal
			}
		}
		end = d.End
	}
	return nil
}

// editDiversions replaces each diversion by a copy that edit has changed. It drops those that no longer avoid a node.
func (r *Registry) editDiversions(edit func(*placement.Diversion)) {
	var all []placement.Diversion
	for _, d := range r.diversions {
		d.Avoid, d.Prefer = slices.Clone(d.Avoid), slices.Clone(d.Prefer)
		edit(&d)
		if len(d.Avoid) > 0 {
			all = append(all, d)
		}
	}
	r.diversions = all
}

// pruneDiversions takes the nodes out of the diversions that are no longer members.
func (r *Registry) pruneDiversions() {
	gone := func(id ident.NodeID) bool { _, member := r.find(id); return !member }
	r.editDiversions(func(d *placement.Diversion) {
		d.Avoid, d.Prefer = slices.DeleteFunc(d.Avoid, gone), slices.DeleteFunc(d.Prefer, gone)
	})
}

// inheritDiversions gives a new member the tablets that were diverted to the dead one whose place it takes.
func (r *Registry) inheritDiversions(c *Replace) {
	r.editDiversions(func(d *placement.Diversion) {
		if i := slices.Index(d.Prefer, c.Dead); i >= 0 {
			d.Prefer[i] = c.By
		}
	})
}
