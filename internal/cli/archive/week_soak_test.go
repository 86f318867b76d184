//go:build soak

package archive

import (
	"testing"
	"time"

	"github.com/quorddb/quord/internal/cli/bucket/mocks3"
)

// In the archive of a week, yesterday's deletion of a key is found with few requests, and a switch-over makes as few as on the first day.
// The test logs the times at 30 ms a request.
func TestTheArchiveOfAWeek(t *testing.T) {
	const seconds = int(day / time.Second)
	a := newAged(t)
	a.pass(6 * seconds)
	deletion := a.pass(1, "DEL user:7")
	a.pass(seconds)
	a.backUp()
	a.pass(2)
	s, _ := a.standby()
	a.Delay(30 * time.Millisecond)
	measure := func(name string, most int, work func()) {
		start := time.Now()
		counts := a.requests(work)
		t.Logf("%s: %v in %v", name, counts, time.Since(start).Round(time.Millisecond))
		if counts["GET"]+counts["LIST"] > most {
			t.Errorf("%s: want at most %d requests", name, most)
		}
	}
	q := Query{Only: matching("user:7"), Limit: 100}
	find := func() {
		if got, err := listed(t.Context(), a.archive(), q); err != nil || got != "DEL" {
			t.Errorf("the changes are %q, %v", got, err)
		}
	}
	measure("the switch-over", 10, func() { a.switchOver(s, a.n) })
	measure("the search", 2100, find)
	a.Refuse(func(r mocks3.Request) string {
		if r.Name == s.inIndexes("")+"/" {
			return "AccessDenied"
		}
		return ""
	})
	q.Since = time.UnixMilli(deletion.Time)
	measure("the search of a day without indexes", seconds+1000, find)
}
