package hints

import (
	"cmp"
	"slices"
	"time"

	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/base/ident"
	"github.com/quorddb/quord/internal/base/role"
	"github.com/quorddb/quord/internal/cluster/registry"
	"github.com/quorddb/quord/internal/cluster/wire"
	"github.com/quorddb/quord/internal/redis/hint"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/replica/statemachine"
	"github.com/quorddb/quord/internal/replica/tablet"
	"github.com/quorddb/quord/internal/serving"
	"github.com/quorddb/quord/internal/serving/clocks"
)

// OnNode returns the Host of a real node, whose values have at most maxValue bytes.
func OnNode(node *serving.Host, maxValue int) Host { return nodeHost{node, maxValue} }

type nodeHost struct {
	node     *serving.Host
	maxValue int
}

func (h nodeHost) Submit(r *request.Request) { h.node.Router.Submit(r) }

func (h nodeHost) Enqueue(r *request.Request, since time.Duration) {
	h.node.Router.EnqueueSince(r, since)
}

func (h nodeHost) Origin(id ident.NodeID) (live, merges bool) {
	n, live := h.node.Members.Node(id)
	return live, live && n.Status.Hints.Own > 0
}

func (h nodeHost) Members() (ids []ident.NodeID) {
	for _, m := range h.node.Members.Registry().Members() {
		ids = append(ids, m.ID)
	}
	return ids
}

// Holders prefers other zones, and then the nodes that follow this one by identifier, so that the copies are spread.
func (h nodeHost) Holders() []ident.NodeID {
	members := h.node.Members.Registry()
	nodes := slices.DeleteFunc(slices.Clone(h.node.Members.Others()), func(id ident.NodeID) bool {
		n, live := h.node.Members.Node(id)
		m, _ := members.Member(id)
		return !live || n.Status.Closing || n.Status.DiskLow || n.Status.DiskInMemory || m.State == registry.Leaving
	})
	zone := members.Domains()
	rank := func(id ident.NodeID) (r int) {
		if zone(id) == zone(h.node.Self) {
			r += 2
		}
		if id.Compare(h.node.Self) < 0 {
			r++
		}
		return r
	}
	slices.SortFunc(nodes, func(a, b ident.NodeID) int { return cmp.Or(rank(a)-rank(b), a.Compare(b)) })
	return nodes
}

func (h nodeHost) Refusal() string {
	switch {
	case h.node.DiskLow:
		return "the disk of this node is too full for hints"
	case h.node.Members.Leaving():
		return "this node is leaving, and takes no hints"
	}
	return ""
}

func (h nodeHost) TabletTime(t uint32) (seen, least int64) {
	seen, at := h.node.Router.Heard(t)
	if seen > 0 {
		least = seen + (h.node.Now - at).Milliseconds()
	}
	if g := h.node.Replica(t); g != nil && g.Initialized() && g.Recorded() > 0 {
		seen, least = max(seen, g.Recorded()), max(least, g.Time(h.node.Now))
	}
	return seen, least
}

func (h nodeHost) ClocksShow(now int64, n int) bool {
	all := clocks.Clocks{Node: h.node}
	return slices.ContainsFunc(h.node.Members.Members(), func(id ident.NodeID) bool {
		if s, ok := all.Of(tablet.Replica{Node: id}); ok && agree(now, s.Wall+(h.node.Now-s.At).Milliseconds()) {
			n--
		}
		return n == 0
	})
}

func (h nodeHost) MedianClock() int64 { return (&clocks.Clocks{Node: h.node}).Median() }

func (h nodeHost) KeepsGuesses() bool {
	return h.node.Members.Registry().Settings().Has(format.GuessedTimes)
}

func (h nodeHost) Replicas(t uint32) []ident.NodeID {
	known, _ := h.node.Router.Replicas(t)
	if targets := h.node.Placement(); targets != nil {
		known = slices.Concat(known, targets.Targets(t))
	}
	var nodes []ident.NodeID
	for _, id := range known {
		if id != h.node.Self && h.node.Members.Live(id) && !slices.Contains(nodes, id) {
			nodes = append(nodes, id)
		}
	}
	return nodes
}

func (h nodeHost) Peek(at uint16, read request.Command) []byte {
	if h.node.Slots() == nil {
		return nil
	}
	g := h.node.Replica(h.node.Slots().Tablet(at))
	if g == nil || !g.Initialized() || g.Stuck() || !g.Slots().Contains(at) {
		return nil
	}
	if reply, _ := g.Peek(h.node.Now, []request.Command{read}); len(reply) <= wire.MaxReplies {
		return reply
	}
	return nil
}

// PreviewEmpty uses the wall clock if no tablet's time is known. Only a provisional reply depends on it.
func (h nodeHost) PreviewEmpty(t uint32, p *hint.Preview) []byte {
	_, now := h.TabletTime(t)
	return statemachine.PreviewEmpty(p, cmp.Or(now, h.node.Clock.Wall), h.maxValue)
}

func (h nodeHost) Role() role.Role { return h.node.Members.Registry().Role() }
