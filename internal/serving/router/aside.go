package router

import (
	"time"

	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/replica/statemachine"
)

// A keyspace may refuse its writes for as long as its evictions take. If they kept their sequence numbers and their share of the
// bytes under way (weight), the writes of all other keyspaces would wait in the backlog. So they give both back between their attempts.

// Writes that stood aside may exceed the bounds of the backlog by a little, or a backlog that is never empty would keep them out.
const maxWithAside, maxBytesWithAside = maxAdmitted + (maxInFlight-maxAdmitted)/2, maxAdmittedBytes + maxWeight

// delays reports whether a write waits for the evictions of its keyspace.
func (r *Router) delays(req *request.Request) bool {
	return r.cfg.Delays != nil && r.cfg.Delays(req.Commands)
}

// asideRetry is the pause between the attempts of a write while its keyspace still waits for evictions, as far as this node knows. Each
// attempt costs a sequence number and a copy of the write.
const asideRetry = time.Second

// stepAside lets others pass a refused write that waits for evictions. It keeps its number if an attempt may have been executed.
func (r *Router) stepAside(q *pendingRequest) {
	if q.req.Write && !q.maybeExecuted && r.delays(q.req) && !statemachine.IsStep(q.req.Commands) {
		q.leave()
		q.aside, q.asideAt, q.encoded = true, r.now, nil
	}
}

// stepBack gives a write that stood aside a new number and its weight. It reports false if it would be refused again, or if its tablet has
// no room.
func (q *pendingRequest) stepBack() bool {
	r, t := q.router, q.route
	if len(t.sequence.inFlight) >= maxWithAside || t.backlog.bytes >= maxBytesWithAside || r.now < q.asideAt+asideRetry && r.delays(q.req) {
		return false
	}
	q.aside, t.backlog.bytes = false, t.backlog.bytes+q.weight
	q.takeNumber()
	return true
}

// leave gives back the number and the weight of a write.
func (q *pendingRequest) leave() {
	if !q.aside {
		q.route.sequence.done(q.number)
		q.route.backlog.bytes -= q.weight
	}
}
