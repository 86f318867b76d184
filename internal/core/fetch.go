package core

import (
	"fmt"
	"math/bits"

	"github.com/quorddb/quord/internal/base/admin"
	"github.com/quorddb/quord/internal/base/ident"
	"github.com/quorddb/quord/internal/cluster/wire"
	"github.com/quorddb/quord/internal/redis/eval"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/replica/statemachine"
	"github.com/quorddb/quord/internal/replica/tablet"
)

// A read that the worker would evaluate waits for the fetch of its cold keys, and then passes all checks.

// coldKeys returns the keys of a read that have to be fetched, or nil if there are none. The condition of a waiting client never waits,
// because its withdrawal could overtake it.
func coldKeys(p *tabletState, commands []request.Command) *statemachine.ColdKeys {
	if p.group == nil {
		return nil
	}
	keys := p.group.ColdKeys()
	if keys == nil || routeOf(commands) == eval.ToWait {
		return nil
	}
	if keys.Add(commands); keys.Len() == 0 {
		return nil
	}
	return keys
}

// fetchRemote reports whether a read of another node waits for a fetch. handleRequest then gets it again.
func (c *Core) fetchRemote(from ident.NodeID, m *wire.Request, p *tabletState, commands []request.Command) bool {
	keys := coldKeys(p, commands)
	if keys == nil {
		return false
	}
	again := *m
	return c.fetches.StartRead(keys, len(m.Commands), func() { c.handleRequest(from, &again, true) })
}

// fetchOwn reports whether a read of this node waits for a fetch. Its waiter then receives the outcome.
func (c *Core) fetchOwn(p *tabletState, r *tablet.Request) bool {
	keys := coldKeys(p, r.Commands)
	if keys == nil {
		return false
	}
	keys.Detach() // if the request ends meanwhile, its sender may use the memory of the commands again
	later, size := *r, 0
	later.Commands, size = request.Clone(r.Commands)
	later.Fetched = true
	return c.fetches.StartRead(keys, size, func() {
		if o := c.serveRead(p, &later); o != request.Accepted {
			later.Waiter.Ended(o, nil)
		}
	})
}

// diskBound reports whether the writes of a tablet have lately waited for fetches most of the time.
func (p *tabletState) diskBound() bool { return bits.OnesCount8(p.usage.awaitedDisk) > 4 }

// explainDiskBound warns if reads of a node's disk limit some of the tablets that it leads.
func explainDiskBound(out *admin.Status, node string, tablets uint64) {
	if tablets > 0 {
		out.Warnings = append(out.Warnings, fmt.Sprintf("the disk of %s limits the writes of %s, which wait for their old values: more memory, or a disk with more reads a second, would help",
			node, plural(int(tablets), "tablet", "tablets")))
	}
}
