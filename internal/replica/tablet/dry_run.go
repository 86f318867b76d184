package tablet

import (
	"time"

	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/replica/statemachine"
)

// CanDryRun reports whether this replica may evaluate commands in a dry run. Its applied state then has every write that a client can know
// of, unless another replica has been elected.
func CanDryRun(g *Group, commands []request.Command) bool {
	return g.Serving() && !g.Splitting() && !g.Stuck() && g.Format().Has(format.DryRuns) && g.checkFormat(commands) == request.Accepted
}

// DryRun evaluates a write over the applied state; see CanDryRun. The replies are valid only if a Read that begins afterwards succeeds.
//
// If r is proposed next, its entry makes the same random choices. Otherwise a script that writes by chance would have to be lucky twice.
func DryRun(g *Group, d *statemachine.DryRun, now time.Duration, r *Request, full Fullness) statemachine.DryResult {
	e := entryOf(g, now, r, full)
	completeEntry(g, &e)
	r.seed = e.Seed
	prepareApplier(g, g.term)
	result := d.Run(g.applier, g.lastIndex()+1, &e)
	if result.CrossSlot {
		g.RecordCrossSlot(now)
	}
	return result
}
