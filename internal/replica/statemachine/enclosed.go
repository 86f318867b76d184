package statemachine

import "github.com/quorddb/quord/internal/redis/request"

// The reads between the writes of a pipeline are part of the writes' entry (format.ReadsAmongWrites). Every replica evaluates them and stores
// their replies, while other writes wait. So a read that exceeds one of these bounds is skipped, and its sender repeats it outside of the
// log. The bounds are part of the format.
const (
	maxEnclosedWork  = 64 << 10 // about in nanoseconds
	maxEnclosedReply = 2 << 10  // bytes; below longReply, so that the stored result does not depend on later writes
)

var skippedReply = []byte(request.Skipped)

// evaluateEnclosed is like evaluate for an enclosed read. It returns nil if the read is not short.
func (v *writeView) evaluateEnclosed(c *request.Command) []byte {
	limit := v.work + maxEnclosedWork
	v.maxWork = limit
	reply := v.evaluate(c)
	v.maxWork = 0
	if reply == nil || v.work > limit || len(reply) > maxEnclosedReply {
		return nil
	}
	return reply
}
