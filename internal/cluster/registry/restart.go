package registry

import (
	"cmp"
	"slices"

	"github.com/quorddb/quord/internal/base/ident"
)

// maxRestarts bounds the number of tablets that can be restarted one by one. If more have lost their majority, all
// survivors must be stopped and recovered together (Recover).
const maxRestarts = 1024

// Restart continues a tablet that has lost its majority with the single replica on Node. All earlier replicas are
// destroyed, also on nodes that return later: otherwise two of them could elect a leader of their own.
type Restart struct {
	Tablet uint32       `json:"tablet"`
	Node   ident.NodeID `json:"node"`
	// Replica is the new id of the replica. All replicas with lower ids are invalid.
	Replica uint64 `json:"replica"`
	// Epoch is that of the new descriptor.
	Epoch uint64 `json:"epoch"`
}

// Restarts returns the restarted tablets, ascending. The caller must not modify the slice.
func (r *Registry) Restarts() []Restart { return r.restarts }

func (r *Registry) restart(c *Restart) *Error {
	if _, refusal := r.memberIndex(c.Node); refusal != nil {
		return refusal
	}
	if _, ok := r.slots.Index(c.Tablet); !ok {
		return refuse(ErrInvalid, "there is no tablet %d", c.Tablet)
	}
	i, found := slices.BinarySearchFunc(r.restarts, c.Tablet, func(a Restart, t uint32) int { return cmp.Compare(a.Tablet, t) })
	switch {
	case found && r.restarts[i] == *c:
		return nil // a retry
	case found && (c.Replica <= r.restarts[i].Replica || c.Epoch <= r.restarts[i].Epoch):
		return refuse(ErrStale, "tablet %d goes on with the replica of node %s already", c.Tablet, r.restarts[i].Node)
	case found:
		r.restarts = slices.Clone(r.restarts)
		r.restarts[i] = *c
	case len(r.restarts) == maxRestarts:
		return refuse(ErrTooMany, "%d tablets were restarted one by one, which is the most there can be: stop all nodes and use `quord recover --dir`", maxRestarts)
	default:
		r.restarts = slices.Insert(slices.Clone(r.restarts), i, *c)
	}
	r.revision++
	r.recovered(r.slots.Range(c.Tablet))
	return nil
}

func validRestarts(all []Restart) bool {
	return len(all) <= maxRestarts && slices.IsSortedFunc(all, func(a, b Restart) int { return cmp.Compare(a.Tablet, b.Tablet) })
}
