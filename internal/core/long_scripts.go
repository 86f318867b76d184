package core

import (
	"strconv"
	"time"

	"github.com/quorddb/quord/internal/base/ident"
	"github.com/quorddb/quord/internal/cluster/registry"
	"github.com/quorddb/quord/internal/cluster/wire"
	"github.com/quorddb/quord/internal/redis/command"
)

// A node sends no heartbeats while it applies a script, which may take seconds. So it tells the other members that it is busy, and
// their replicas wait for it. Only the progress of a script causes this message: a node that hangs loses its tablets as usual.

// scriptLimit returns the limit of scripts in a registry, or 0 if it is the default.
func scriptLimit(r *registry.Registry) uint64 {
	ms, _ := strconv.ParseUint(r.Parameters()[command.ScriptTimeLimit], 10, 64) // 0 without the parameter
	if ms == command.DefaultScriptTimeLimit || ms < command.MinScriptTimeLimit || ms > command.MaxScriptTimeLimit {
		return 0
	}
	return ms
}

// AnnounceBusy tells the other members for how long this node has not ticked. It changes nothing in the core, so Config.ScriptRuns may
// call it. send must not retain the frame.
func (c *Core) AnnounceBusy(lasted time.Duration, send func(to ident.NodeID, frame []byte)) {
	out := wire.NewOutbox()
	out.SyncedWrites, out.Closed = c.out.SyncedWrites, c.out.Closed
	for _, m := range c.members.Registry().Members() {
		if m.ID != c.self {
			out.Add(m.ID, false, &wire.Busy{Milliseconds: uint32(lasted.Milliseconds())})
		}
	}
	out.BeforeSync(send)
}

// handleBusy makes the replicas that follow a busy node wait for it.
func handleBusy(c *Core, from ident.NodeID, m *wire.Busy) {
	lasted := time.Duration(m.Milliseconds) * time.Millisecond
	for _, p := range append([]*tabletState{c.system}, c.tablets...) {
		if p.group != nil {
			p.group.NodeBusy(c.now.Mono, from, lasted)
		}
	}
}
