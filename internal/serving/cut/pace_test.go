package cut

import (
	"testing"
	"time"
)

func TestAPageWaitsForTheRestAfterTheOneBefore(t *testing.T) {
	for took, rest := range map[time.Duration]time.Duration{10 * time.Millisecond: 30 * time.Millisecond, time.Minute: maxRest} {
		var p pace
		started := 0
		p.add(0, func() { started++ })
		p.rest(0, took)
		p.add(took, func() { started++ })
		if p.resume(took + rest - 1); started != 1 {
			t.Errorf("after a page of %v, %d reads have started during the rest", took, started)
		}
		if p.resume(took + rest); started != 2 {
			t.Errorf("after a page of %v and the rest, %d reads have started", took, started)
		}
	}
}
