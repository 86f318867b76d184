package router

import (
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
	if s := &q.route.sequence; q.req.Coordinated && !q.maybeExecuted && q.number == s.low() {
		s.done(q.number)
		q.takeNumber()
	}
}

// takeNumber gives a write the next number of its tablet, and with it its origin.
func (q *pendingRequest) takeNumber() {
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
