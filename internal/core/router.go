package core

import (
	"slices"
	"time"

	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/base/ident"
	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/cluster/placement"
	"github.com/quorddb/quord/internal/cluster/ring"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/replica/tablet"
	"github.com/quorddb/quord/internal/serving/router"
)

// routerView implements router.Tablets.
type routerView struct{ core *Core }

func (v routerView) Name(t uint32) string { return groupName(t) }

func (v routerView) Replica(t uint32) router.Replica {
	g := v.core.tablet(t).group
	if g == nil || !g.Initialized() {
		return router.Replica{}
	}
	leader, _ := g.Leader()
	return router.Replica{Leading: g.Leading(), Leader: leader, Descriptor: g.Descriptor()}
}

func (v routerView) Held(t uint32) router.KeyFilter {
	g := v.core.tablet(t).group
	if g == nil || !g.Initialized() {
		return nil
	}
	return v.core.txn.participant.Held(g)
}

func (v routerView) Format() format.Number { return v.core.Format() }

func (v routerView) MustYield(t uint32, commands []request.Command) bool {
	return v.core.waits.MustYield(t, commands)
}

func (v routerView) Read(t uint32, r tablet.Request) request.Outcome {
	c, p := v.core, v.core.tablet(t)
	if !r.Fetched && c.fetchOwn(p, &r) {
		return request.Accepted
	}
	return c.serveRead(p, &r)
}

func (v routerView) Write(t uint32, r tablet.Request) request.Outcome {
	return v.core.serveWrite(v.core.tablet(t), &r)
}

func (v routerView) ReadQuorum(t uint32, replicas uint8, r tablet.Request) request.Outcome {
	return v.core.quorums.Start(t, replicas, &r)
}

func (v routerView) Moved(t uint32, end uint16, layout *slot.Layout) {
	if end > 0 {
		v.core.learnTablets(uint16(t), end)
		v.core.learnLayout(layout)
	}
}

func (v routerView) Acknowledged(t uint32, applied uint64, begun time.Duration) {
	if l := v.core.tablet(t).reads; l != nil {
		l.Acknowledge(applied, begun)
	}
}

func (v routerView) Seen(t uint32, applied uint64) {
	if l := v.core.tablet(t).reads; l != nil {
		l.See(applied)
	}
}

func (v routerView) Unquiesce(t uint32) {
	p := v.core.tablet(t)
	p.group.Unquiesce(v.core.now.Mono)
	v.core.touch(p)
}

func (v routerView) LookUp(t uint32) bool {
	c := v.core
	if t == System {
		return false
	}
	ticket, ok := c.members.Lookup(placement.Point(t), ring.Recursive, 0)
	if ok {
		c.lookups[ticket] = t
	}
	return ok
}

func (v routerView) FirstTarget(t uint32) (first ident.NodeID) {
	if placed := v.core.balance.placement; placed != nil && t != System {
		if targets := placed.Targets(t); len(targets) > 0 {
			first = targets[0]
		}
	}
	return first
}

// endReplicaLookup passes the ring's answer to the router. It returns false if LookUp did not start the lookup.
func (c *Core) endReplicaLookup(res *ring.Result) bool {
	t, ok := c.lookups[res.Ticket]
	if !ok {
		return false
	}
	delete(c.lookups, res.Ticket)
	var nodes []ident.NodeID
	if res.Err == nil {
		if c.balance.placement != nil { // the tablet may lie elsewhere, because the first nodes clockwise were full
			nodes = c.balance.placement.Targets(t)
		}
		for _, token := range append([]ring.Token{res.Owner}, res.Successors...) {
			if !slices.Contains(nodes, token.Node) {
				nodes = append(nodes, token.Node)
			}
		}
	}
	c.router.LookedUp(t, nodes)
	return true
}
