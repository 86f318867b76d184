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

// merges is the latest series of merges that this replica has proposed. A hint may set a TTL that has passed by now, and one in the next
// merge may extend it in time. So the sweep of expired keys waits for the end of the series, but at most maxMergePause.
type merges struct{ since, until time.Duration }

const (
	// mergeGap is the longest time between two merges of a series.
	mergeGap      = time.Second
	maxMergePause = 30 * time.Second
)

func (m *merges) note(now time.Duration) {
	if now >= m.until {
		m.since = now
	}
	m.until = now + mergeGap
}

func (m *merges) delaySweep(now time.Duration) bool { return now < min(m.until, m.since+maxMergePause) }
