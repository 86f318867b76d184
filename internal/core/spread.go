package core

import (
	"github.com/quorddb/quord/internal/cluster/wire"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/replica/tablet"
)

// Spreads reports whether Submit takes Spread requests. On the only node, the sessions read all tablets themselves. Any goroutine may call it.
func (c *Core) Spreads() bool { return c.spreads.Load() }

// spreadHost implements spread.Host.
type spreadHost struct{ core *Core }

func (h spreadHost) Read(t uint32, r tablet.Request) request.Outcome {
	c := h.core
	p := c.tablet(t)
	if p == nil || !host(h).Admit(t, r.Commands) {
		return request.NotLeader
	}
	noteUse(c, 1)
	p.usage.requests += uint64(len(r.Commands[0].Args) - 3) // each further key may be the read of another client
	return routerView(h).Read(t, r)
}

func (h spreadHost) Served(bytes int, lookups wire.Lookups) {
	host(h).Sent(bytes)
	h.core.lookupsForOthers.Add(lookups) // the node of the client counts them when the read has its reply
}
