package router

import (
	"github.com/quorddb/quord/internal/cluster/wire"
	"github.com/quorddb/quord/internal/redis/request"
)

// All nodes send to one coordinator, so its queue can be long although each backlog admits little. While its batches make progress, it
// regularly answers the waiting requests with request.Accepted. Such a request does not time out. It is not sent again either, which would
// slow the coordinator further.

// MovedUp implements coordinator.Patient. It leaves the request time for this attempt and another one.
func (q *pendingRequest) MovedUp() {
	if !q.underWay() {
		return
	}
	r := q.router
	wait := r.attemptTimeout(true, len(q.encoded))
	q.movingUntil, q.route.backlog.progressAt = r.now+wait, r.now
	q.deadline = max(q.deadline, r.now+min(2*wait, r.cfg.Timeout))
	q.req.Deadline = q.deadline
}

// waitedInVain reports whether a request is refused for a silent tablet after more than its timeout. If it were repeated, it could move
// up in a long queue for as long as the outage lasts.
func (r *Router) waitedInVain(q *pendingRequest, m *wire.Response) bool {
	return m.Outcome == request.Busy && request.BusyFor(m.Text) == request.TabletUnavailable && r.now >= q.begun+r.cfg.Timeout
}
