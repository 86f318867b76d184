package cut

import "time"

// While clients use a node, it rests after each page, like a node that receives a replica. So clients have most of its processor and
// its disk.
const (
	restFactor = 3 // times as long as the page took
	maxRest    = time.Second
)

// pace holds back the reads of pages.
type pace struct {
	resumeAt time.Duration
	waiting  []func() // at most maxReads
}

// rest begins the rest after a page.
func (p *pace) rest(begun, now time.Duration) {
	p.resumeAt = now + min(restFactor*(now-begun), maxRest)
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
