package tablet

import (
	"testing"
	"time"
)

// The time of a tablet follows the majority of the voters' clocks. So a leader whose own clock jumps expires no key.
func TestTheLeadersClockAloneExpiresNothing(t *testing.T) {
	w, c := leased(t, 1)
	c.expect("+OK\r\n", "SET", key("a"), "v", "EX", "600")
	leader := w.nodes[0]
	leader.wall = 24 * time.Hour
	leader.observe()
	w.pass(time.Second)
	if got := c.do("GET", key("a")); got.reply != "$1\r\nv\r\n" {
		t.Errorf("one wrong clock has expired a key: %q %s", got.reply, got.failed)
	}
}
