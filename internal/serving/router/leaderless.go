package router

import (
	"time"

	"github.com/quorddb/quord/internal/redis/request"
)

// A request on keys that are always writable gives up early, so that package hints can answer it. Only refusals and the lack of a node
// to ask count as time without a leader. A leader that is busy or slow is a leader.

// noLeader notes that an attempt has found no leader.
func (q *pendingRequest) noLeader() {
	if q.req.GiveUp > 0 && q.giveUpAt == 0 {
		q.giveUpAt = q.router.now + q.req.GiveUp
	}
}

// givesUp reports whether a request that pauses ends with request.NoLeader.
func (q *pendingRequest) givesUp() bool {
	return q.giveUpAt > 0 && q.router.now >= q.giveUpAt && !(q.req.Write && q.maybeExecuted)
}

// noteRefusal notes what a refusal says about the leader.
func (q *pendingRequest) noteRefusal(o request.Outcome) {
	if o == request.Busy {
		q.giveUpAt = 0
		return
	}
	q.noLeader()
}

// Heard returns the time of a tablet in the latest response that had one, or 0, and when that response came.
func (r *Router) Heard(t uint32) (tabletTime int64, at time.Duration) {
	return r.routes[t].time, r.routes[t].timeAt
}
