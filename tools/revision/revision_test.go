package revision

import (
	"testing"
	"time"
)

func TestVersionsAreThoseOfGo(t *testing.T) {
	at := time.Date(2026, 12, 25, 21, 0, 0, 0, time.UTC)
	for _, c := range []struct {
		described string
		changed   bool
		want      string
	}{
		{"", false, "v0.0.0-20261225210000-0123456789ab"},
		{"v1.2.3-0-g0123456", false, "v1.2.3"},
		{"v1.2.3-0-g0123456", true, "v1.2.3+dirty"},
		{"v1.2.3-rc.1-0-g0123456", false, "v1.2.3-rc.1"},
		{"v1.2.3-10-g0123456", false, "v1.2.4-0.20261225210000-0123456789ab"},
	} {
		if got := versionOf(c.described, at, "0123456789ab", c.changed); got != c.want {
			t.Errorf("%q: got %s, want %s", c.described, got, c.want)
		}
	}
}
