package registry

import (
	"fmt"
	"slices"

	"github.com/quorddb/quord/internal/base/ident"
	"github.com/quorddb/quord/internal/base/slot"
)

// maxFormer bounds the former clusters that a registry remembers; the oldest is forgotten first.
const maxFormer = 16

// Recover returns the registry of a new cluster that consists of the survivors of this one. All survivors are up and
// keep their tokens; every other member counts as removed. slots are the tablets of the new cluster. The revision
// continues from r's, so that no node prefers an older registry.
//
// It returns an error if there are no survivors, or if two of them have the same tokens: then one of them was removed
// earlier, and another node took its place.
func (r *Registry) Recover(cluster ident.ClusterID, slots *slot.Map, survivors []Member, at int64) (*Registry, error) {
	if len(survivors) == 0 {
		return nil, refuse(ErrInvalid, "no survivors: want at least one")
	}
	n := r.Clone()
	n.revision++
	n.cluster, n.slots, n.ring, n.members, n.restarts = cluster, slots, n.revision, nil, nil
	n.recovered(slot.All)
	n.former = append(n.former, r.cluster)
	if extra := len(n.former) - maxFormer; extra > 0 {
		n.former = slices.Delete(n.former, 0, extra)
	}
	for _, m := range survivors {
		if t, taken := sharedToken(n.Tokens(nil), m.RingTokens()); taken {
			return nil, refuse(ErrTokenTaken, "nodes %s and %s have the same position on the ring, because one took the place of the other: leave one of them out", t.Node, m.ID)
		}
		m.State, m.Since = Up, max(at, 0)
		i, twice := n.find(m.ID)
		if twice {
			return nil, refuse(ErrInvalid, "node %s is named twice", m.ID)
		}
		n.members = slices.Insert(n.members, i, m)
	}
	n.removed = slices.DeleteFunc(n.removed, func(g RemovedMember) bool { _, back := n.find(g.ID); return back })
	for _, m := range r.members {
		if _, survives := n.find(m.ID); !survives {
			n.removed = append(n.removed, RemovedMember{ID: m.ID, Since: max(at, 0)})
		}
	}
	if extra := len(n.removed) - MaxRemoved; extra > 0 {
		n.removed = slices.Delete(n.removed, 0, extra)
	}
	n.pruneDiversions()
	if err := n.validate(); err != nil {
		return nil, fmt.Errorf("the registry of the survivors: %w", err)
	}
	return n, nil
}

// RecoveredFrom reports whether this cluster was recovered from the given one after the loss of a majority.
func (r *Registry) RecoveredFrom(cluster ident.ClusterID) bool {
	return slices.Contains(r.former, cluster)
}
