package router

import "time"

// All nodes send to one coordinator, so its queue can be long although each backlog admits little. While its batches make progress, it
// regularly answers the waiting requests with request.Accepted. That can renew their timeouts. They are not sent again meanwhile, which would
// slow the coordinator further.

// maxCredit bounds what a short wait in the queue adds to the timeout. Clients are advised to wait a second longer than the node.
const maxCredit = 800 * time.Millisecond

// MovedUp implements coordinator.Patient. The timeout grows a little at first, and begins anew once the request has moved up for half
// of it. A request that has lost more than half in an outage before gets neither: it must end before its client gives up and sends it again.
func (q *pendingRequest) MovedUp() {
	if !q.underWay() {
		return
	}
	r := q.router
	if q.moving < maxCredit && q.deadline-q.newsAt >= r.cfg.Timeout/2 {
		q.deadline += min(r.now-q.newsAt, maxCredit-q.moving)
	}
	q.moving, q.newsAt = q.moving+r.now-q.newsAt, r.now
	if m, ok := q.req.Owner.(*merged); ok {
		m.moving = q.moving
	}
	q.movingUntil = r.now + r.attemptTimeout(true, len(q.encoded))
	if q.moving >= r.cfg.Timeout/2 {
		q.deadline, q.route.backlog.progressAt = max(q.deadline, r.now+r.cfg.Timeout), r.now
	}
	q.req.Deadline = q.deadline // for the requests that take its place
}

// maxLateRefusals is how often a request that has outlasted its timeout is repeated after a refusal. Without a bound, one that needs a dead
// tablet could move up in a long queue again and again.
const maxLateRefusals = 2

// waitedInVain counts a refusal, and reports whether the request has to end with it. Another attempt that the deadline cuts short
// would make the outcome uncertain.
func (r *Router) waitedInVain(q *pendingRequest) bool {
	if q.movingUntil == 0 || r.now < q.begun+r.cfg.Timeout {
		return false
	}
	q.lateRefusals++
	return q.lateRefusals > maxLateRefusals || q.deadline < r.now+r.attemptTimeout(true, 0)
}
