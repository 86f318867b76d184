package process

import (
	"sync/atomic"
	"time"
)

// sampleAge is the time for which a Sample keeps its value. Redis renews its resident set size as often.
const sampleAge = 100 * time.Millisecond

// Sample keeps a figure that is costly to read, for clients that ask often. The zero value is ready for use.
type Sample[T any] struct{ latest atomic.Pointer[reading[T]] }

type reading[T any] struct {
	value T
	at    time.Duration
}

// Get returns a recent result of read. now is the time on a monotonic clock.
func (s *Sample[T]) Get(now time.Duration, read func() T) T {
	r := s.latest.Load()
	if r == nil || now-r.at >= sampleAge {
		r = &reading[T]{read(), now}
		s.latest.Store(r)
	}
	return r.value
}
