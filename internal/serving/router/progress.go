package router

import (
	"time"

	"github.com/quorddb/quord/internal/base/format"
	"github.com/quorddb/quord/internal/redis/request"
)

// All nodes send to one coordinator, so its queue can be long although each backlog admits little. A request to it has one deadline,
// which nothing postpones: its client would give up first, and send it again. Each attempt tells the coordinator how much time is left, and
// the coordinator refuses the request once that is too little. Until then it regularly answers with request.Accepted.

// MovedUp implements coordinator.Patient. The request is not sent again meanwhile, which would slow the coordinator further.
func (q *pendingRequest) MovedUp() {
	q.movingUntil = q.router.now + q.router.attemptTimeout(true, len(q.encoded))
}

// timeLeft returns wire.Request.Left for an attempt at another node.
func (r *Router) timeLeft(q *pendingRequest) time.Duration {
	if !q.req.Coordinated || !r.tablets.Format().Has(format.CoordinatorDeadlines) {
		return 0
	}
	return max(q.deadline-r.now, time.Millisecond)
}

// overdue ends a request for which the coordinator has too little time. That is its timeout, also for the rest of its pipeline.
func (r *Router) overdue(q *pendingRequest) {
	why := request.Overdue
	if q.refusal.Kind() == request.Busy {
		why = q.refusal // the reason for which the time has passed
	}
	q.req.Deadline = r.now
	r.deny(q, r.notApplied(q.route, q.req, why, r.now-q.begun+q.queued))
}
