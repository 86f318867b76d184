package router

import (
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/replica/txn"
)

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
