package server

import (
	"sync"
	"time"
)

// rates holds the present rates for INFO. They are measured between two calls of INFO, at least minRatePeriod apart, so
// they cost nothing while nobody asks.
type rates struct {
	mu                     sync.Mutex
	at                     time.Time
	commands, in, out      uint64 // counters at that time
	perSecond              float64
	inPerSecond, outPerSec float64 // bytes
}

const minRatePeriod = time.Second

// update returns the commands, received bytes and sent bytes per second.
func (r *rates) update(now time.Time, m *Metrics) (commands, in, out float64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if passed := now.Sub(r.at).Seconds(); passed >= minRatePeriod.Seconds() {
		rate := func(before, after uint64) float64 {
			if after < before { // CONFIG RESETSTAT
				before = 0
			}
			return float64(after-before) / passed
		}
		r.perSecond, r.inPerSecond, r.outPerSec = rate(r.commands, m.Commands), rate(r.in, m.BytesIn), rate(r.out, m.BytesOut)
		r.at, r.commands, r.in, r.out = now, m.Commands, m.BytesIn, m.BytesOut
	}
	return r.perSecond, r.inPerSecond, r.outPerSec
}
