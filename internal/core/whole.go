package core

import (
	"fmt"

	"github.com/quorddb/quord/internal/base/admin"
	"github.com/quorddb/quord/internal/base/ident"
	"github.com/quorddb/quord/internal/cluster/growth"
	"github.com/quorddb/quord/internal/cluster/registry"
	"github.com/quorddb/quord/internal/cluster/wire"
)

// A tablet that stays whole may leave nodes without data. Its leader tells the reason in its status, so every node can explain it.

// reportGrowth returns this node's part of the status: its disk, and the widest tablet that stays whole. One that spanning commands
// hinder comes first.
func reportGrowth(c *Core) wire.Growth {
	out := wire.Growth{DiskUsed: c.disk.used(c.cfg.DiskSize), Families: c.learner.report}
	best := 0
	for _, p := range c.tablets {
		if !p.led || p.splitting != nil || p.decision.Why() == "" {
			continue
		}
		rank := int(p.group.Slots().End - p.group.Slots().First)
		if p.decision.Hindered() {
			rank += 1 << 16
		}
		if rank > best {
			best, out.Need, out.Veto, out.Tablet = rank, uint8(p.decision.Need), uint8(p.decision.Veto), p.id
		}
	}
	return out
}

func decisionOf(g *wire.Growth) growth.Decision {
	return growth.Decision{Need: growth.Need(g.Need), Veto: growth.Veto(g.Veto)}
}

// emptyNodes collects the nodes that hold no replica of any tablet, and the reason.
type emptyNodes struct {
	nodes []ident.NodeID
	whole wire.Growth
}

// add takes the status of a connected member.
func (e *emptyNodes) add(m *registry.Member, s *wire.NodeStatus) {
	if m.State == registry.Up && s.Revision > 0 && s.Holds == 0 {
		e.nodes = append(e.nodes, m.ID)
	}
	if e.whole.Need == 0 {
		e.whole = s.Growth
	}
}

// describe returns nil if all nodes hold data, or may be about to get some.
func (e *emptyNodes) describe(c *Core, s *admin.Status) *admin.EmptyNodes {
	if len(e.nodes) == 0 || !s.Healthy || s.Tablets.Splitting > 0 {
		return nil
	}
	verb, why := "holds", "the cluster has too few tablets"
	if len(e.nodes) > 1 {
		verb = "hold"
	}
	if reason := decisionOf(&e.whole).Why(); reason != "" {
		why = fmt.Sprintf("tablet %d stays whole, because %s", e.whole.Tablet, reason)
	}
	out := &admin.EmptyNodes{
		Why: fmt.Sprintf("%s %s no data: %s. Such a node serves connections, and replaces a lost one. `quord split %d` spreads the data",
			c.nodeList(e.nodes), verb, why, e.whole.Tablet),
	}
	for _, id := range e.nodes {
		out.Nodes = append(out.Nodes, id.String())
	}
	return out
}
