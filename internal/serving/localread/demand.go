package localread

import (
	"sync/atomic"
	"time"
)

// recheckEvery is the interval at which a Demand looks whether its clients are still there.
const recheckEvery = 10 * time.Second

// Demand knows whether a client has chosen a level at which this node's followers answer alone. The leaders then tell these followers
// of each commit at once. The zero value has no demand.
type Demand struct {
	lasts     atomic.Pointer[func() bool] // nil if there is no such client
	checkedAt time.Duration
}

// Note records that a client has chosen such a level. lasts reports whether any client still has one; it may take a while. Any
// goroutine may call Note.
func (d *Demand) Note(lasts func() bool) { d.lasts.Store(&lasts) }

// Any reports whether there is such a client, or was one recently. Only the worker calls it.
func (d *Demand) Any(now time.Duration) bool {
	if lasts := d.lasts.Load(); lasts != nil && now-d.checkedAt >= recheckEvery {
		d.checkedAt = now
		if !(*lasts)() {
			d.lasts.CompareAndSwap(lasts, nil) // unless a client has come during the search
		}
	}
	return d.lasts.Load() != nil
}
