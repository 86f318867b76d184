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
		p.rest(0, took, Load{Uses: 1000})
		p.add(took, func() { started++ })
		if p.resume(took + rest - 1); started != 1 {
			t.Errorf("after a page of %v, %d reads have started during the rest", took, started)
		}
		if p.resume(took + rest); started != 2 {
			t.Errorf("after a page of %v and the rest, %d reads have started", took, started)
		}
	}
}

// readShare returns the part of a minute in which a node reads pages, beside so many uses a second. Rests end at ticks.
func readShare(page time.Duration, perSecond uint64, busy bool) float64 {
	const tick, begin, earlier = 10 * time.Millisecond, time.Hour, 100_000
	var p pace
	now, read := begin, time.Duration(0)
	for now < begin+time.Minute {
		started := false
		for p.add(now, func() { started = true }); !started; p.resume(now) {
			now += tick - now%tick
		}
		now, read = now+page, read+page
		p.rest(now-page, now, Load{Uses: earlier + perSecond*uint64(now-begin)/uint64(time.Second), Busy: busy})
	}
	return float64(read) / float64(now-begin)
}

// A few commands hardly slow a backup. Many commands, or long ones, keep three quarters of the time.
func TestTheRestsFollowTheLoad(t *testing.T) {
	for _, page := range []time.Duration{time.Millisecond, 7 * time.Millisecond, 100 * time.Millisecond} {
		for _, c := range []struct {
			perSecond   uint64
			busy        bool
			least, most float64
		}{{0, false, 1, 1}, {0, true, 0.97, 1}, {20, false, 0.75, 0.85}, {50, false, 0.45, 0.55}, {100, false, 0.09, 0.26}, {1e6, false, 0.09, 0.26}, {5, true, 0.09, 0.26}} {
			if share := readShare(page, c.perSecond, c.busy); share < c.least || share > c.most {
				t.Errorf("pages of %v take %.2f of the time with %+v", page, share, c)
			}
		}
	}
}
