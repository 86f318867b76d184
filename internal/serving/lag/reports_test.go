package lag

import (
	"testing"
	"time"

	"github.com/quorddb/quord/internal/cluster/wire"
)

// The time that the status promises comes from how fast the lag shrinks. A lag that grows promises none.
func TestTheRateIsThatOfTheShrinkingLag(t *testing.T) {
	for _, c := range []struct {
		name    string
		earlier float64
		next    wire.Lag
		want    uint64
	}{
		{"the first rate", 0, wire.Lag{Tablets: 1, Bytes: 800}, 100},
		{"a later one counts a quarter", 500, wire.Lag{Tablets: 1, Bytes: 800}, 400},
		{"the lag grows", 0, wire.Lag{Tablets: 1, Bytes: 1200}, 0},
		{"another tablet is added", 500, wire.Lag{Tablets: 2, Bytes: 9000}, 500},
		{"a copy begins", 500, wire.Lag{Tablets: 1, Copies: 1, Bytes: 9000}, 500},
	} {
		previous := ownReport{Lag: wire.Lag{Tablets: 1, Bytes: 1000}, rate: c.earlier, logAt: time.Hour}
		next := ownReport{Lag: c.next, at: 2 * time.Second}
		if new(reports).measure(&next, &previous); next.Rate != c.want {
			t.Errorf("%s: %d bytes a second, want %d", c.name, next.Rate, c.want)
		}
	}
}
