package tablet

import (
	"time"

	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/replica/statemachine"
)

// Rejected returns the numbers of rejected hints as of the last applied entry.
func (g *Group) Rejected() statemachine.Rejected { return g.head.state.Rejected() }

// RemoveStamps proposes the next step of the removal of old stamps, if this replica leads and one is due. It reports whether it did.
func (g *Group) RemoveStamps(now time.Duration) bool {
	if !g.Serving() || !g.head.state.RemovalDue(g.clock.Now(now)) {
		return false
	}
	g.touch(now)
	return g.propose(&statemachine.Entry{Kind: statemachine.RemoveStamps, Time: g.clock.Now(now)}) == request.Accepted
}
