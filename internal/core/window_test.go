package core

import "testing"

// After a lost chunk or connection, the receiver still stores the chunks in its queue. The sender must get as far as it was, however
// small its window is by now. Otherwise it would ignore all answers, and the copy would begin again.
func TestWindowOpensForChunksSentBefore(t *testing.T) {
	const before = 40
	var m transfers
	o := &outgoing{stored: 5, sent: 5, sizes: make([]int, before)}
	for m.windowOpen(o) && o.sent < 1000 {
		o.sent++
		o.unackedBytes += chunkSize
	}
	if again := o.sent - o.stored; again != before {
		t.Errorf("%d chunks are sent again, want %d", again, before)
	}
}
