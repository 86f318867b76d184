package latency

import (
	"fmt"
	"time"
)

// While a process stands still, its requests wait in the kernel, and their measured times stay short. So the node also notes how late a
// timer fires.

const (
	// WakeEvery is the interval at which the owner calls Woke.
	WakeEvery = 200 * time.Millisecond
	// A wake-up that is late by leastPause shows a pause. The status warns of leastPauses within recentPeriods.
	leastPause, leastPauses = 200 * time.Millisecond, 3
)

// Pauses describes the recent pauses of the node that has had the most. It is zero unless they deserve a warning.
type Pauses struct {
	// Node names the node for people. The owner of the Recorder sets it.
	Node  string `json:"node"`
	Count int    `json:"count"`
	// Longest is up to WakeEvery too short.
	Longest time.Duration `json:"longest"`
	// Others is the number of further nodes with such pauses.
	Others int `json:"others,omitempty"`
}

// Woke notes the time since the previous call.
func (r *Recorder) Woke(after time.Duration) {
	if late := after - WakeEvery; late >= leastPause {
		r.mu.Lock()
		defer r.mu.Unlock()
		p := &r.pauses[r.period%recentPeriods]
		p.Count, p.Longest = p.Count+1, max(p.Longest, late)
	}
}

// recentPauses returns Report.Pauses. r.mu is held.
func (r *Recorder) recentPauses() (all Pauses) {
	for _, p := range r.pauses {
		all.Count, all.Longest = all.Count+p.Count, max(all.Longest, p.Longest)
	}
	if all.Count < leastPauses {
		return Pauses{}
	}
	return all
}

func (p *Pauses) add(other Pauses) {
	if other.Count > p.Count {
		*p, other = other, *p
	}
	if other.Count > 0 {
		p.Others += 1 + other.Others
	}
}

func (p *Pauses) warning() string {
	text := fmt.Sprintf("%s stood still %d times in the last minute, once for %v or more. Its clients wait meanwhile, which the latency in this status "+
		"leaves out. Look for a limit on its processor time, for swapping, or for an overloaded machine", p.Node, p.Count, p.Longest.Truncate(10*time.Millisecond))
	if p.Others > 0 {
		text += fmt.Sprintf(". Further nodes with such pauses: %d", p.Others)
	}
	return text
}
