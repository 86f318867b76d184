package resp

import "sync/atomic"

// Pool bounds the memory with which many Readers read pipelines: the part of each buffer between minBuffer and maxIdle. When it is used
// up, a Reader takes its pipeline in pieces of minBuffer, and the rest waits in the source. A buffer still grows for a single long command.
//
// While more than half of the pool is in use, a Reader returns its part before it waits for the next pipeline. So idle connections keep
// at most half. Any goroutine may use a Pool. A nil Pool has no bound.
type Pool struct {
	limit int64
	used  atomic.Int64
}

// NewPool returns a Pool of limit bytes.
func NewPool(limit int64) *Pool { return &Pool{limit: limit} }

// Pipelines returns how many Readers can have their largest part beside the idle ones.
func (p *Pool) Pipelines() int { return int(p.limit / 2 / maxIdle) }

func (p *Pool) usedUp() bool { return p != nil && p.used.Load() >= p.limit }

func (p *Pool) short() bool { return p != nil && p.used.Load() > p.limit/2 }

// resized counts the change of a buffer's size.
func (p *Pool) resized(from, to int) {
	part := func(size int) int { return min(max(size, minBuffer), maxIdle) }
	if p != nil {
		p.used.Add(int64(part(to) - part(from)))
	}
}
