package router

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
