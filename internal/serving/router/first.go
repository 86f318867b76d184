package router

import "github.com/quorddb/quord/internal/redis/request"

// A leader may answer a write from a dry run (package dryrun), which sees no entry that is still to be applied, and stores no result. So the
// router allows that only if neither another attempt of this write nor an earlier write of its client may still be executed.

// first returns tablet.Request.First for the next attempt.
func (q *pendingRequest) first() bool {
	return q.req.Write && !q.req.Coordinated && !q.maybeExecuted && q.route.givenUp == 0
}

// noteEnd updates route.givenUp when a write ends. A write that was given up may still be in a log or on its way, and a DEL of the same client
// must not pass it. That lasts until the tablet has applied an entry with a higher Low, and so refuses it.
func (q *pendingRequest) noteEnd(f *request.Failure) {
	switch t := q.route; {
	case f != nil && f.Outcome.Uncertain() && q.number&unsequenced == 0:
		t.givenUp = max(t.givenUp, q.number)
	case f == nil && !q.req.Coordinated && q.low > t.givenUp:
		t.givenUp = 0
	}
}
