package tablet

import (
	"time"

	"github.com/quorddb/quord/internal/base/ident"
)

// NodeBusy handles the news that a node has been too busy for heartbeats for some time. If the node leads this group, its silence
// counts from now on. A leader that was silent for too long before that time gains nothing: it may not lead any more.
func (g *Group) NodeBusy(now time.Duration, node ident.NodeID, lasted time.Duration) {
	e := &g.elect
	if leader, known := g.Leader(); known && leader == node && now-lasted < max(e.lastHeard, g.quiesce.wokeAt)+g.silence() {
		e.leaderBusy = now
	}
}

// silentSince returns the time since which this replica has missed its leader.
func (g *Group) silentSince() time.Duration {
	return max(g.elect.lastHeard, g.quiesce.wokeAt, g.elect.leaderBusy)
}
