package links

import (
	"testing"
	"time"
)

// A few late pongs of a busy machine must not lengthen the timeouts, but a longer route must.
func TestRoundTripIsTheShortestOfTheLatest(t *testing.T) {
	var m Meter
	m.Pinged(time.Millisecond)
	for range len(m.roundTrips) - 1 {
		m.Pinged(80 * time.Millisecond)
	}
	before := m.Link(1).RoundTrip
	m.Pinged(90 * time.Millisecond)
	if after := m.Link(1).RoundTrip; before != time.Millisecond || after != 80*time.Millisecond {
		t.Errorf("the round trip is %v, and then %v", before, after)
	}
}

// The slow start of TCP must not make the status call a link slow.
func TestRateIsTheBestOfTheLatest(t *testing.T) {
	var m Meter
	for i, took := range []time.Duration{4 * time.Second, time.Second, time.Second / 4, time.Second / 2} {
		if rate := m.Link(1).Rate; rate != 0 {
			t.Errorf("a rate of %d after %d samples", rate, i)
		}
		m.Received(sampleBytes, took)
	}
	if rate := m.Link(1).Rate; rate != 4*sampleBytes {
		t.Errorf("the rate is %d", rate)
	}
}
