package server

import (
	"fmt"
	"strings"
	"testing"
	"time"
)

// The time of a command is the sum for all clients, so it grows much faster than the uptime. It must not turn negative or begin again.
func TestTheTimeOfCommandsLastsForYears(t *testing.T) {
	const workers, days = 1000, 20 * 365
	s := newTestServer(t, Config{}, newFakeNode(t, 16))
	for _, e := range s.table {
		for range days {
			e.ok.add(workers, 24*time.Hour)
		}
		e.failed.add(10, 400*time.Nanosecond) // short calls count too
	}
	want := fmt.Sprintf("cmdstat_blpop:calls=%d,usec=%d,", workers*days+10, workers*days*24*time.Hour.Microseconds()+4)
	if got := s.dial().do("INFO", "commandstats"); !strings.Contains(got, want) {
		t.Errorf("want %s in %.300s", want, got)
	}
}
