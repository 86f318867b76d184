package server

import (
	"testing"
	"time"
)

// Save points work as in Redis, but a large node does not spend its time on them.
func TestWhenASaveIsDue(t *testing.T) {
	points := []SavePoint{{Seconds: 60, Changes: 0}, {Seconds: 1, Changes: 100}}
	for _, c := range []struct {
		changes      uint64
		rested, took time.Duration
		due          bool
	}{
		{1, time.Minute, 0, true},
		{0, time.Hour, 0, false},
		{99, 59 * time.Second, 0, false},
		{100, time.Second, 0, true},
		{100, 18 * time.Minute, time.Minute, false},
		{100, 19 * time.Minute, time.Minute, true},
	} {
		if isDue(points, c.changes, c.rested, c.took) != c.due {
			t.Errorf("%+v", c)
		}
	}
}
