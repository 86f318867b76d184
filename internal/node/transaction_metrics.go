package node

import (
	"slices"
	"strconv"
	"strings"

	"github.com/quorddb/quord/internal/base/slot"
	"github.com/quorddb/quord/internal/core"
	"github.com/quorddb/quord/internal/front/httpd"
)

// transactionMetrics emits the metrics of transactions over several tablets. A prefix may be a secret, as in TOKEN:cart. So a label has it
// only if the page needs a login, or if it begins one of the named keyspaces.
func transactionMetrics(e httpd.Emitter, f *core.Metrics, needsLogin bool, named []slot.Keyspace) {
	s := &f.Coordinator
	e.Counter("quord_coordinator_commands_total", "Commands, transactions and scripts on several tablets that this node has committed.", float64(s.Commands))
	e.Counter("quord_coordinator_batches_total", "Batches in which it has committed them.", float64(s.Batches))
	e.Counter("quord_coordinator_divided_commands_total", "Those of its commands that the leaders of the tablets have evaluated.", float64(s.Divided))
	e.Counter("quord_coordinator_refusals_total", "Batches that were repeated because a tablet could not evaluate its share.", float64(s.Refused))
	e.Counter("quord_coordinator_passes_total", "Evaluations of batches. Each takes a round trip to the tablets.", float64(s.Passes))
	e.Counter("quord_coordinator_conflicts_total", "Batches that were repeated because their data had changed.", float64(s.Conflicts))
	e.Counter("quord_coordinator_timeouts_total", "Batches that were repeated because a tablet was silent.", float64(s.Timeouts))
	e.Gauge("quord_coordinator_requests_waiting", "Requests at this node's coordinator that are not answered yet.", float64(s.Waiting))
	e.Gauge("quord_oldest_lock_seconds", "Age of the oldest locks of a transaction in the tablets that this node leads.", f.OldestLock.Seconds())
	for _, p := range s.Rates.Prefixes {
		isNamed := slices.ContainsFunc(named, func(k slot.Keyspace) bool { return strings.HasPrefix(k.Prefix, p.Prefix) })
		if !strings.HasSuffix(p.Prefix, ":") || !needsLogin && !isNamed { // without the colon, it is a whole key
			continue
		}
		name := strconv.QuoteToASCII(p.Prefix) // a label has to be UTF-8
		e.Gauge("quord_coordinator_prefix_commands_per_second", "Commands on several tablets by the prefix of their first key, for the busiest prefixes. Without --metrics-auth, only for those of keyspaces.",
			p.Commands, "prefix", name[1:len(name)-1])
	}
}
