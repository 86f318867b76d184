package bench

import (
	"math"
	"time"
)

// schedule determines when the batches of one connection are due, if there is a rate.
type schedule struct {
	first time.Time
	every float64 // seconds
}

// newSchedule returns the schedule of connection id. The batches of different connections are evenly spaced.
func newSchedule(c *Config, start time.Time, id int) schedule {
	if c.Rate == 0 {
		return schedule{}
	}
	every := float64(c.Clients*c.Pipeline) / c.Rate
	return schedule{first: start.Add(span(every * float64(id) / float64(c.Clients))), every: every}
}

// due returns when batch k is due.
func (s schedule) due(k int) time.Time { return s.first.Add(span(float64(k) * s.every)) }

// dueBefore returns the number of batches, from batch k on, that are due before end.
func (s schedule) dueBefore(end time.Time, k int) int64 {
	return max(int64(math.Ceil(end.Sub(s.due(k)).Seconds()/s.every)), 0)
}

func span(seconds float64) time.Duration {
	return time.Duration(min(seconds*float64(time.Second), math.MaxInt64/4))
}
