package tablet

import (
	"time"

	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/redis/request"
	records "github.com/quorddb/quord/internal/replica/backlog"
	"github.com/quorddb/quord/internal/replica/statemachine"
)

// History is a replica's part in keeping the tablet's recent changes.
type History struct {
	// againAt is the earliest time of the next proposal.
	againAt time.Duration
}

// proposeHistoryEvery bounds the proposals of a leader whose entries are not applied.
const proposeHistoryEvery = 200 * time.Millisecond

// Keep proposes an entry if the replica leads, and the tablet has other settings or records to trim. Writes trim them too, so the latter
// is for an idle tablet. It reports whether it did.
func (h *History) Keep(g *Group, now time.Duration, wanted records.Settings) bool {
	s, at := g.head.state.History(), g.clock.Now(now)
	if !g.Serving() || !g.Format().Has(format.History) || now < h.againAt || !s.Differs(wanted) && !s.TrimDue(at) {
		return false
	}
	g.touch(now)
	h.againAt = now + proposeHistoryEvery
	return g.propose(&statemachine.Entry{Kind: statemachine.SetHistory, Time: at, Commands: []request.Command{request.NewCommand(wanted.Append(nil))}}) == request.Accepted
}

// HistoryOf returns the state of a tablet's history as of the last applied entry. The caller must not modify it.
func HistoryOf(g *Group) *records.State { return g.head.state.History() }
