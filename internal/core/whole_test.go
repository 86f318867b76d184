package core

import (
	"testing"
	"time"
)

func TestHeavyUseOfSeveralSlots(t *testing.T) {
	var l crossSlotLoad
	now := time.Duration(0)
	pass := func(d time.Duration, perSecond uint64) wholeReason {
		for end := now + d; now < end; {
			now += growEvery
			l.measure(now, perSecond*uint64(growEvery.Seconds()), false)
		}
		return l.heavy(now)
	}
	for i, step := range []struct {
		length    time.Duration
		perSecond uint64
		want      wholeReason
	}{
		{10 * time.Minute, 1000, ""},
		{20 * time.Second, 5000, wholeByRate}, // it may last
		{time.Minute, 0, ""},
		{time.Minute, 1001, wholeByRate},
		{23 * time.Hour, 0, wholeByRate},
		{2 * time.Hour, 0, ""},
	} {
		if got := pass(step.length, step.perSecond); got != step.want {
			t.Errorf("step %d: the tablet stays whole because %q, want %q", i, got, step.want)
		}
	}
	l.measure(now+growEvery, 1, true)
	if got := pass(time.Hour, 0); got != wholeBySize {
		t.Errorf("after a huge command the tablet stays whole because %q", got)
	}
}
