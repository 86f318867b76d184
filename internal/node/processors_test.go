package node

import (
	"math"
	"runtime"
	"testing"
	"time"
)

// A wrong idle time would split tablets although all processors are busy, or never split a busy one.
func TestIdleTime(t *testing.T) {
	for stat, want := range map[string]time.Duration{
		"cpu  100 7 50 12345 55 0 3 0 0 0\ncpu0 50 3 25 6000 20 0 1 0 0 0\n": 124 * time.Second,
		"cpu  1 2 3 x 5 6\n": 0, "cpu 1\n": 0, "": 0,
	} {
		if got := idleTime([]byte(stat)); got != want {
			t.Errorf("%q: %v, want %v", stat, got, want)
		}
	}
	earlier := processorTimes{at: time.Minute, idle: time.Hour, used: time.Second, asleep: time.Minute}
	now := processorTimes{at: time.Minute + 10*time.Second, idle: time.Hour + 15*time.Second, used: 9 * time.Second, asleep: time.Minute + 4*time.Second}
	p := now.since(&earlier)
	if p.Worker != 0.6 || math.Abs(p.Sessions*float64(p.Lanes)-0.2) > 0.001 || p.Idle != min(1.5, float64(runtime.GOMAXPROCS(0))-0.8) {
		t.Errorf("%+v", p)
	}
	now.used = 2 * time.Second // the worker has waited for a processor
	if p := now.since(&earlier); p.Worker != 0.1 {
		t.Errorf("%+v on an overloaded machine", p)
	}
}
