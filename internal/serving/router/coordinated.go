package router

import (
	"github.com/quorddb/quord/internal/cluster/wire"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/replica/txn"
)

const (
	// maxSteps is how many steps of transactions may be under way beyond MaxPending.
	maxSteps = 1 << 16
	// unsequenced marks the number of a step, which is not one of the writeSequence. A tablet stores no result for it.
	unsequenced = 1 << 63
)

// renumber gives a new number to a request that the coordinator has refused, if no attempt was executed. It may wait for a silent tablet
// until its deadline, and with the lowest number it would soon keep all other writes to tablet 0 from beginning.
func (q *pendingRequest) renumber() {
	if s := &q.route.sequence; q.req.Coordinated && !q.maybeExecuted && !q.aside && q.number == s.low() {
		s.done(q.number)
		q.takeNumber()
	}
}

// notExecuted handles a result of the coordinator without any reply: it has committed that no attempt with this number is ever executed.
// A mere refusal cannot say that about an attempt without an answer. So a merged request could not be parted, and a silent tablet with
// the key of one client would fail all others.
func (r *Router) notExecuted(q *pendingRequest) {
	q.leave()
	q.aside, q.asideAt, q.maybeExecuted = true, r.now, false // the next attempt takes a new number
	delete(r.pending, q.id)                                  // late responses concern the old one
	r.nextID++
	q.id = r.nextID
	r.pending[q.id] = q
	r.attemptFailed(q, wire.Refusal(q.id, request.TabletUnavailable))
}

// takeNumber gives a write the next number of its tablet, and with it its origin.
func (q *pendingRequest) takeNumber() {
	q.low = q.route.sequence.low()
	if q.number = q.route.sequence.take(); q.req.Named {
		id := q.router.requestID(q)
		q.req.Origin = id.Origin(q.route.tablet)
	}
}

// extraReplies returns how many replies follow those to the commands: the coordinator adds the positions of the tablets.
func (q *pendingRequest) extraReplies() int {
	if q.req.Coordinated {
		return 1
	}
	return 0
}

// takePositions records the positions behind the coordinator's replies, so that session reads see the request. It returns the replies
// without them.
func (r *Router) takePositions(req *request.Request, replies [][]byte) [][]byte {
	last := len(replies) - 1
	positions, _ := txn.DecodePositions(replies[last]) // frames and stored results have checksums
	req.Used = req.Used[:0]
	for _, p := range positions {
		req.Used = r.tablets.Prepared(req.Used, p)
	}
	return replies[:last]
}
