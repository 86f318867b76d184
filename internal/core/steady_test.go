package core_test

import (
	"testing"
	"time"

	"github.com/quorddb/quord/internal/base/short"
	"github.com/quorddb/quord/internal/core"
	"github.com/quorddb/quord/internal/replica/tabletime"
	"github.com/quorddb/quord/internal/sim"
)

// A node whose kernel does not report a synchronised clock restarts after hours without writes. The time of its tablets
// must be right at once. If it were hours behind and stepped minutes later, keys that got a TTL meanwhile would be
// removed.
func TestRestartAfterIdleHours(t *testing.T) {
	short.Skip(t, short.Size)
	w := newWorld(t, sim.Config{Seed: 4800, Adjust: func(n *sim.Machine, cfg *core.Config) {
		n.SetClock(0, false)
		var err error
		if cfg.Wall, err = core.ResumeClock(n.Disk(), n.Now()); err != nil {
			t.Fatal(err)
		}
	}})
	n := w.nodes[0]
	w.settled(time.Minute)
	w.must(n, "SET", key(0), "x")
	w.run(tabletime.StepLimit + 5*time.Minute)
	n.Kill()
	w.run(time.Second)
	n.Start()
	w.settled(time.Minute)
	w.must(n, "SET", key(0), "x", "EX", "1800")
	w.run(4 * time.Minute)
	if got := w.must(n, "GET", key(0)); got != "$1\r\nx\r\n" {
		t.Errorf("a key with a TTL of 30 minutes is %q after 4", got)
	}
}
