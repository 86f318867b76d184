package growth

import (
	"sync/atomic"
	"time"
)

// LongPipeline is the number of writes from which an ordered pipeline over several tablets needs the coordinator.
const LongPipeline = 4

// Pipelines measures the writes that a node's clients send in long, ordered pipelines. A tablet cannot count them, because its entries
// join the writes of many clients. Any goroutine may call Add; the rest belongs to the worker. A nil value counts nothing.
type Pipelines struct {
	writes atomic.Uint64
	rate   uint64
}

// Add counts writes.
func (p *Pipelines) Add(writes int) {
	if p != nil {
		p.writes.Add(uint64(writes))
	}
}

// Measure ends an interval. The rate falls slowly, so that a short pause of the clients allows no split.
func (p *Pipelines) Measure(took time.Duration) {
	if p != nil {
		p.rate = max(uint64(float64(p.writes.Swap(0))/took.Seconds()), p.rate*7/8)
	}
}

// Rate returns the recent writes per second.
func (p *Pipelines) Rate() uint64 {
	if p == nil {
		return 0
	}
	return p.rate
}
