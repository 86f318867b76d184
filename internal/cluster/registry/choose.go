package registry

import (
	"crypto/ed25519"

	"github.com/quorddb/quord/internal/base/ident"
	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/cluster/placement"
)

// balancedTablets is the number of tablets for which tokens are chosen. A node keeps its tokens, whatever the number of
// tablets becomes.
const balancedTablets = 1024

// Choose picks the token indices for a node that is about to join the current ring. It also returns the Ring that Admit
// must name. A node of weight 1 gets perWeight tokens. Leaving members are ignored, because their share is about to be
// taken over. Before Init, it chooses for the first node of a cluster.
func (r *Registry) Choose(key ed25519.PublicKey, zone string, perWeight int, weight float64) (tokens []uint32, ring uint64, err error) {
	n, err := placement.Count(perWeight, weight)
	if err != nil {
		return nil, 0, err
	}
	replicas := r.settings.Replicas
	if r.cluster.IsZero() {
		replicas = DefaultSettings().Replicas
	}
	shape := placement.Shape{Slots: slot.Uniform(balancedTablets), Replicas: replicas, Zone: r.zonesWith(key, zone)}
	taken := r.Tokens(func(m *Member) bool { return m.State != Leaving })
	tokens, err = placement.Choose(key, n, taken, shape)
	return tokens, r.ring, err
}

// zonesWith returns the zones of the members, and that of the node with a key.
func (r *Registry) zonesWith(key ed25519.PublicKey, zone string) placement.ZoneOf {
	self := ident.NodeOf(key)
	return func(id ident.NodeID) string {
		if id == self {
			return zone
		}
		return r.Zone(id)
	}
}
