package core

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/quorddb/quord/internal/base/admin"
	"github.com/quorddb/quord/internal/base/ident"
	"github.com/quorddb/quord/internal/cluster/registry"
	"github.com/quorddb/quord/internal/cluster/wire"
	"github.com/quorddb/quord/internal/redis/hint"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/replica/statemachine"
	"github.com/quorddb/quord/internal/serving/hints"
)

// Hints returns the node's hints. Any goroutine may call it.
func (c *Core) Hints() *hints.Hints { return c.hints }

// hintHost implements hints.Host.
type hintHost struct{ core *Core }

func (h hintHost) Submit(r *request.Request) { h.core.router.Submit(r) }

func (h hintHost) Enqueue(r *request.Request, since time.Duration) {
	h.core.router.EnqueueSince(r, since)
}

func (h hintHost) Origin(id ident.NodeID) (live, merges bool) {
	n, live := h.core.members.Node(id)
	return live, live && n.Status.Hints.Own > 0
}

func (h hintHost) Members() (ids []ident.NodeID) {
	for _, m := range h.core.members.Registry().Members() {
		ids = append(ids, m.ID)
	}
	return ids
}

// Holders prefers other zones, and then the nodes that follow this one by identifier, so that the copies are spread.
func (h hintHost) Holders() []ident.NodeID {
	c, members := h.core, h.core.members.Registry()
	nodes := slices.DeleteFunc(slices.Clone(c.members.Others()), func(id ident.NodeID) bool {
		n, live := c.members.Node(id)
		m, _ := members.Member(id)
		return !live || n.Status.Closing || n.Status.DiskLow || n.Status.DiskInMemory || m.State == registry.Leaving
	})
	rank := func(id ident.NodeID) (r int) {
		if members.Zone(id) == members.Zone(c.self) {
			r += 2
		}
		if id.Compare(c.self) < 0 {
			r++
		}
		return r
	}
	slices.SortFunc(nodes, func(a, b ident.NodeID) int { return cmp.Or(rank(a)-rank(b), a.Compare(b)) })
	return nodes
}

func (h hintHost) Refusal() string {
	switch c := h.core; {
	case c.disk.low || c.disk.full:
		return "the disk of this node is too full for hints"
	case c.members.Leaving():
		return "this node is leaving, and takes no hints"
	}
	return ""
}

func (h hintHost) TabletTime(t uint32) (seen, estimate int64) {
	c := h.core
	of := func(p *tabletState) (seen, estimate int64) {
		if heard, at := c.router.Heard(p.id); heard > 0 {
			seen, estimate = heard, heard+(c.now.Mono-at).Milliseconds()
		}
		if g := p.group; g != nil && g.Initialized() && g.Recorded() > 0 {
			seen, estimate = max(seen, g.Recorded()), max(estimate, g.Time(c.now.Mono))
		}
		return seen, estimate
	}
	seen, estimate = of(c.tablet(t))
	for i := 0; estimate == 0 && i < len(c.tablets); i++ { // all tablets have about the same time
		_, estimate = of(c.tablets[i])
	}
	return seen, estimate
}

func (h hintHost) Replicas(t uint32) []ident.NodeID {
	c := h.core
	known, _ := c.router.Replicas(t)
	if c.updatePlacement(); c.balance.placement != nil {
		known = slices.Concat(known, c.balance.placement.Targets(t))
	}
	var nodes []ident.NodeID
	for _, id := range known {
		if id != c.self && c.members.Live(id) && !slices.Contains(nodes, id) {
			nodes = append(nodes, id)
		}
	}
	return nodes
}

func (h hintHost) Peek(at uint16, read request.Command) []byte {
	c := h.core
	if c.Slots() == nil {
		return nil
	}
	g := c.Replica(c.Slots().Tablet(at))
	if g == nil || !g.Initialized() || g.Stuck() || !g.Slots().Contains(at) {
		return nil
	}
	if reply, _ := g.Peek(c.now.Mono, []request.Command{read}); len(reply) <= maxReplies {
		return reply
	}
	return nil
}

// PreviewEmpty uses the wall clock if no tablet's time is known. Only a provisional reply depends on it.
func (h hintHost) PreviewEmpty(t uint32, p *hint.Preview) []byte {
	_, now := h.TabletTime(t)
	return statemachine.PreviewEmpty(p, cmp.Or(now, h.core.now.Wall), h.core.cfg.MaxValue)
}

// addHints adds the hints of a node to the status of the cluster.
func addHints(out *admin.Status, node string, s wire.Hints) {
	out.WaitingHints += int64(s.Own)
	if n := s.Own + s.Copies; n > 0 {
		out.Why = append(out.Why, fmt.Sprintf("node %s holds %s, still to be merged", node, plural(int(n), "hint", "hints")))
	}
}

// checkHintsMerged returns an error while this node holds hints, which would be lost with it, or be left on one disk.
func checkHintsMerged(c *Core) error {
	if n := c.hints.Held(); n > 0 {
		return fmt.Errorf("this node holds %s, still to be merged", plural(n, "hint", "hints"))
	}
	return nil
}
