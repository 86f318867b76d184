package registry

import (
	"math"
	"slices"

	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/base/ident"
	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/cluster/placement"
)

// SetWeight gives a member another weight, with the indices of all its tokens. Unless the weight falls, the tablets that the member has
// given up no longer avoid it. The command needs format.FullDisks.
type SetWeight struct {
	ID     ident.NodeID `json:"id"`
	Weight float64      `json:"weight"`
	Tokens []uint32     `json:"tokens"`
}

// ChooseWeight returns the command that gives a member a weight. The member keeps as many of its tokens as possible, so that little data
// moves. A weight of 1 has perWeight tokens, unless the member has joined with another number.
func (r *Registry) ChooseWeight(m *Member, perWeight int, weight float64) (*SetWeight, error) {
	if usual, _ := placement.Count(perWeight, m.Weight); usual != len(m.Tokens) {
		perWeight = int(min(max(math.Round(float64(len(m.Tokens))/m.Weight), placement.MinTokens), placement.MaxTokens))
	}
	n, err := placement.Count(perWeight, weight)
	if err != nil {
		return nil, err
	}
	c := &SetWeight{ID: m.ID, Weight: weight, Tokens: m.Tokens[:min(n, len(m.Tokens))]}
	if n <= len(m.Tokens) {
		return c, nil
	}
	shape := placement.Shape{Slots: slot.Uniform(balancedTablets), Replicas: r.settings.Replicas, Zone: r.zonesWith(m.ringKey(), m.Zone)}
	c.Tokens, err = placement.Choose(m.ringKey(), n, r.Tokens(func(o *Member) bool { return o.ID != m.ID && o.State != Leaving }), shape)
	copy(c.Tokens, m.Tokens)
	return c, err
}

func (r *Registry) setWeight(c *SetWeight) *Error {
	if !r.settings.Has(format.FullDisks) {
		return refuse(ErrFormat, "format %d: a change of a weight needs format %d", r.settings.Format, format.FullDisks.Since)
	}
	i, refusal := r.memberIndex(c.ID)
	if refusal != nil {
		return refusal
	}
	old, m := r.members[i], r.members[i]
	m.Weight, m.Tokens = c.Weight, slices.Clone(c.Tokens)
	if refusal := checkJoiner(&m.Joiner, r.settings); refusal != nil {
		return refusal
	}
	others := r.Tokens(func(o *Member) bool { return o.ID != c.ID })
	if all := len(others) + len(m.Tokens); all > MaxTokens {
		return refuse(ErrTooMany, "node %s: with its %d tokens the ring would have %d, want at most %d", c.ID, len(m.Tokens), all, MaxTokens)
	}
	if t, taken := sharedToken(others, m.RingTokens()); taken {
		return refuse(ErrTokenTaken, "node %s: its token %s is held by node %s", c.ID, t.ID.Short(), t.Node)
	}
	if m.Weight >= old.Weight && r.GivenUp()[c.ID] > 0 {
		r.editDiversions(func(d *placement.Diversion) {
			d.Avoid = slices.DeleteFunc(d.Avoid, func(id ident.NodeID) bool { return id == c.ID })
		})
	} else if m.equal(&old) {
		return nil
	}
	r.members[i] = m
	r.revision++
	if !slices.Equal(m.Tokens, old.Tokens) {
		r.ring = r.revision
	}
	return nil
}
