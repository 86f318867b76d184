package server

import (
	"fmt"

	"github.com/quorddb/quord/internal/front/budget"
	"github.com/quorddb/quord/internal/redis/request"
	"github.com/quorddb/quord/internal/serving/pipeline"
)

// Replies that are not yet written count against Server.replies, the memory for replies that all connections share,
// except for the first freeReplies bytes of each connection. If there is no memory for a reply, the batch drops it and
// executes no further commands. When this reply is due and all earlier ones have been written, the session waits for
// memory and repeats the read. A write cannot be repeated, so its reply is always kept.

// freeReplies is the number of reply bytes that each connection may hold without reserving memory.
const freeReplies = 16 << 10

// mergeBound is the maximum size of a reply to an MGET over several tablets, in bytes. command.MaxReply bounds the
// reply of one tablet.
func (s *Server) mergeBound() int {
	return max(min(16*s.cfg.MaxOutput, int(s.cfg.MaxReplies)), s.params.Load().commandMemory)
}

// Hold implements pipeline.Host.
func (b *batch) Hold(r *request.Request) int {
	for i, reply := range r.Replies {
		if b.held+len(reply) <= b.reserved && i >= len(r.Values) {
			b.held += len(reply)
			b.largest = max(b.largest, len(reply))
			continue
		}
		var value []byte
		if i < len(r.Values) {
			value = r.Values[i]
		}
		if !b.reserve(len(reply), value, r.Write) {
			return i
		}
		b.largest = max(b.largest, len(reply)+len(value))
	}
	return len(r.Replies)
}

// reserve reserves memory for a reply and the value that it refers to, if any. If there is not enough, it returns false
// and sets b.missing to the missing size. If forced is true, it always succeeds.
func (b *batch) reserve(reply int, value []byte, forced bool) bool {
	if value != nil {
		size := len(value)
		paid := b.prepaid == size
		if !b.replies.Lend(b.claim, value, paid) {
			b.missing, b.missingValue = size, budget.Want(value)
			return false
		}
		if paid {
			b.prepaid = 0
		} else {
			b.reserved += size
		}
		b.held += size
	}
	if missing := b.held + reply - b.reserved; missing > 0 {
		n := int64(max(missing, freeReplies))
		if forced || value != nil || b.prepaid >= reply { // the reserved size, or little more
			b.replies.Force(b.claim, n)
		} else if !b.replies.Take(b.claim, n) {
			b.missing, b.missingValue = reply, budget.Wanted{}
			return false
		}
		b.reserved += int(n)
	}
	b.held += reply
	if value == nil {
		b.prepaid = 0
	}
	return true
}

// awaitMemory waits for memory for the reply that found none. If that fails, the run fails with TRYAGAIN.
func (b *batch) awaitMemory(r *pipeline.Run) {
	if b.prepaid > 0 {
		b.replies.Give(b.claim, int64(b.prepaid)) // the value has changed its length since
		b.reserved -= b.prepaid
		b.prepaid = 0
	}
	n := b.missing
	b.missing = 0
	b.session.task.Leave()
	granted, ok := b.replies.Wait(b.claim, int64(n), b.missingValue, b.stopping)
	b.missingValue = budget.Wanted{}
	if !ok {
		b.plan.Fail(r, &request.Failure{Outcome: request.Busy, Message: fmt.Sprintf(
			"no memory for a reply of %d bytes: others take up the %d bytes that there are for replies", n, b.replies.Limit())})
		b.failed = true
		return
	}
	b.reserved += int(granted)
	b.prepaid = int(granted)
}

// release frees the memory of a reply and its value after they were written.
func (b *batch) release(reply int, value []byte) {
	b.held -= reply
	if value != nil {
		b.releaseValue(value)
		b.held -= len(value)
	}
	if spare := b.reserved - max(b.held, 0) - freeReplies; spare >= chunk/4 {
		b.replies.Give(b.claim, int64(spare))
		b.reserved -= spare
		b.prepaid = 0
	}
}

// releaseValue releases a value of the store that a reply has referred to.
func (b *batch) releaseValue(value []byte) {
	b.replies.GiveValue(b.claim, value)
	b.reserved -= len(value)
}

// releaseRest frees all remaining memory of the batch. Its values must have been released.
func (b *batch) releaseRest() {
	if spare := b.reserved - freeReplies; spare > 0 {
		b.replies.Give(b.claim, int64(spare))
	}
	b.reserved, b.held, b.prepaid, b.missing = freeReplies, 0, 0, 0
}
