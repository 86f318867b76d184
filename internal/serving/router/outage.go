package router

import (
	"slices"
	"time"

	"github.com/quorddb/quord/internal/base/ident"
)

// A command that waits for data may have a shorter timeout than a request. Its null would hide an outage, however often the client
// repeats it. So its condition fails once this node has reached no leader of the tablet for the timeout of a request.

const (
	// ownSearch is how long a condition looks for the leader itself before it fails. The outage may just have ended.
	ownSearch = 300 * time.Millisecond
	// outageGap is the longest time between two failed attempts that belong to one outage.
	outageGap = 2 * attemptTimeout
)

// outage is a time in which a node reaches no leader of a tablet. It is zero if there is none.
type outage struct {
	since, latest time.Duration // the first and the latest sign of it
	cutOff        bool          // the node has lost its connections to a majority
}

// noteOutage notes that an attempt has found no leader.
func (r *Router) noteOutage(t *route) {
	o := &t.outage
	if *o == (outage{}) || r.now-o.latest > outageGap && !(o.cutOff && r.LacksMajority(t.tablet)) {
		*o = outage{since: r.now}
	}
	o.latest = r.now
}

// noteLoss begins an outage if a tablet has lost its majority with a node, even if no request is under way.
func (r *Router) noteLoss(t *route, node ident.NodeID) {
	if slices.Contains(t.replicas, node) && r.LacksMajority(t.tablet) {
		t.outage.cutOff = false // the majority may have been back in the meantime
		r.noteOutage(t)
		t.outage.cutOff = true
	}
}

// inOutage reports whether a request that pauses is a condition that has to fail.
func (q *pendingRequest) inOutage() bool {
	o := q.route.outage
	return q.patience > 0 && q.withoutLeaderFor() >= ownSearch && o.latest-o.since >= q.router.cfg.Timeout
}
