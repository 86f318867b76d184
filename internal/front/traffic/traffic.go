// Package traffic computes the present rates for INFO. It measures them between two calls, at least a second apart, so they cost
// nothing while nobody asks.
//
// Concurrency: any goroutine may use Rates.
package traffic

import (
	"sync"
	"time"
)

// Counts are the commands of clients, and the bytes from them and to them.
type Counts struct{ Commands, In, Out uint64 }

// Rates holds the latest measurement. The zero value is ready.
type Rates struct {
	mu                sync.Mutex
	at                time.Time
	counts            Counts  // at that time
	commands, in, out float64 // in a second
}

// Update returns the commands, received bytes and sent bytes per second.
func (r *Rates) Update(now time.Time, c Counts) (commands, in, out float64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if passed := now.Sub(r.at).Seconds(); passed >= 1 {
		rate := func(before, after uint64) float64 {
			if after < before { // CONFIG RESETSTAT
				before = 0
			}
			return float64(after-before) / passed
		}
		r.commands, r.in, r.out = rate(r.counts.Commands, c.Commands), rate(r.counts.In, c.In), rate(r.counts.Out, c.Out)
		r.at, r.counts = now, c
	}
	return r.commands, r.in, r.out
}
