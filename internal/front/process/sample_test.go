package process

import (
	"testing"
	"time"
)

// A burst of INFO reads a figure once, and a later INFO sees its change.
func TestASampleIsReadOnceInItsTime(t *testing.T) {
	var s Sample[int]
	reads := 0
	for now := time.Duration(0); now < 3*sampleAge; now += sampleAge / 4 {
		if got, want := s.Get(now, func() int { reads++; return reads }), int(now/sampleAge)+1; got != want {
			t.Errorf("at %v: got the reading %d, want %d", now, got, want)
		}
	}
}
