package server

import (
	"context"
	"net"
	"testing"
	"time"

	"github.com/quorddb/quord/internal/front/operator"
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

// The pause after a save follows from the time since its cut. The wait behind a backup comes before that.
func TestASaveIsMeasuredFromItsCut(t *testing.T) {
	cut := time.Now().Add(-time.Hour)
	d := NewDump(DumpConfig{Write: func(context.Context, func() net.Conn, operator.Job) (time.Time, error) { return cut, nil }})
	d.Attach(newTestServer(t, Config{}, newFakeNode(t, 1)).Server)
	if err := d.Save(t.Context(), operator.Job{Unasked: true}); err != nil || d.took != d.ended.Sub(cut) {
		t.Errorf("the save took %v: %v", d.took, err)
	}
}
