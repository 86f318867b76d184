package router

import (
	"time"

	"github.com/quorddb/quord/internal/cluster/wire"
	"github.com/quorddb/quord/internal/redis/request"
)

// A request on keys that are always writable gives up early, so that package hints can answer it. So does a command that waits
// for data, because its client may go meanwhile. Only refusals and the lack of a node to ask count as time without a leader.
// A leader that is busy or slow is a leader.

// noLeader notes that an attempt has found no leader.
func (q *pendingRequest) noLeader() {
	if !q.leaderless {
		q.leaderless, q.leaderlessAt = true, q.router.now
	}
}

// withoutLeaderFor returns for how long a request has found no leader.
func (q *pendingRequest) withoutLeaderFor() time.Duration {
	if !q.leaderless {
		return 0
	}
	return q.router.now - q.leaderlessAt
}

// givesUp reports whether a request that pauses ends with request.NoLeader.
func (q *pendingRequest) givesUp() bool {
	return q.req.GiveUp > 0 && q.withoutLeaderFor() >= q.req.GiveUp && !(q.req.Write && q.maybeExecuted)
}

// giveUpQueued lets the writes in the backlogs give up when the writes before them have found no leader for long enough. Those may be unable
// to give up, and make no room.
func (r *Router) giveUpQueued() {
	var longest map[*route]time.Duration
	for _, q := range r.waiting {
		if q.state != ended && q.req.Write && q.leaderless && q.route.backlog.len() > 0 {
			if longest == nil {
				longest = map[*route]time.Duration{}
			}
			longest[q.route] = max(longest[q.route], q.withoutLeaderFor())
		}
	}
	if longest == nil {
		return
	}
	r.endQueued(func(t *route, w *queuedWrite) *request.Failure {
		if w.req.GiveUp > 0 && longest[t] >= w.req.GiveUp {
			return request.NoLeader
		}
		return nil
	})
}

// noteRefusal notes what a refusal says about the leader. The coordinator tells of the leaders of other tablets.
func (q *pendingRequest) noteRefusal(m *wire.Response) {
	if m.Outcome == request.Busy && (q.req.GiveUp == 0 || request.BusyFor(m.Text) != request.TabletUnavailable) {
		q.leaderless = false
		return
	}
	q.noLeader()
}

// Heard returns the time of a tablet in the latest response that had one, or 0, and when that response came.
func (r *Router) Heard(t uint32) (tabletTime int64, at time.Duration) {
	return r.routes[t].time, r.routes[t].timeAt
}
