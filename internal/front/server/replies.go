package server

import (
	"fmt"

	"github.com/quorddb/quord/internal/front/budget"
	"github.com/quorddb/quord/internal/redis/request"
)

// Replies that are not yet written count against Server.replies, the memory for replies that all connections share,
// except for the first freeReplies bytes of each connection. If there is no memory for a reply, the batch drops it and
// executes no further commands. When this reply is due and all earlier ones have been written, the session waits for
// memory and repeats the read. A write cannot be repeated, so its reply is always kept.

// freeReplies is the number of reply bytes that each connection may hold without reserving memory.
const freeReplies = 16 << 10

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
func (b *batch) awaitMemory(r *run) {
	if b.prepaid > 0 {
		b.replies.Give(b.claim, int64(b.prepaid)) // the value has changed its length since
		b.reserved -= b.prepaid
		b.prepaid = 0
	}
	n := b.missing
	b.missing = 0
	granted, ok := b.replies.Wait(b.claim, int64(n), b.missingValue, b.stopping)
	b.missingValue = budget.Wanted{}
	if !ok {
		r.Failure = &request.Failure{Outcome: request.Busy, Message: fmt.Sprintf(
			"no memory for a reply of %d bytes: others take up the %d bytes that there are for replies", n, b.replies.Limit())}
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
		b.replies.GiveValue(b.claim, value)
		b.held -= len(value)
		b.reserved -= len(value)
	}
	if spare := b.reserved - max(b.held, 0) - freeReplies; spare >= chunk/4 {
		b.replies.Give(b.claim, int64(spare))
		b.reserved -= spare
		b.prepaid = 0
	}
}

// releaseValues releases the values that a run refers to.
func (b *batch) releaseValues(r *run) {
	for _, value := range r.values {
		if value != nil {
			b.replies.GiveValue(b.claim, value)
			b.reserved -= len(value)
		}
	}
	r.values = nil
}

// releaseRest frees all remaining memory of the batch. releaseValues must have been called for each run.
func (b *batch) releaseRest() {
	if spare := b.reserved - freeReplies; spare > 0 {
		b.replies.Give(b.claim, int64(spare))
	}
	b.reserved, b.held, b.prepaid, b.missing = freeReplies, 0, 0, 0
}
