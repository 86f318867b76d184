package router

import (
	"slices"
	"time"

	"github.com/quorddb/quord/internal/redis/request"
)

// All nodes send to one coordinator, so its queue can be long although each backlog admits little. It serves the nodes in turn, and the
// requests of each in their order. So a write is only waiting for its turn while earlier ones of this node are answered. As in the
// backlog, its timeout begins anew with each such answer. It is not sent again meanwhile, which would slow the coordinator further.

// answerGrain is the time within which the answers to later requests count as one.
const answerGrain = 20 * time.Millisecond

// answers holds the latest answers of the coordinator. Both their ids and their times ascend.
type answers []answer

type answer struct {
	id uint64 // of the request
	at time.Duration
}

// note adds an answer, and forgets those that are older than keep.
func (a *answers) note(latest answer, keep time.Duration) {
	list := *a
	for len(list) > 0 && list[0].at+keep < latest.at {
		list = list[1:]
	}
	for len(list) > 0 && list[len(list)-1].id > latest.id {
		list = list[:len(list)-1]
	}
	if len(list) == 0 || latest.at >= list[len(list)-1].at+answerGrain {
		list = append(list, latest)
	}
	*a = list
}

// movedUpAt returns when the coordinator has last answered a request before q. ok is false if q does not wait for such requests.
func (r *Router) movedUpAt(q *pendingRequest) (at time.Duration, ok bool) {
	if q.req.Coordinated && q.refusal != request.TabletUnavailable {
		for _, a := range slices.Backward(r.answers) {
			if a.id < q.id {
				return a.at, true
			}
		}
	}
	return 0, false
}

// renewDeadline gives a request at its deadline a later one if it has moved up, and reports whether it did.
func (r *Router) renewDeadline(q *pendingRequest) bool {
	at, ok := r.movedUpAt(q)
	if !ok || at+q.renewal <= r.now {
		return false
	}
	q.deadline, q.req.Deadline = at+q.renewal, at+q.renewal
	q.timeouts.deadlines.push(timeout{request: q, at: q.deadline})
	return true
}

// renewAttempt is like renewDeadline for the timeout of an attempt. A node that forwards the request would not wait any longer.
func (r *Router) renewAttempt(q *pendingRequest) bool {
	at, ok := r.movedUpAt(q)
	at += r.attemptTimeout(true, 0)
	if leader, _ := r.Leader(q.route.tablet); !ok || at <= r.now || q.forward || leader != q.asked {
		return false
	}
	q.timeouts.attempts.push(timeout{request: q, attempt: q.attempt, at: at})
	return true
}
