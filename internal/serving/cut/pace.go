package cut

import (
	"math"
	"time"
)

// A node rests between pages, so that clients have their share of its processor and its disk. Each command of a client adds to the rest. So
// a few commands hardly slow a backup, and from 75 a second on they have three quarters of the time.
const (
	restPerUse = 10 * time.Millisecond
	restFactor = 3 // a rest is at most so many times as long as its page took
	maxRest    = time.Second
)

// Load tells how much clients use a node.
type Load struct {
	// Uses counts the commands that the node has handled for clients, and its writes of log entries. Only its growth matters.
	Uses uint64
	// Busy tells that the worker has little time left. Its commands may be few and long.
	Busy bool
}

// pace holds back the reads of pages.
type pace struct {
	// At the end of the latest page: the time, Load.Uses, and the rest that clients had not got yet. That is at most maxRest. It is negative after a rest
	// that was too long, because rests end only at ticks.
	ended time.Duration
	uses  uint64
	owed  time.Duration

	resumeAt time.Duration
	waiting  []func() // at most maxReads
}

// rest begins the rest after a page.
func (p *pace) rest(begun, now time.Duration, l Load) {
	uses := min(l.Uses-min(p.uses, l.Uses), math.MaxUint32)
	p.owed += restPerUse*time.Duration(uses) - max(begun-p.ended, 0)
	if p.owed > maxRest || l.Busy && uses > 0 {
		p.owed = maxRest
	}
	p.ended, p.uses, p.owed = now, l.Uses, max(p.owed, -restPerUse)
	p.resumeAt = now + min(restFactor*(now-begun), p.owed)
}

// add starts a read now, or in the first call of resume after the rest.
func (p *pace) add(now time.Duration, start func()) {
	p.waiting = append(p.waiting, start)
	p.resume(now)
}

func (p *pace) resume(now time.Duration) {
	for len(p.waiting) > 0 && now >= p.resumeAt {
		start := p.waiting[0]
		p.waiting = p.waiting[1:]
		start()
	}
}
